"""The expensive tests of ``../test_states.py``."""

from __future__ import annotations

from preflight.events import (
    Diagnostic,
    PlannedTask,
    RunStarted,
    TargetStarted,
    TaskFinished,
    TaskStarted,
    encode,
)
from preflight_tui.console.interface import Options
from preflight_tui.demo.scene import Scene
from preflight_tui.demo.scenes import SCENES
from tests.tui.harness import Opener, scene_lines


async def test_lost_engine_is_reported_on_every_screen(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        ui.feed.end()
        await ui.sees("engine exited, last event", "INCOMPLETE", "r retry", "3 in an unknown state")
        await ui.sees("? state unknown", "engine exited mid-task", "? 05 sync content")
        await ui.press("c")
        await ui.sees("Cannot cancel: the engine has exited.")
        await ui.press("6")
        await ui.sees("Problems (4)", "it may still be running")
        await ui.press("3")
        await ui.sees("3 stopped")


async def test_task_without_output_shows_its_state_and_duration(
    console: Opener,
) -> None:
    events = [
        RunStarted(mode="apply", playbook="p", path="p", targets=["a"], version="1"),
        TargetStarted(
            target="a",
            transport="local",
            tasks=[PlannedTask(key="one", name="one", module="shell")],
        ),
    ]
    lines = [encode(event).rstrip(b"\n") for event in events]
    async with console(lines) as ui:
        await ui.press("right", "2")
        await ui.sees("Not started yet.")
        check = TaskStarted(
            target="a",
            task="one",
            name="one",
            module="shell",
            index=0,
            phase="check",
            ts="2026-01-02T03:04:05.000000Z",
        )
        later = Diagnostic(level="info", summary="x", ts="2026-01-02T03:04:08.100000Z")
        await ui.push([encode(each).rstrip(b"\n") for each in (check, later)])
        await ui.sees("a · 01 one · checking 3.1 s")
        ended = TaskFinished(target="a", task="one", name="one", status="skipped")
        await ui.push([encode(ended).rstrip(b"\n")])
        assert "checking" not in ui.text


async def test_diagnostic_is_announced_and_listed_in_the_summary(
    console: Opener,
) -> None:
    scene = SCENES["running"]()
    async with console(scene.lines) as ui:
        before = len(scene.lines)
        scene.emit(Diagnostic(target="web-002", level="warning", summary="host key\x1b[2J unknown"))
        scene.emit(Diagnostic(level="info", summary="nothing of note"))
        await ui.push(scene.lines[before:])
        await ui.sees(r"warning: web-002: host key\x1b[2J unknown")
        await ui.press("6")
        await ui.sees(r"warning: web-002: host key\x1b[2J unknown")
        assert "nothing of note" not in ui.text
        assert "the run continues" not in ui.text.splitlines()[0]


async def test_old_diagnostics_are_not_announced(console: Opener) -> None:
    scene = SCENES["running"]()
    scene.emit(Diagnostic(level="warning", summary="long ago"))
    scene.emit(Diagnostic(level="warning", summary="run 9c1e is at work as well"), 11)
    async with console(scene.lines) as ui:
        await ui.sees("warning: run 9c1e is at work")
        assert "long ago" not in ui.text
        await ui.press("6")
        await ui.sees("warning: long ago")


async def test_record_write_error_is_shown_as_a_banner(
    console: Opener,
) -> None:
    scene = SCENES["running"]()
    lost = "the record stopped accepting events: No space left on device"
    async with console(scene.lines, size=(160, 40)) as ui:
        before = len(scene.lines)
        scene.emit(Diagnostic(level="error", summary=lost))
        await ui.push(scene.lines[before:])
        await ui.until(lambda: f"{lost}; the run continues" in ui.text.splitlines()[0])


async def test_replay_is_labelled(console: Opener) -> None:
    async with console(scene_lines("running"), options=Options(run_id="7f3a", replay=True)) as ui:
        ui.feed.live = False
        await ui.sees("REPLAY")
        await ui.press("c")
        await ui.sees("Nothing to cancel: this is a replay.")
        await ui.press("r")
        await ui.sees("The replay is still playing. Retry after it ends.")
        await ui.press("6")
        await ui.sees("REPLAYING")


async def test_waiting_run_names_the_run_that_blocks_it(console: Opener) -> None:
    waits = "run 9c1e is at work on a as well; this run begins when it is over"
    events = [
        RunStarted(mode="apply", playbook="p", path="p", targets=["a", "b"], version="1"),
        Diagnostic(level="warning", summary=waits),
    ]
    async with console([encode(event).rstrip(b"\n") for event in events], size=(80, 24)) as ui:
        await ui.sees("Not started yet: run 9c1e is at work on a as well; this run begins when it")
        assert ui.text.count("╭") == ui.text.count("╰")  # no pane has lost its end


async def test_cancelled_tasks_count_as_unfinished(console: Opener) -> None:
    scene = Scene()
    scene.start(["a", "b"], [("fetch", "shell"), ("restart", "shell")])
    for target in ("a", "b"):
        scene.contact(target)
        scene.begin(target, 0)
        scene.end(target, 0, "cancelled", reason="cancelled")
        scene.close(target, "cancelled")
    scene.finish("cancelled", 130, cancelled=2)
    async with console(scene.lines, live=False, size=(80, 24), keys=("6",)) as ui:
        await ui.sees("No failures. Unfinished: 4 tasks on 2 machines; press R to retry.")
