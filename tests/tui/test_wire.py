"""The wire screen: following, pairing, filtering, timers and violations."""

from __future__ import annotations

from preflight_tui.console.screens.wire import WireScreen
from preflight_tui.demo.scenes import SCENES, frame
from preflight_tui.views.text.clock import EngineClock
from tests.tui.harness import Opener, scene_lines


async def test_requests_in_flight_use_the_engines_clock(console: Opener) -> None:
    async with console(scene_lines("wire"), keys=("5",)) as ui:
        now = [0.0]
        ui.app.store.clock = EngineClock(lambda: now[0])
        ui.app.store.clock.observe(ui.app.store.wire.frames[-1].at)
        screen = ui.app.screen
        assert isinstance(screen, WireScreen)
        assert screen.has_timers
        await ui.sees("In flight now", "18 check", "508 ms")
        now[0] += 3.0
        ui.app.paint(ui.app.collect())
        await ui.sees("3.5 s")


async def test_enter_jumps_from_a_violation_to_its_frame(console: Opener) -> None:
    async with console(scene_lines("wire"), keys=("5",)) as ui:
        await ui.sees("Protocol violations", "check before initialize was answered")
        ui.app.screen.query_one("#faults").focus()
        await ui.press("down", "down", "enter")
        await ui.sees("error 2 · 77 bytes", "refused (-32011)")


async def test_flood_of_frames_stays_navigable(console: Opener) -> None:
    scene = SCENES["wire"]()
    before = len(scene.lines)
    for number in range(6000):
        frame(scene, "in", "output", None, f'{{"n":{number}}}')
    async with console(scene.lines[:before], keys=("5",)) as ui:
        await ui.push(scene.lines[before:])
        await ui.sees("6018 frames", "1018 only in the record", "FOLLOW")
        await ui.press("pageup", "g", "y")
        await ui.sees("paused, f follows")
