import asyncio
import io
import json
from contextlib import asynccontextmanager
from datetime import datetime

import pytest
from PIL import Image

from preflight.errors import Reason
from preflight.events import TargetInfo
from preflight.records.gallery import Gallery, Screenshot
from preflight.records.last_seen import LastSeenRecorder
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.home.schedule import Schedule
from preflight_tui.console.home.wall import WallScreen
from preflight_tui.console.home.wall_tile import Tile
from tests.tui.harness import open_app

INFO = TargetInfo(family="linux", runtime_kind="posix-shell")
MORNING = datetime(2026, 3, 2, 8, 15).astimezone().isoformat()


def add_screenshot(project, target, size=(160, 90), **fields):
    image, png = Image.new("RGB", size, fields.get("flat_colour", "#2244aa")), io.BytesIO()
    if not fields:
        image.paste("#ffcc00", (0, 0, size[0], 30))
    image.save(png, "PNG")
    gallery = Gallery.of_project(project)
    gallery.create()
    shot = Screenshot(target=target, taken_at=MORNING, width=size[0], height=size[1], **fields)
    gallery.add(shot, png.getvalue())


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("DISPLAY", raising=False)
    monkeypatch.delenv("WAYLAND_DISPLAY", raising=False)
    hosts = [{"name": name, "transport": "local"} for name in ("lobby", "cinema", "shop", "tower")]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    return tmp_path


@asynccontextmanager
async def wall(capture=None, *, is_real=False):
    """Open the wall. ``ui.after`` moves its clock, and returns what was captured meanwhile."""
    requests, now = [], 0

    async def record(name, **_):
        requests.append(name)
        return True

    async def after(seconds):
        nonlocal now
        now += seconds
        await screen.tick()
        await ui.until(lambda: not any(worker.node is screen for worker in ui.app.workers))
        captured, requests[:] = sorted(requests), []
        return captured

    async with open_app(ConsoleApp(), (80, 24)) as ui:
        home = ui.app.home
        ui.after = after
        if not is_real:
            home.live.capture = capture or record
        screen = WallScreen(home, home.chosen_names())
        home.live.clock = lambda: now
        home.live.time_of_day = lambda: 0
        await ui.app.push_screen(screen)
        await ui.sees("Screens")
        yield ui


@pytest.mark.tier("full")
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


@pytest.mark.tier("full")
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


@pytest.mark.tier("full")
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


@pytest.mark.tier("full")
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


def test_a_slow_line_rests_and_hidden_screens_take_turns():
    schedule, names = Schedule(10), list(map(str, range(1000)))
    assert schedule.due(names, names[:6], 0) == names[:30]
    for name in names[:30]:
        schedule.begin(name, 0)
    assert not schedule.due(names, names[:6], 50)
    for name in names[:30]:
        schedule.end(name, 60, rest_s=240)
    assert not schedule.due(names, names[:6], 299)
    assert schedule.due(names, names[:6], 300) == names[:6] + names[30:54]


def test_hidden_machines_that_hang_give_up_their_places():
    schedule, names = Schedule(30), list(map(str, range(100)))
    for name in schedule.due(names, (), 0):
        schedule.begin(name, 0)
    assert schedule.due(names, (), 60) == names[24:48]


@pytest.mark.tier("full")
async def test_a_command_and_the_shell_have_the_keys_of_the_list(project):
    async with wall() as ui:
        await ui.press("S")
        await ui.sees("A shell needs SSH, and lobby uses local.")
        await ui.press("!")
        await ui.sees("on lobby:")


def test_a_target_that_becomes_due_during_its_refresh_does_not_wait_for_the_rest():
    schedule, names = Schedule(10), ["changed", "other"]
    for name in names:
        schedule.begin(name, 0)
    schedule.hurry(["changed"])  # as after a run that has changed it
    for name in names:
        schedule.end(name, 20)
    assert schedule.due(names, names, 21) == ["changed"]


@pytest.mark.tier("full")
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


@pytest.mark.tier("full")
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


@pytest.mark.tier("full")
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
