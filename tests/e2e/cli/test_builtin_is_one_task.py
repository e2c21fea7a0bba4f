"""What people read names a built-in action. What scripts read keeps its steps."""

import json
import subprocess

import pytest

from preflight import __version__
from preflight_tui.console.app import ConsoleApp
from tests.support.command import preflight
from tests.support.on_terminal import on_terminal
from tests.tui.harness import open_app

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


async def test_home_lists_an_edited_action_by_its_name(project, monkeypatch):
    monkeypatch.chdir(project)
    assert preflight(project, "apply", "site.yml").code == 0
    edit(project / "site.yml", "{name: ", "{when: 1 < 2, name: ")
    async with open_app(ConsoleApp(), (160, 45)) as ui:
        await ui.sees("Content, Note")


def test_the_refusal_of_an_earlier_releases_review_names_the_upgrade(project):
    preflight(project, "check", "site.yml", "--save", "seen.json")
    saved = json.loads((project / "seen.json").read_text())
    assert saved["review"].pop("release") == __version__
    (project / "old.json").write_text(json.dumps(saved))

    def blames_upgrade(file):
        outcome = preflight(project, "apply", "--reviewed", file, "--output", "json")
        assert outcome.code == 3
        events = map(json.loads, outcome.out.splitlines())
        return [
            "upgrade can" in it["message"] for each in events for it in each.get("violations", ())
        ]

    edit(project / "site.yml", "first", "second")
    assert blames_upgrade("seen.json") == [False, False]
    assert blames_upgrade("old.json") == [True, False]
    edit(project / "site.yml", "second", "first")
    (project / "gone.json").write_text(json.dumps(saved).replace('"content/', '"content/former-'))
    assert blames_upgrade("gone.json") == [True, True]
    assert preflight(project, "apply", "--reviewed", "old.json").code == 0
