import io
import json
from contextlib import asynccontextmanager
from datetime import datetime

import pytest
from PIL import Image

from preflight.events import TargetInfo
from preflight.records.gallery import Gallery, Screenshot
from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.home.schedule import Schedule
from preflight_tui.console.home.wall import WallScreen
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


def test_a_target_that_becomes_due_during_its_refresh_does_not_wait_for_the_rest():
    schedule, names = Schedule(10), ["changed", "other"]
    for name in names:
        schedule.begin(name, 0)
    schedule.hurry(["changed"])  # as after a run that has changed it
    for name in names:
        schedule.end(name, 20)
    assert schedule.due(names, names, 21) == ["changed"]
