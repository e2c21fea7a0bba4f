"""The expensive tests of ``../test_home_asked.py``."""

import asyncio
import json
import signal
import subprocess
from pathlib import Path

import pytest

from preflight.plugins.discovery import PluginSearch
from preflight.watch.refresh.messages import Orders
from preflight.watch.refresh.sources import Sources
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.home.health import doubt_health
from tests.support.command import RunningCommand, preflight
from tests.support.waiting import eventually
from tests.tui.harness import open_app
from tests.tui.test_home_asked import FILES, checked, edit, refresh
from tests.tui.test_home_asked import _project as _project
from tests.tui.test_home_live import an_hour_later
from tests.tui.test_wall import wall
from tests.tui.test_wall_health import settle


async def run(*args):
    return await asyncio.to_thread(preflight, Path.cwd(), *args)


CLOSED = "watch: {hours: {beta: {timezone: UTC, open: []}}}\ninventory:"


async def test_a_new_playbook_waits_while_the_other_goes_on():
    await refresh(asked=["alpha"])
    edit("new.yml", "", FILES["site.yml"].replace("echo {{ target.name }}", "echo new"))
    assert (await refresh(), checked()) == ("unasked", ["alpha", "alpha"])
    assert (await refresh(asked=["alpha"]), checked()) == ("", ["alpha", "new"])


async def test_home_leaves_closed_machines_alone_and_says_that_edited_checks_wait():
    edit("preflight.yml", "inventory:", CLOSED)
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        home, live = ui.app.home, ui.app.home.live
        await ui.press("r")
        await ui.sees("LIVE, 1 closed", "2 healthy")
        an_hour_later(live)
        await ui.until(lambda: not live.is_busy)
        assert checked() == ["alpha", "alpha", "beta"]
        edit()
        doubt_health(home, ["alpha", "beta"])
        await ui.sees("checks edited: r runs them")
        assert "LIVE" not in ui.text
        assert checked() == []
        await ui.press("r")
        await ui.sees("LIVE")
        assert checked() == ["alpha", "beta"]


async def test_home_does_not_call_a_machine_out_of_service_closed():
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        await ui.press("r")
        await ui.sees("LIVE", "2 healthy")
        edit("preflight.yml", "name: beta", "name: beta, out_of_service: repair")
        await ui.press("ctrl+r")
        await ui.sees("LIVE", "1 out of service")
        assert "closed" not in ui.text


async def test_home_takes_a_machine_with_unreadable_hours_as_open():
    edit("preflight.yml", "inventory:", CLOSED.replace("[]", "9-5"))
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        await ui.press("r")
        await ui.sees("LIVE", "2 healthy")
        assert "1 closed" not in ui.text


async def test_the_wall_follows_the_same_rule_and_h_leaves_it():
    edit("preflight.yml", "inventory:", CLOSED)
    await run("facts")
    async with wall() as ui:
        await settle(ui)
        assert await ui.after(0) == checked() == ["alpha", "beta"]
        assert await ui.after(900) == checked() == ["alpha"]
        edit()
        await ui.after(900)
        await ui.sees("checks edited: r runs them")
        assert checked() == []
        await ui.press("r")
        await settle(ui)
        assert checked() == ["alpha", "beta"]
        await ui.press("enter", "H")
        await ui.until(lambda: ui.app.home.is_visible)


async def test_a_refresh_notices_new_content():
    await run("apply", "site.yml")
    async with open_app(ConsoleApp(), (120, 30)) as ui:
        await ui.sees("2 up to date")
        ui.app.home.live.refresh = lambda names: None  # what a contact finds could also assess
        edit("film", "winter", "midsummer")
        await ui.press("r")
        await ui.sees("2 to check")


async def test_home_calls_checks_that_were_never_asked_for_new():
    async with open_app(ConsoleApp(), (120, 35)) as ui:
        await ui.press("r")
        await ui.sees("LIVE", "2 healthy")
        edit("new.yml", "", FILES["site.yml"].replace("echo {{ target.name }}", "echo new"))
        doubt_health(ui.app.home, ["alpha"])
        await ui.sees("new checks: r runs them")
        await ui.press("r")
        await ui.sees("LIVE")


def git(*args):
    identity = ["-c", "user.name=A", "-c", "user.email=a@example.org"]
    subprocess.run(["git", *identity, *args], check=True, capture_output=True)


@pytest.mark.parametrize(
    "change",
    [
        ("site.yml", "; :", "; true"),
        ("site.yml", "first", "second"),
        ("actions/probe/action.yml", "probe", "draft"),
        ("preflight.yml", "inventory:", "facts: {draft: echo}\ninventory:"),
    ],
    ids=["check", "variable", "action", "fact"],
)
async def test_a_git_switch_runs_nothing_new_before_it_is_asked_for(change):
    git("init", "-b", "main")
    git("add", *FILES)
    git("commit", "-m", "First")
    git("switch", "-c", "draft")
    edit(*change)
    git("commit", "-am", "Draft")
    for branch, skipped in (("main", "unasked"), ("draft", "edited"), ("main", "edited")):
        git("switch", branch)
        assert (await refresh(), checked()) == (skipped, [])
        assert (await refresh(asked=["alpha"]), checked()) == ("", ["alpha"])


@pytest.mark.parametrize(
    "change",
    [
        ("film", "winter", "spring"),
        ("site.yml", "films", "videos"),
        ("site.yml", "tasks:", "tasks:\n  - {shell: {script: date}}"),
        ("site.yml", "src:", "misspelt:"),
    ],
)
async def test_an_edit_of_a_task_or_a_film_stops_nothing(change):
    await refresh("beta", asked=["alpha"])
    edit(*change)
    assert (await refresh(), checked()) == ("", ["alpha"])


@pytest.mark.parametrize(
    ("command", "skipped"),
    [
        ("apply", ""),
        ("health", ""),
        ("check", "unasked"),
        ("watch", "unasked"),
        ("health --skip-tags deep", "unasked"),
    ],
)
async def test_a_run_asks_only_for_the_checks_that_it_ran(command, skipped):
    await run(*command.split(), "site.yml", "-t", "alpha")
    assert checked() == ([] if command == "check" else ["alpha"])
    assert [await refresh("alpha"), await refresh("beta")] == [skipped, "unasked"]


async def test_only_the_machine_that_a_rollout_is_changing_is_left_out():
    task = "{shell: {script: 'touch began; until [ -e go ]; do sleep 0.1; done'}}"
    edit("site.yml", "tasks:", f"rollout: {{waves: [1, rest], soak: 0}}\ntasks:\n  - {task}")
    apply = asyncio.create_task(run("apply", "site.yml"))
    try:
        await eventually(Path("began").exists)
        checked()
        assert [await refresh(name, asked=[name]) for name in ("alpha", "beta")] == ["busy", ""]
        assert set(checked()) == {"beta"}
    finally:
        Path("go").touch()
        await apply


async def test_checks_that_only_the_command_health_has_run_are_repeated():
    edit("site.yml", "targets: all\n", "")
    edit("other.yml", "", "targets: all\ntasks: [{debug: {msg: hello}}]")
    await run("health", "site.yml", "-t", "alpha")
    assert checked() == ["alpha"]
    assert (await refresh(), checked()) == ("", ["alpha"])
    await refresh("beta", asked=["beta"])
    assert checked() == []


async def test_asking_keeps_what_a_run_has_asked_for_meanwhile():
    edit("site.yml", "targets: all\n", "")
    edit("other.yml", "", "targets: all\ntasks: [{debug: {msg: hello}}]")
    sources = Sources(Orders({}, {}, {}, ["alpha"]), PluginSearch(), "", None)
    assert await sources.health.playbooks_of("alpha") == []
    await run("health", "site.yml", "-t", "alpha")
    await sources.health.record_asked()
    assert (await refresh(), checked()) == ("", ["alpha", "alpha"])


@pytest.mark.parametrize(("command", "meanwhile"), [("health", "healthy"), ("apply", "unknown")])
async def test_an_awaited_verdict_counts_once_its_run_has_changed_something_or_died(
    command, meanwhile
):
    async def verdict():
        (status,) = json.loads((await run("status", "-t", "alpha", "--output", "json")).out)
        return status["health"]["verdict"]

    await run("health", "site.yml", "-t", "alpha")
    waits = "{shell: {script: 'touch began; until [ -e go ]; do sleep 0.1; done'}}"
    edit("new.yml", "", f"health: [{waits}]\ntasks: [{{file: {{dest: page, content: new}}}}]")
    with RunningCommand(Path.cwd(), [command, "new.yml", "-t", "alpha"]) as running:
        try:
            await eventually(Path("began").exists)
            assert await verdict() == meanwhile
            running.send(signal.SIGKILL)
        finally:
            Path("go").touch()
        running.finish()
    assert await verdict() == "unknown"
