"""The expensive tests of ``../test_home_asked.py``."""

from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.home.health import doubt_health
from tests.tui.harness import open_app
from tests.tui.test_home_asked import FILES, checked, edit, refresh, run
from tests.tui.test_home_asked import _project as _project
from tests.tui.test_home_live import an_hour_later
from tests.tui.test_wall import wall
from tests.tui.test_wall_health import settle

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
