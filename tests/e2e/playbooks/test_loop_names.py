"""``item`` and ``index`` are built in inside a loop, and the user's variables elsewhere."""

import json

import pytest

from tests.support.command import preflight


def apply(folder, variables, *tasks):
    (folder / "preflight.yml").write_text("")
    (folder / "site.yml").write_text(json.dumps({"vars": variables, "tasks": tasks}))
    outcome = preflight(folder, "apply", "site.yml")
    return outcome.code, outcome.out + outcome.err


def says(text, **keys):
    return {"debug": {"msg": text}, **keys}


@pytest.mark.parametrize(
    ("variables", "task"),
    [
        ({"items": []}, says("{{ item }}")),
        ({}, says("a", name="{{ index }}", for_each=["x"])),
        ({"path": "/{{ item }}"}, says("{{ path }}", for_each=["x"])),
    ],
)
def test_undefined_name_is_refused_before_the_run(tmp_path, variables, task):
    code, output = apply(tmp_path, variables, task)
    assert code == 2, output
    assert "in the task's name" in output
