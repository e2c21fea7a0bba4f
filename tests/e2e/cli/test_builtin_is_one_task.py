"""What people read names a built-in action. What scripts read keeps its steps."""

import subprocess

import pytest

from tests.support.command import preflight
from tests.support.on_terminal import on_terminal

CLONE = """\
tasks:
  - {name: Content, uses: preflight/linux-git-sync, with: {repo: HERE/repo, dest: HERE/first}}
  - {name: Note, file: {dest: HERE/note, content: first}}
"""


@pytest.fixture
def project(tmp_path):
    (tmp_path / "preflight.yml").write_text("inventory: {hosts: [{name: pc, transport: local}]}")
    (tmp_path / "site.yml").write_text(CLONE.replace("HERE", str(tmp_path)))
    commit = "-C repo -c user.name=A -c user.email=a@example.org commit --allow-empty -m First"
    for args in ("init repo", commit):
        subprocess.run(["git", *args.split()], cwd=tmp_path, check=True, capture_output=True)
    return tmp_path


def edit(file, old, new):
    file.write_text(file.read_text().replace(old, new))


def test_a_step_that_an_upgrade_has_renamed_is_a_change_of_its_action(project):
    assert preflight(project, "apply", "site.yml").code == 0
    for state in (project / ".preflight/state").rglob("*.json"):
        edit(state, '"content/', '"content/former-')
    _, row = on_terminal(project, "state", "diff", "site.yml").out.splitlines()
    assert row.split()[:4] == ["pc", "Content", "preflight/linux-git-sync", "changed"]
