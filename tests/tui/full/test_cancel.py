"""The expensive tests of ``../test_cancel.py``."""

from __future__ import annotations

import pytest
from rich.cells import cell_len
from textual.screen import ModalScreen

from preflight.events import (
    CancelFinished,
    CancelRequested,
    CancelSent,
    PluginCleanup,
    PluginStopped,
    TargetOpCancelled,
)
from preflight_tui.console.keys.table import TABLE
from preflight_tui.console.screens.dialogs import CancelProgress, ChoiceDialog
from preflight_tui.demo.scene import Scene
from preflight_tui.demo.scenes import SCENES
from tests.tui.harness import Opener, scene_lines


async def test_dialog_closes_when_the_run_ends(console: Opener) -> None:
    for key in ("c", "C", "q"):
        scene = SCENES["running"]()
        async with console(scene.lines, keys=(key,)) as ui:
            assert isinstance(ui.app.screen, ChoiceDialog)
            before = len(scene.lines)
            scene.finish("failed", 1, ok=2, failed=1)
            await ui.push(scene.lines[before:])
            await ui.sees("The run has already ended.", "FINISHED WITH FAILURES")
            assert not isinstance(ui.app.screen, ChoiceDialog)
            assert ui.feed.cancels == []


async def test_no_key_crashes_before_the_first_event(console: Opener) -> None:
    async with console([]) as ui:
        for key in TABLE:
            await ui.press(key.keys.split(",")[0])
            while isinstance(ui.app.screen, ModalScreen):
                await ui.press("escape")
            assert ui.app.is_running, key.id


async def test_run_can_be_cancelled_from_the_progress_dialog(
    console: Opener,
) -> None:
    async with console(scene_lines("running"), keys=("c", "t", "K")) as ui:
        await ui.until(lambda: isinstance(ui.app.screen, CancelProgress))
        await ui.press("C")
        await ui.sees("Cancel the whole run?")
        await ui.press("C")
        await ui.until(lambda: len(ui.feed.cancels) == 2)
        assert ui.feed.cancels[1] == ("", False)


async def test_default_answer_cancels_nothing(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        await ui.press("c")
        await ui.sees("Cancel 05 sync content on web-002?", "signage_sync (pid 4131)", "2.0 s")
        await ui.sees("after a failure")
        await ui.press("enter")
        assert ui.feed.cancels == []
        assert not isinstance(ui.app.screen, ChoiceDialog)


@pytest.mark.parametrize(
    ("keys", "path"),
    [
        (["c", "c"], "web-002/t05"),
        (["c", "t"], "web-002"),
        (["c", "C"], ""),
        (["c", "down", "enter"], "web-002/t05"),
        (["C", "C"], ""),
        (["ctrl+c", "ctrl+c"], ""),
    ],
)
async def test_a_confirmed_cancel_reaches_the_engine(
    console: Opener, keys: list[str], path: str
) -> None:
    async with console(scene_lines("running")) as ui:
        await ui.press(*keys)
        await ui.until(lambda: ui.feed.cancels)
        assert ui.feed.cancels == [(path, False)]


async def test_dialog_lists_requests_in_flight(console: Opener) -> None:
    async with console(scene_lines("wire"), keys=("c",)) as ui:
        await ui.sees(
            "request check (id 18) awaiting a response", "machine run_command (id 13) awaiting"
        )


async def test_cancel_on_a_finished_cell_offers_the_running_task(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        await ui.press("left", "left", "c")
        await ui.sees("Cancel 05 sync content on web-002?")


async def test_dialog_updates_while_open(console: Opener) -> None:
    scene = SCENES["running"]()
    async with console(scene.lines, keys=("C",)) as ui:
        await ui.sees("3 tasks are running.")
        before = len(scene.lines)
        scene.end("web-002", 4, "changed")
        await ui.push(scene.lines[before:])
        await ui.sees("2 tasks are running.")


async def test_escape_leaves_the_question_and_cancels_nothing(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        for key in ("c", "C", "ctrl+c"):
            await ui.press(key, "escape")
            assert not isinstance(ui.app.screen, ChoiceDialog)
        assert ui.feed.cancels == []


async def test_cancel_is_pending_until_the_engine_acknowledges_it(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        ui.app.monotonic = lambda: 100.0  # a second later the engine would be late
        await ui.press("C", "C")
        await ui.sees("cancel requested", "waiting for the engine")
        assert "CANCELLING" not in ui.text
        scene = SCENES["running"]()
        before = len(scene.lines)
        scene.emit(CancelRequested(path="", by="operator"))
        await ui.push(scene.lines[before:])
        await ui.sees("CANCELLING", "requested")
        assert ui.app.pending == {}


async def test_unacknowledged_cancel_is_reported(console: Opener) -> None:
    now = [100.0]
    async with console(scene_lines("running")) as ui:
        ui.app.monotonic = lambda: now[0]
        await ui.press("C", "C")
        now[0] += 1.2
        ui.app.paint(None)
        await ui.sees("0 killed  engine is not responding (1.2 s)")


async def test_a_cancel_that_the_end_of_the_run_overtakes_is_dropped(console: Opener) -> None:
    scene = SCENES["running"]()
    async with console(scene.lines, keys=("C", "C")) as ui:
        before = len(scene.lines)
        scene.finish("failed", 1, ok=2, failed=1)
        await ui.push(scene.lines[before:])
        assert ui.app.notice == []
        await ui.sees("The run has already ended.", "FINISHED WITH FAILURES")
        assert not isinstance(ui.app.screen, CancelProgress)


async def test_the_steps_of_a_cancel_are_shown_with_the_grace_counting_down(
    console: Opener,
) -> None:
    async with console(scene_lines("stopping"), keys=("K",)) as ui:
        assert isinstance(ui.app.screen, CancelProgress)
        await ui.sees("2 answered (median 215 ms)", "2 stopping, 1.3 s left", "0 killed")
        await ui.sees("cancel sent to signage_sync", "plugin cancels its put_file")
        await ui.sees("target process: SIGTERM in 140 ms", "cancelled in 414 ms")


async def test_a_plugin_that_did_not_answer_is_shown_as_killed(console: Opener) -> None:
    async with console(scene_lines("killed"), keys=("K",)) as ui:
        await ui.sees("killed after 2.0 s, state unknown", "plugin process killed")
        await ui.sees("web-004: cleanup did not finish, state unknown")
        await ui.press("escape")
        await ui.sees("CANCELLED", "1 in an unknown state, 3 cancelled, 1 changed, 1 not started")


async def test_a_task_that_ended_first_keeps_its_result(console: Opener) -> None:
    async with console(scene_lines("finished-first"), keys=("K",)) as ui:
        await ui.sees("finished before the cancel (changed)", "finished first after 4 ms")


async def test_kill_key_works_only_in_the_progress_dialog(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        await ui.press("K")
        await ui.sees("Nothing is being cancelled")
        assert ui.feed.cancels == []
    async with console(scene_lines("stopping")) as ui:
        await ui.press("K")
        assert ui.feed.cancels == []
        await ui.press("K")
        await ui.until(lambda: ui.feed.cancels)
        assert ui.feed.cancels == [("", True)]


async def test_a_run_that_is_over_cannot_be_cancelled(console: Opener) -> None:
    async with console(scene_lines("green"), live=False) as ui:
        await ui.press("c")
        await ui.sees("Nothing to cancel: the run has finished.")
        assert not isinstance(ui.app.screen, ChoiceDialog)


async def test_pending_task_is_marked_cancelled_immediately(console: Opener) -> None:
    scene = SCENES["running"]()
    async with console(scene.lines, keys=("right", "right", "c")) as ui:
        await ui.sees("Cancel 07 restart unit on web-002?", "It will not be started.")
        await ui.press("c")
        before = len(scene.lines)
        scene.emit(CancelRequested(path="web-002/t07", by="operator", target="web-002", task="t07"))
        await ui.push(scene.lines[before:])
        await ui.sees("state      ⊘ cancelled", "cancel requested by operator", "⊘ 07 restart")


async def test_task_that_finishes_during_the_dialog_is_not_cancelled(
    console: Opener,
) -> None:
    scene = SCENES["running"]()
    async with console(scene.lines, keys=("c",)) as ui:
        before = len(scene.lines)
        scene.end("web-002", 4, "changed")
        await ui.push(scene.lines[before:])
        await ui.sees("05 sync content on web-002 has ended: changed")
        await ui.press("c")
        await ui.sees("The task had already finished: nothing was cancelled.")
        assert ui.feed.cancels == []


async def test_task_being_cancelled_offers_the_progress_dialog(console: Opener) -> None:
    async with console(scene_lines("stopping")) as ui:
        row = next(row for row in ui.app.store.cancels.rows.values() if row.state == "sent")
        grid = ui.app.store.grid
        ui.app.move_cursor(grid.row_of(row.target), grid.column_of(row.task))
        await ui.press("c")
        await ui.sees("is being cancelled.", "1.3 s left")
        await ui.press("K")
        assert isinstance(ui.app.screen, CancelProgress)
        assert ui.feed.cancels == []


async def test_dialog_ignores_idle_plugins(console: Opener) -> None:
    scene = SCENES["running"]()
    for target, task in (("web-002", 4), ("web-004", 5), ("db-01", 2)):
        scene.end(target, task, "ok")
    scene.begin("web-002", 6)
    async with console(scene.lines) as ui:
        await ui.press("C")
        await ui.sees("1 task is running.", "Processes on the machine are stopped at once.")


async def test_unconfirmed_kill_is_not_shown_as_stopped(
    console: Opener,
) -> None:
    scene = SCENES["running"]()
    scene.begin("web-002", 6, "apply")
    path, target, task = "web-002/t07", "web-002", "t07"
    scene.emit(CancelRequested(path=path, by="operator", target=target, task=task))
    stopped = TargetOpCancelled(
        target=target, task=task, op="exec", pid=2906, how="unconfirmed", elapsed_ms=8006
    )
    scene.emit(stopped, 8)
    scene.end(target, 6, "cancelled", after_s=0, message="its end could not be confirmed")
    scene.emit(CancelFinished(path=path, outcome="lost", elapsed_ms=8006))
    async with console(scene.lines, keys=("K",)) as ui:
        await ui.sees("not confirmed after 8.0 s, may still run", "0 killed · 1 lost")
        await ui.sees("web-002: exit not confirmed, processes may still be running")
        await ui.press("escape", "6")
        await ui.sees("? web-002  07 restart unit", "its end could not be confirmed")
        assert "stopped in" not in ui.text


async def test_progress_dialog_fits_after_a_resize_of_a_finished_run(console: Opener) -> None:
    async with console(scene_lines("killed"), live=False, keys=("K",)) as ui:
        await ui.sees("esc close")
        await ui.pilot.resize_terminal(80, 16)
        await ui.sees("esc close")
        await ui.pilot.resize_terminal(120, 40)
        await ui.sees("web-004: cleanup did not finish", "esc close")


async def test_progress_columns_align_with_long_names(console: Opener) -> None:
    names = ["kiosk-beside-the-window-on-the-left-001", "展示室の主要なキオスク端末その一", "a"]
    scene = Scene()
    scene.start(names, [("clean up after the night's work in every hall", "slow_probe")])
    for name in names:
        scene.contact(name)
        scene.begin(name, 0, "apply")
    scene.emit(CancelRequested(path="", by="operator"))
    async with console(scene.lines, size=(80, 24), keys=("K",)) as ui:
        await ui.sees("◍ requested")
        ends = [
            line.partition("◍ requested")[0]
            for line in ui.text.splitlines()
            if "◍ requested" in line
        ]
        assert len(ends) >= 3
        assert len({cell_len(line) for line in ends[-3:]}) == 1


async def test_the_receipt_shows_the_cleanup(console: Opener) -> None:
    scene = Scene()
    scene.start(["a"], [("probe", "slow_probe")])
    scene.contact("a")
    scene.begin("a", 0, "apply")
    scene.emit(CancelRequested(path="", by="operator"))
    for op, subject, error in (("put_file", "/note", ""), ("run_command", "rm lock", "stopped")):
        scene.emit(
            PluginCleanup(target="a", task="t01", plugin="p", op=op, subject=subject, error=error)
        )
    async with console(scene.lines, keys=("K",)) as ui:
        await ui.sees("cleanup (ok): put_file /note", "cleanup (stopped): rm lock")


async def test_many_kills_produce_one_warning(console: Opener) -> None:
    names = [f"museum-upper-hall-kiosk-{number:02}" for number in range(40)]
    scene = Scene()
    scene.start(names, [("probe", "slow_probe")])
    for name in names:
        scene.contact(name)
        scene.begin(name, 0, "apply")
    scene.emit(CancelRequested(path="", by="operator"))
    for name in names:
        sent = CancelSent(
            target=name,
            task="t01",
            plugin="slow_probe",
            request_id=4,
            method="x",
            grace_ms=9,
        )
        scene.emit(sent)
        scene.emit(PluginStopped(target=name, plugin="slow_probe", pid=7, how="killed"))
        scene.end(name, 0, "cancelled", message="killed")
    async with console(scene.lines, size=(80, 24), keys=("K",)) as ui:
        await ui.sees("40 machines: cleanup did not finish, state unknown")
        await ui.press("escape", "6")
        await ui.sees("40 machines: cleanup did not finish, state unknown")


async def test_painting_a_partly_mounted_dialog_does_not_crash(console: Opener) -> None:
    async with console(scene_lines("stopping"), keys=("K",)) as ui:
        await ui.app.screen.query_one("#box").remove_children()
        ui.app.paint(None)
        assert ui.app.is_running


async def test_toast_is_dismissed_by_the_next_key(console: Opener) -> None:
    async with console(scene_lines("running"), keys=("K",)) as ui:
        await ui.sees("Nothing is being cancelled.")
        await ui.press("C", "C")
        await ui.until(lambda: isinstance(ui.app.screen, CancelProgress))
        await ui.until(lambda: "Nothing is being cancelled." not in ui.text)


async def test_run_cancel_subsumes_a_task_cancel_in_the_outcome(console: Opener) -> None:
    scene = SCENES["running"]()
    for path, elapsed_ms in (("web-002/t05", 350), ("", 200)):
        scene.emit(CancelRequested(path=path, by="operator"))
        scene.emit(CancelFinished(path=path, outcome="answered", elapsed_ms=elapsed_ms))
    async with console(scene.lines, keys=("K",)) as ui:
        await ui.sees("cancel of the run: answered after 200 ms")


async def test_cancel_while_connecting_counts_no_tasks(console: Opener) -> None:
    scene = Scene()
    scene.start(["pc"], [("install", "shell")])
    scene.emit(CancelRequested(path="", by="operator"))
    scene.emit(CancelFinished(path="", outcome="answered", elapsed_ms=1))
    async with console(scene.lines, keys=("K",)) as ui:
        await ui.sees("No task had to be stopped", "cancel of the run: answered after 1 ms")
        assert "0 answered" not in ui.text


async def test_dialog_omits_the_stop_notice_when_nothing_runs(console: Opener) -> None:
    scene = Scene()
    scene.start(["pc"], [("install", "shell")])
    async with console(scene.lines, keys=("C",)) as ui:
        await ui.sees("Cancel the whole run?", "No tasks are running. No new task will start.")
        assert "stopped at once" not in ui.text


@pytest.mark.parametrize("name", ["keep", "show"])
async def test_any_target_name_can_be_cancelled_and_retried(console: Opener, name: str) -> None:
    scene = Scene()
    scene.start([name], [("install", "shell")])
    scene.contact(name)
    scene.begin(name, 0)
    async with console(scene.lines, keys=("c", "t")) as ui:
        assert ui.feed.cancels == [(name, False)]
    async with console(scene.lines, live=False, keys=("r", "t")) as ui:
        assert ui.app.next_command[2:] == [f"--only={name}"]


@pytest.mark.parametrize(("key", "screen"), [("6", "SummaryScreen"), ("R", "ChoiceDialog")])
async def test_finished_cancel_gives_way_to_the_footers_keys(console, key, screen):
    scene = Scene()
    scene.start(["pc"], [("install", "shell")])
    scene.emit(CancelRequested(path="", by="operator"))
    scene.run("pc", 0, "cancelled")
    scene.emit(CancelFinished(path="", outcome="answered", elapsed_ms=1))
    async with console(scene.lines, live=False, keys=("K",)) as ui:
        await ui.sees("cancel of the run")
        await ui.press(key)
        await ui.until(lambda: type(ui.app.screen).__name__ == screen)
        assert not any(isinstance(each, CancelProgress) for each in ui.app.screen_stack)
