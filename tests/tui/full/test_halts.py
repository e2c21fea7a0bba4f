"""After a halt, the console shows the open halt, and applies with that rollout's flags."""

import pytest

from preflight.records.run_folders import list_runs
from preflight_tui.console.actions import review, rollout_again
from preflight_tui.console.app import ConsoleApp
from tests.support.halted_site import FLAGS, halted_site
from tests.tui.harness import open_app

OPEN = "a halt is open at a"


@pytest.mark.parametrize("has_record", [False, True])
async def test_home_applies_with_the_halted_rollouts_flags(tmp_path, monkeypatch, has_record):
    site = halted_site(tmp_path / "site", has_record=has_record)
    if not has_record:
        site.run("check", "site.yml", code=1)
    monkeypatch.chdir(site.folder)
    app, started = ConsoleApp(), []
    app.start_run = started.append
    async with open_app(app) as ui:
        await ui.sees(OPEN)
        await ui.press("a", "A")
        await ui.sees("In waves of 1, 1, rest", "Switch to all at once")
        await ui.press("y")
    assert started == [["apply", "site.yml", "-t", "a,b,c", *FLAGS]]


async def test_a_narrow_home_screen_says_which_halt_a_machine_waits_for(tmp_path, monkeypatch):
    monkeypatch.chdir(halted_site(tmp_path / "site", has_record=True).folder)
    async with open_app(ConsoleApp(), size=(80, 24)) as ui:
        await ui.sees("waits for the halt at a")


def record_of(command, tmp_path, monkeypatch):
    site = halted_site(tmp_path / "site")
    site.run(command, "site.yml", code=1)
    (run,) = list_runs(site.folder)
    monkeypatch.chdir(run.folder)
    return run.folder, run.record.read_bytes().splitlines()


async def test_a_refused_apply_goes_on_by_a_rollout_not_a_retry(console, tmp_path, monkeypatch):
    folder, lines = record_of("apply", tmp_path, monkeypatch)
    async with console(lines, live=False) as ui:
        assert rollout_again.command(ui.app.store, folder).endswith(" ".join(FLAGS))
        await ui.sees("2 left alone", "r apply again")
        await ui.press("r")
        await ui.sees("Apply in waves", OPEN)
        await ui.press("r")
        await ui.until(lambda: ui.app.next_command)
        assert ui.app.next_command == ["apply", *FLAGS, "--for-run", str(folder)]


async def test_a_review_is_applied_with_the_halted_rollouts_flags(console, tmp_path, monkeypatch):
    folder, lines = record_of("check", tmp_path, monkeypatch)
    async with console(lines, live=False) as ui:
        differences = ui.app.store.differences
        differences.select(differences.groups(), on=True)
        review.ask(ui.app)
        await ui.sees(OPEN, "In waves, because of the halt")
        await ui.press("A")
        await ui.until(lambda: ui.app.next_command)
        assert ui.app.next_command == ["apply", *FLAGS, "--reviewed", str(folder / "reviewed.json")]
