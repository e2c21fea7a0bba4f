"""Every output format shows each warning once, and counts them."""

import pytest

from tests.support.command import preflight

_SHARED = "its command failed"
_STATIC = ["{vars.x1} is not", "{vars.x2} is not"]


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """A project whose check has two static warnings, and one that both targets share."""
    folder = tmp_path_factory.mktemp("warnings")
    (folder / "preflight.yml").write_text(
        f'facts: {{room: "echo {_SHARED} >&2; exit 1"}}\n'
        "inventory: {hosts: [{name: pc1, transport: local}, {name: pc2, transport: local}]}"
    )
    (folder / "clean.yml").write_text("tasks: [{shell: {cmd: echo}}]")
    (folder / "site.yml").write_text(
        "tasks:\n"
        "  - shell: {cmd: echo, args: ['{vars.x1}', '{{ facts.own.room is none }}']}\n"
        "  - shell: {cmd: printf, args: ['{vars.x2}']}\n"
    )
    return folder


def test_markdown(project):
    out = preflight(project, "check", "site.yml", "--output", "markdown").out.replace("\\", "")
    assert [out.count(text) for text in (*_STATIC, _SHARED)] == [1, 1, 1], out
    assert out.endswith("\n3 warnings\n")
