"""A role's template that ``src`` names by its path would be copied unrendered."""

import json

import pytest

from preflight.engine.preparation import prepare
from preflight.request import Request


@pytest.fixture
def warnings(tmp_path):
    def find(params, text=b"{{ port }}", place="roles", **keys):
        task = {"file": {"dest": "/tmp/a", **params}, **keys}
        files = {
            "preflight.yml": b"vars: {port: 80}",
            "site.yml": b"tasks: [uses: r]",
            "templates/project.j2": text,
            f"{place}/r/action.yml": json.dumps({"tasks": [task]}).encode(),
            f"{place}/r/templates/a.j2": text,
            f"{place}/r/templates/a.conf": text,
            f"{place}/r/files/templates/b.j2": text,
        }
        for name, content in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_bytes(content)
        found = prepare(Request(playbook=tmp_path / "site.yml")).warnings()
        return [warning for warning in found if not warning.is_waived]

    return find


@pytest.mark.parametrize("text", [b"{{ port }}", b"{% if port %}a{% endif %}", b"{# a\n#}"])
def test_template_of_a_role_is_not_copied_in_silence(warnings, text):
    (warning,) = warnings({"src": "templates/a.j2"}, text)
    assert warning.name == "template_not_rendered"
    assert "write content_template instead of src" in warning.message


@pytest.mark.parametrize(
    ("text", "is_refused"),
    [
        (b"listen {{ port }}", True),
        (b"name {{ inventory_hostname }}", True),
        (b"{{ range .Alerts }}{{ .Labels.name }}{{ end }}", False),
        (b"<h1>{{ title }}</h1>", False),
        (b"echo ${name%#}", False),
    ],
)
def test_template_of_another_program_only_warns(warnings, text, is_refused):
    (warning,) = warnings({"src": "templates/a.conf"}, text)
    assert warning.is_advisory != is_refused


@pytest.mark.parametrize("src", ["../templates/a.j2", "templates/{{ item }}.j2"])
def test_place_of_the_file_decides(warnings, src):
    (warning,) = warnings({"src": src}, for_each=["a"])
    assert warning.name == "template_not_rendered"


@pytest.mark.parametrize(
    ("params", "keys"),
    [
        ({"content_template": "templates/a.j2"}, {}),
        ({"src": "templates/a.j2"}, {"text": b"echo ${#names}"}),
        ({"src": "templates/a.j2"}, {"text": b"\x89PNG\x00\xff{{"}),
        ({"src": "templates/a.j2"}, {"place": "actions"}),
        ({"src": "templates/a.j2"}, {"ignore_warnings": ["template_not_rendered"]}),
        ({"src": "templates/a.j2", "ensure": "absent"}, {}),
        ({"src": "templates/b.j2"}, {}),
        ({"src": "templates/project.j2"}, {}),
    ],
)
def test_no_warning_about_other_files(warnings, params, keys):
    assert warnings(params, **keys) == []
