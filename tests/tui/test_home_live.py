"""A home screen that is left open."""

import asyncio
from pathlib import Path

import pytest
from msgspec.structs import replace

from preflight.events import to_json
from preflight.history.target_history import Health
from preflight.records.last_seen import Sighting
from preflight.watch.refresh.messages import AppsListed, Done
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.home.live import Live
from preflight_tui.console.interface import Options
from screenshots.fleet_scenes import ago
from screenshots.home_scenes import FixedHome
from tests.tui.harness import open_app

PLAYBOOK = """\
targets: [alpha]
health: [{name: Player, shell: {script: "echo >> checks; test -e player"}}]
tasks: [{name: Films, directory: {path: films}}]
"""


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    hosts = "{name: alpha, transport: local}, {name: beta, transport: local}"
    Path("preflight.yml").write_text(f"inventory: {{hosts: [{hosts}]}}")
    Path("site.yml").write_text(PLAYBOOK)


def an_hour_later(live):
    later = live.clock() + 3600
    live.clock = lambda: later
    live.tick()


async def test_an_automatic_refresh_never_prompts():
    Path("site.yml").write_text(PLAYBOOK.replace("echo", "echo {{ vars.pin }}"))
    async with open_app(ConsoleApp()) as ui:
        home = ui.app.home
        home.choices.variables[str(home.folder / "site.yml")] = ["pin"]
        home.live.start(["alpha"])
        await ui.sees("1 online")
        await ui.until(lambda: not home.live.is_busy)
        assert home.is_visible
        await ui.press("r")
        await ui.sees("Value of the secret variable pin")
        await ui.press(*"sesame-17", "enter")
        await ui.sees("LIVE", "1 unhealthy")
        home.jobs.answers.clear()  # as after a run
        an_hour_later(home.live)
        await ui.until(lambda: not home.live.is_busy)
    assert Path("checks").read_text() == "sesame-17\n" * 2


async def automatic_orders(ui, *names):
    live, kinds = Live(ui.app.home), {}

    async def carry_out(order):
        assert not order.is_asked
        assert not order.may_wake
        kinds[order.target] = order.kind
        return Done(0)

    live.refresher.carry_out = carry_out
    live.refresher.ask_for_checks = lambda _names: None
    live.start(names)
    live.tick()
    await ui.until(lambda: not live.is_busy)
    return kinds


@pytest.mark.parametrize(
    ("password", "minutes", "is_tried"), [("old", 900, False), ("", 14, False), ("", 15, True)]
)
async def test_a_refused_key_is_tried_rarely_and_a_password_never(password, minutes, is_tried):
    async with open_app(FixedHome("fleet-24", Options())) as ui:
        targets = ui.app.home.overview.targets
        refused = Sighting(checked_at=ago(minutes), login_failed=True)
        host = replace(targets[0].host, password=password)
        targets[0] = replace(targets[0], host=host, sighting=refused)
        ui.app.jobs.sudo.outdated.add("lobby-2")
        kinds = await automatic_orders(ui, "lobby-1", "lobby-2", "lobby-3")
    assert bool(kinds.pop("lobby-1", "")) == is_tried
    assert kinds == {"lobby-2": "login", "lobby-3": "health"}


@pytest.mark.parametrize(
    ("is_asked", "done"),
    [
        (True, Done(0, "disk full")),
        (False, Done(0, "no pin", "Pin: ")),
        (True, Done(0, "", "Pin: ")),
    ],
)
async def test_an_order_is_repeated_only_if_it_was_asked_for_and_lacked_a_secret(is_asked, done):
    async with open_app(FixedHome("fleet-3", Options())) as ui:
        live, replies = Live(ui.app.home), [Done(0), done]
        live.refresher.answers["Pin: "] = "sesame"
        live.refresher.carry_out = lambda _order: asyncio.sleep(0, replies.pop())
        await live.capture("ocean-1", is_asked=is_asked, may_wake=False)
    assert len(replies) == 1


@pytest.mark.parametrize(
    "late",
    [
        lambda refresher: refresher._receive(to_json(AppsListed("alpha", None)).decode()),
        lambda refresher: refresher._send(),
    ],
    ids=["reply", "order"],
)
async def test_no_refresh_starts_after_the_console_has_closed(late, monkeypatch):
    async with open_app(ConsoleApp()) as ui:
        refresher = ui.app.home.live.refresher
    started = []
    monkeypatch.setattr(ui.app, "run_worker", lambda work, **_: started.append(work))
    refresher.ask_for_checks(["alpha"])
    late(refresher)
    assert started == []


def break_down(home, name, reason, verdict="unhealthy"):
    health = {"site.yml": Health(verdict, reason, ago(0), "1", "site.yml")}
    home.overview.targets = [
        replace(each, history=replace(each.history, health=health))
        if each.host.name == name
        else each
        for each in home.overview.targets
    ]
    home.redraw()


async def test_a_new_problem_rises_and_the_cursor_stays_with_its_machine():
    async with open_app(FixedHome("fleet-24", Options())) as ui:
        home, screen = ui.app.home, ui.app.screen
        await ui.press("down", "down", "down")
        before, line = screen.selected, screen.list_pane.selected
        break_down(home, "cinema-4", "dark")
        assert (screen.selected, screen.list_pane.selected) == (before, line + 1)
        assert "cinema-4" in [status.host.name for status in home.listed_targets()[:2]]
