"""The expensive tests of ``../test_wall.py``."""

import asyncio
import json
from datetime import datetime

import pytest

from preflight.errors import Reason
from preflight.records.last_seen import LastSeenRecorder
from preflight_tui.console.home.wall_tile import Tile
from tests.tui.test_wall import MORNING, add_screenshot, wall
from tests.tui.test_wall import project as project


async def test_refreshes_while_visible_but_repeats_no_block_or_rejected_login(project):
    add_screenshot(project, "shop", error="[b]Defender", reason=Reason.ANTIVIRUS)
    contacts = LastSeenRecorder(project)
    contacts.record_failure("tower", "wrong password", login_failed=True)
    contacts.save()
    async with wall() as ui:
        assert await ui.after(0) == ["cinema", "lobby", "tower"]
        await ui.sees("1 no login", "1 blocked", "[b]Defender")
        assert await ui.after(9) == []
        assert await ui.after(900) == ["cinema", "lobby"]
        await ui.press("r")
        assert await ui.after(0) == ["cinema", "lobby", "tower"]
        ui.app.jobs.sudo.outdated.add("lobby")  # each capture would send its old password first
        assert await ui.after(900) == ["cinema"]
        await ui.press("question_mark")
        assert await ui.after(900) == ["cinema"]


async def test_only_the_key_wakes_dark_screens(project):
    woken = []

    async def capture(name, *, may_wake, **_):
        if name == "lobby":
            woken.append(may_wake)
        return True

    async with wall(capture) as ui:
        await ui.after(0)
        await ui.press("r")
        await ui.after(0)
        await ui.after(900)
    assert woken == [False, True, False]


async def test_problems_come_first_and_closing_cancels_the_capture(project):
    cancelled = []

    async def capture(name, **_):
        try:
            await asyncio.Event().wait()
        finally:
            cancelled.append(True)

    async with wall(capture) as ui:
        await ui.press("right")
        add_screenshot(project, "tower", flat_colour="#000000")
        await ui.sees("1 blank", "3/4")
        assert ui.text.index("tower") < ui.text.index("lobby")
        assert ui.app.screen.selected == "cinema"
        await ui.press("q")
        await ui.until(lambda: cancelled)


async def test_survives_extreme_images_and_terminal_sizes(project):
    add_screenshot(project, "lobby", (4000, 1))
    add_screenshot(project, "cinema", (1, 4000))
    add_screenshot(project, "tower")
    (project / ".preflight/screenshots/tower.png").write_text("damaged")
    async with wall() as ui:
        for size in ((20, 6), (2, 2), (80, 24)):
            await ui.pilot.resize_terminal(*size)
        await ui.sees("cannot show")
        await ui.press("o", "right")
        await ui.sees("full size, from 2000,0")


async def test_a_command_and_the_shell_have_the_keys_of_the_list(project):
    async with wall() as ui:
        await ui.press("S")
        await ui.sees("A shell needs SSH, and lobby uses local.")
        await ui.press("!")
        await ui.sees("on lobby:")


async def test_a_sleep_is_followed_by_a_capture_but_repeats_no_refused_password(project):
    add_screenshot(project, "lobby")
    add_screenshot(project, "shop", error="wrong password", reason=Reason.SUDO_AUTH_FAILED)
    async with wall() as ui:
        await ui.after(0)
        ui.app.home.now = lambda: datetime.fromisoformat(MORNING).timestamp() + 120
        ui.app.home.live.time_of_day = lambda: 120
        assert await ui.after(0) == ["cinema", "lobby", "tower"]
        await ui.sees("2m old")
        assert "live" not in ui.text


@pytest.mark.parametrize(("was_absent", "rest_s"), [(True, 0), (False, 280)])
async def test_a_slow_capture_delays_only_its_machine_and_an_absence_none(
    project, was_absent, rest_s
):
    captured, back = [], asyncio.Event()

    async def capture(name, **_):
        captured.append(name)
        return name != "lobby" or await back.wait()

    async with wall(capture) as ui:
        live = ui.app.home.live
        await ui.until(lambda: live.pictures.busy == {"lobby"})
        live.clock = lambda: 70
        await ui.until(lambda: captured.count("shop") == 2)
        live.time_of_day = lambda: 70 * was_absent
        back.set()
        if rest_s:
            await ui.until(lambda: not live.pictures.busy)
            assert not live.pictures.due(["lobby"], ["lobby"], 69 + rest_s)
        live.clock = lambda: 70 + rest_s
        await ui.until(lambda: captured.count("lobby") == 2)


async def test_the_preview_catches_up_when_the_wall_closes(project):
    async with wall() as ui:
        for name in ui.app.home.chosen_names():
            add_screenshot(project, name)
        await ui.app.home.reload()
        await ui.app.home.assessed()
        await ui.press("escape")
        await ui.sees("─ Screen ")


async def test_tiles_are_of_one_size_when_the_width_does_not_divide(project):
    async with wall() as ui:
        await ui.pilot.resize_terminal(83, 24)
        await ui.after(0)
        await ui.until(lambda: [t.region.width for t in ui.app.screen.query(Tile)] == [41] * 4)


@pytest.mark.parametrize(("size", "lines"), [((160, 90), 11), ((90, 160), 19)])
async def test_a_tile_is_no_taller_than_its_picture_needs(project, size, lines):
    hosts = [{"name": name, "transport": "local"} for name in ("lobby", "shop")]
    (project / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    add_screenshot(project, "lobby", size)
    async with wall() as ui:
        await ui.until(lambda: sum("▀" in line for line in ui.text.splitlines()) == lines)
        assert [tile.size.height for tile in ui.app.screen.query(Tile)] == [lines, lines]
