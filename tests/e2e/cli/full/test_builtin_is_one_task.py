"""The expensive tests of ``../test_builtin_is_one_task.py``."""

import json

from preflight import __version__
from preflight_tui.console.app import ConsoleApp
from tests.e2e.cli.test_builtin_is_one_task import edit
from tests.e2e.cli.test_builtin_is_one_task import project as project
from tests.support.command import preflight
from tests.support.on_terminal import on_terminal
from tests.tui.harness import open_app

KIOSK = "tasks: [{name: Sign, uses: preflight/linux-kiosk, with: {url: 'http://127.0.0.1'}}]"


def test_validate_and_state_diff_have_steps_only_for_scripts(project):
    (project / "site.yml").write_text(KIOSK)
    assert "targets 1, tasks 1\n" in on_terminal(project, "validate", "site.yml").out.replace(
        ";", "\n"
    )
    steps = json.loads(preflight(project, "validate", "site.yml", "--output", "json").out)["tasks"]
    assert steps > 50
    assert f"tasks {steps}" in preflight(project, "validate", "site.yml").out

    diff = "state", "diff", "site.yml"
    _, row = on_terminal(project, *diff).out.splitlines()
    assert row.split()[:4] == ["pc", "Sign", "preflight/linux-kiosk", "new"]
    rows = json.loads(on_terminal(project, *diff, "--output", "json").out)
    assert len(preflight(project, *diff).out.splitlines()) - 1 == len(rows) > 10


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
