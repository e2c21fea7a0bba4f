"""The expensive tests of ``../test_run_screen.py``."""

from __future__ import annotations

import re
import string

import pytest
from msgspec import structs

from preflight.events import Diagnostic
from preflight_tui.console.__main__ import ascii_mode
from preflight_tui.console.interface import Options
from preflight_tui.console.panes.matrix import Matrix
from preflight_tui.console.panes.output_pane import OutputPane
from preflight_tui.demo.scene import Scene
from preflight_tui.demo.scenes import SCENES
from tests.support.tree import tree
from tests.tui.harness import Opener, scene_lines


async def test_two_hundred_targets_scroll_and_keep_the_cursor_in_sight(console: Opener) -> None:
    async with console(scene_lines("fleet")) as ui:
        await ui.press("end")
        await ui.sees("▸web-200")
        await ui.press("home")
        await ui.sees("▸web-001")
        await ui.press("pagedown", "pagedown")
        row = ui.app.cursor[0]
        await ui.sees(f"▸web-{row + 1:03}")


async def test_ascii_mode_paints_only_ascii(console: Opener) -> None:
    async with console(scene_lines("stopping"), options=Options(ascii=True)) as ui:
        await ui.sees("web-002")
        assert ui.text.isascii()
        await ui.press("K")
        await ui.sees("1.3 s left")
        assert ui.text.isascii()
        await ui.press("escape", "c")
        await ui.sees("Keep running")
        assert ui.text.isascii()


async def test_targets_sort_by_severity_and_duration(console: Opener) -> None:
    def order(text: str) -> list[str]:
        lines = text.splitlines()[5:11]
        return [line.strip("│▸ ").split()[0] for line in lines]

    async with console(scene_lines("failures"), live=False) as ui:
        inventory = order(ui.text)
        await ui.press("s")
        await ui.sees("Machines: worst first")
        assert order(ui.text)[:1] == ["db-01"]
        await ui.press("s")
        await ui.sees("Machines: slowest first")
        ui.app.store.grid.rows[2].elapsed_ms = 1e9
        ui.app.paint(None)
        await ui.pilot.pause()
        assert order(ui.text)[0] == "web-003"
        await ui.press("s")
        assert order(ui.text) == inventory


async def test_subtitle_matches_the_visible_rows_after_a_resize(console: Opener) -> None:
    async with console(scene_lines("fleet"), size=(160, 20), keys=("G",)) as ui:
        matrix = ui.app.screen.query_one(Matrix)
        for size in ((61, 17), (160, 40), (80, 24), (100, 30), (200, 50)):
            keys = ui.app.screen.query_one("#keys")
            await ui.pilot.resize_terminal(*size)
            await ui.until(lambda keys=keys, size=size: keys.size.width == size[0])
            await ui.pilot.pause()
            shown = re.findall(r"^│[ ▸]((?:web|db|kiosk)-\d+)", ui.text, re.MULTILINE)
            first, last = map(int, re.findall(r"(\d+)-(\d+) of 200", ui.text)[0])
            names = [ui.app.store.grid.rows[number].name for number in matrix.order]
            assert shown == names[first - 1 : last]
            assert f"▸{names[-1]}" in ui.text


async def test_header_shows_the_run_and_its_progress(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        await ui.sees("site.yml", "APPLY", "00:10")
        await ui.sees("56%", "1 failed, 1 changed, 3 running, 1 waiting")


async def test_matrix_shows_each_targets_status(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        await ui.sees(
            "web-001", "2 changed", "sync content 15/31", "✗ 07 restart unit: Job for signage"
        )
        await ui.sees("kiosk-17", "waiting")


@pytest.mark.parametrize("size", [(80, 24), (120, 36), (200, 50)])
async def test_targets_with_long_names_can_be_distinguished(
    console: Opener, size: tuple[int, int]
) -> None:
    names = [f"museum-ground-floor-pc-{number:03}" for number in range(1, 81)]
    scene = Scene()
    scene.start(names, [(f"task {number}", "shell") for number in range(8)])
    scene.contact(names[0])
    async with console(scene.lines, size=size) as ui:
        await ui.sees("pc-001 ", "pc-002 ", "pc-006 ")
        if size[0] == 200:
            await ui.sees(*names[:20])


async def test_resorting_repaints_all_rows(console: Opener) -> None:
    scene = Scene()
    names = [f"pc-{number}" for number in range(1, 7)]
    scene.start(names, [("fetch", "shell")])
    for name in names:
        scene.contact(name)
        scene.begin(name, 0)
    async with console(scene.lines, size=(80, 24), keys=("s",)) as ui:
        worst: list[str] = []
        for failing in ("pc-4", "pc-5", "pc-2"):
            worst = sorted([*worst, failing])
            before = len(scene.lines)
            scene.end(failing, 0, "failed")
            await ui.push(scene.lines[before:])
            shown = re.findall(r"│[ ▸](pc-\d) ", ui.text)
            assert shown == [*worst, *(name for name in names if name not in worst)]


async def test_slowest_first_order_shows_durations(console: Opener) -> None:
    scene = Scene()
    scene.start(["quick", "hangs"], [("fetch", "shell")])
    scene.contact("hangs")
    scene.begin("hangs", 0)
    scene.contact("quick")
    scene.run("quick", 0)
    scene.close("quick")
    async with console(scene.lines, size=(80, 24), keys=("s", "s")) as ui:
        before = len(scene.lines)
        scene.emit(Diagnostic(level="info", summary="later"), 95)
        await ui.push(scene.lines[before:])
        await ui.sees("01:35  silent for 01:35 · fetch", "00:02  up to date")


async def test_check_shows_pending_changes_and_the_review_key(console: Opener) -> None:
    scene = Scene()
    scene.start(["pc-1", "pc-2"], [("name", "file"), ("hours", "file")], "check")
    for target in ("pc-1", "pc-2"):
        scene.contact(target)
        scene.end(target, 0, "ok")
        scene.end(target, 1, "changed" if target == "pc-1" else "ok")
        scene.close(target)
    async with console(scene.lines, size=(80, 24)) as ui:
        await ui.sees(
            "name         hours         status",
            "✓            ∆             1 would change",
            "✓            ✓             up to date",
        )
        assert "V review" not in ui.text
        before = len(scene.lines)
        scene.finish(ok=2)
        await ui.push(scene.lines[before:])
        await ui.sees("V review")


async def test_a_target_that_failed_shows_why_beside_its_name(console: Opener) -> None:
    long = "museum-ground-floor-left-of-the-large-window-beside-the-stairs-07"
    scene = Scene()
    scene.start(["pc-1", long], [("fetch", "shell")])
    scene.contact("pc-1")
    scene.begin("pc-1", 0)
    scene.end("pc-1", 0, "failed", reason="module_error", error="no space left")
    scene.close("pc-1", "failed")
    async with console(scene.lines, size=(80, 24)) as ui:
        await ui.sees("✗ 01 fetch: no space left", "error  no space left", "1 of 2 finished")
        await ui.press("down")
        await ui.sees("✗ 01 fetch: no space left")
        await ui.pilot.resize_terminal(60, 24)
        await ui.sees("✗ 01 fetch: no space left")


async def test_cursor_follows_the_target_that_holds_up_a_barrier(console: Opener) -> None:
    scene = Scene()
    scene.start(["a", "b"], [("first", "shell"), ("together", "shell")])
    scene.tasks[1] = structs.replace(scene.tasks[1], barrier=True)
    for target in ("a", "b"):
        scene.contact(target)
        scene.begin(target, 0)
    async with console(scene.lines) as ui:
        await ui.sees("▸a")
        before = len(scene.lines)
        scene.end("a", 0, "ok")
        await ui.push(scene.lines[before:])
        await ui.sees("waiting for other machines", "▸b")


async def test_cursor_follows_the_running_task_until_it_is_moved(console: Opener) -> None:
    scene = SCENES["running"]()
    async with console(scene.lines) as ui:
        await ui.sees("Tasks of web-002", "web-002 · 05 sync content")
        before = len(scene.lines)
        scene.end("web-002", 4, "changed")
        scene.begin("web-002", 5)
        await ui.push(scene.lines[before:])
        await ui.sees("web-002 · 06 check tls")
        await ui.press("left")
        await ui.sees("web-002 · 05 sync content")
        before = len(scene.lines)
        scene.end("web-002", 5, "ok")
        scene.begin("web-002", 6)
        await ui.push(scene.lines[before:])
        await ui.sees("web-002 · 05 sync content")


async def test_finished_run_opens_at_its_first_failure(console: Opener) -> None:
    async with console(scene_lines("failures"), live=False, size=(80, 24)) as ui:
        assert ui.app.cursor == (2, 6)
        await ui.sees("Job for signage.service failed")


async def test_changing_target_selects_its_most_relevant_task(console: Opener) -> None:
    async with console(scene_lines("running"), size=(80, 24)) as ui:
        await ui.press("down")
        assert ui.app.cursor == (2, 6)
        await ui.sees("Job for signage.service failed")
        await ui.press("down")
        assert ui.app.cursor == (3, 5)
        await ui.press("left", "up", "up")
        assert ui.app.cursor == (1, 4), "the selected task stays selected on other targets"
        await ui.press("f", "down")
        assert ui.app.cursor == (2, 6)


async def test_scrolling_up_stops_the_cursor_from_following(console: Opener) -> None:
    scene = SCENES["running"]()
    async with console(scene.lines, keys=("enter", "home")) as ui:
        before = len(scene.lines)
        scene.end("web-002", 4, "changed")
        scene.begin("web-002", 5)
        await ui.push(scene.lines[before:])
        assert ui.app.cursor == (1, 4)
        await ui.press("f")
        await ui.sees("web-002 · 06 check tls")


async def test_unreachable_target_shows_its_reason_on_every_screen(console: Opener) -> None:
    async with console(scene_lines("failures"), live=False, size=(80, 24)) as ui:
        await ui.sees("! no route to host (2 tries)")
        await ui.press("n", "n")
        await ui.sees("Did not run, db-01 could not be reached: no route to host (2 tries)")
        await ui.press("6")
        await ui.sees("Offline          no route to host (2 tries)")


async def test_next_failure_wraps_around(console: Opener) -> None:
    async with console(scene_lines("failures"), live=False) as ui:
        seen: list[tuple[int, int]] = []
        for _ in range(5):
            await ui.press("n")
            seen.append(ui.app.cursor)
        assert seen == [(3, 6), (4, 0), (5, 4), (2, 6), (3, 6)]
        await ui.press("N", "N")
        assert ui.app.cursor == (5, 4)
        await ui.sees("refused", "the plugin does not support")


async def test_the_output_of_the_cell_under_the_cursor_is_shown(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        await ui.sees("copied img/hall-a/0003.png")
        await ui.press("down")
        await ui.press("home", "down", "down", "left")
        await ui.press("right", "right", "right", "right", "right", "right", "right")
        await ui.press("left")
        await ui.sees("Job for signage.service failed", "failed after 2.9 s")


async def test_a_target_itself_can_be_chosen_left_of_its_first_task(console: Opener) -> None:
    async with console(scene_lines("failures"), live=False) as ui:
        await ui.press("end", *["left"] * 9)
        assert ui.app.cursor == (5, -1)
        await ui.sees("signage_sync: plugins do not")


@pytest.mark.parametrize(
    ("size", "shown", "hidden"),
    [
        ((80, 24), ["Machines × tasks", "web-002 · 05", " Run "], ["Tasks of"]),
        ((120, 36), ["Machines × tasks", "Tasks of web-002", "─ Output"], ["pid", "proto", "caps"]),
        ((200, 50), ["Machines × tasks", "Tasks of web-002", "─ Output"], ["pid", "proto", "caps"]),
        ((59, 24), ["27/48", "widen the terminal"], ["Machines"]),
        ((160, 12), ["27/48", "make the terminal taller"], ["Machines", "widen"]),
    ],
)
async def test_the_layout_fits_the_terminal(
    console: Opener, size: tuple[int, int], shown: list[str], hidden: list[str]
) -> None:
    async with console(scene_lines("running"), size=size) as ui:
        await ui.sees(*shown)
        for text in hidden:
            assert text not in ui.text


async def test_resize_updates_the_layout(console: Opener) -> None:
    async with console(scene_lines("running"), size=(80, 24)) as ui:
        await ui.pilot.resize_terminal(120, 36)
        await ui.sees("Tasks of web-002", "Plugins")
        await ui.pilot.resize_terminal(80, 24)
        await ui.until(lambda: "Tasks of" not in ui.text)


async def test_focus_returns_after_the_terminal_was_too_small(console: Opener) -> None:
    async with console(scene_lines("running"), size=(80, 24)) as ui:
        await ui.pilot.resize_terminal(40, 10)
        await ui.sees("widen the terminal")
        await ui.pilot.resize_terminal(80, 10)
        await ui.sees("make the terminal taller")
        await ui.pilot.resize_terminal(80, 24)
        await ui.sees("▸web-002", "↑↓←→ move")
        await ui.press("down")
        await ui.sees("▸web-003")


async def test_enter_goes_to_the_output_and_tab_walks_through_the_panes(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        assert isinstance(ui.app.focused, Matrix)
        await ui.press("enter")
        assert isinstance(ui.app.focused, OutputPane)
        await ui.press("escape")
        assert isinstance(ui.app.focused, Matrix)


async def test_past_run_is_displayed(console: Opener) -> None:
    async with console(scene_lines("failures"), live=False) as ui:
        await ui.sees("FINISHED WITH FAILURES", "2 failed, 1 refused, 1 offline, 2 changed")


async def test_a_record_cut_off_in_mid_line_opens(console: Opener) -> None:
    lines = scene_lines("running")
    async with console([*lines[:-1], lines[-1][:40]], live=False) as ui:
        await ui.sees("INCOMPLETE", "web-002")
        assert ui.app.store.unknown == 1


async def test_exited_engine_is_reported(
    console: Opener,
) -> None:
    async with console(scene_lines("running")) as ui:
        ui.feed.end()
        await ui.sees("engine exited, last event 12:03:40", "INCOMPLETE")
        await ui.press("q")
        await ui.until(lambda: not ui.app.is_running)
        assert ui.app.return_value == 70


async def test_linux_console_keeps_letters_and_uses_ascii_symbols(
    console: Opener, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TERM", "linux")
    monkeypatch.setattr("preflight_tui.console.__main__.encoding", lambda: "UTF-8")
    ascii, letters = ascii_mode(requested=False)
    scene = Scene()
    scene.start(["Straße", "b"], [("Größe prüfen", "shell")])
    scene.contact("Straße")
    scene.begin("Straße", 0)
    scene.end("Straße", 0, "ok")
    async with console(scene.lines, options=Options(ascii, letters), keys=("question_mark",)) as ui:
        await ui.press("escape")
        await ui.sees("Straße", "01 Größe prüfen")
        assert set(ui.text) - set(string.printable) == set("ßöü")


@pytest.mark.parametrize("size", [(60, 16), (80, 24), (120, 36)])
async def test_long_playbook_name_hides_neither_state_nor_time(
    console: Opener, size: tuple[int, int]
) -> None:
    scene = Scene(playbook="展示室を整える、夜間の保守作業のために書かれたもの" * 2)
    scene.start(["web-001"], [("render", "file")])
    scene.finish("failed", 1, failed=1)
    async with console(scene.lines, size=size, live=False) as ui:
        first = ui.text.splitlines()[0]
        assert "APPLY    FINISHED WITH FAILURES" in first
        assert first.endswith("00:00")
        assert "展示" in first


@pytest.mark.parametrize("scene", ["failures", "fleet"])
async def test_cursor_is_visible_on_a_failed_task(console: Opener, scene: str) -> None:
    """Failed cells are always reversed, so the cursor must differ even without colour."""
    async with console(scene_lines(scene), keys=("n",)) as ui:
        matrix = ui.app.screen.query_one(Matrix)

        def failed_cell_styles() -> list[tuple[str, bool | None, bool | None]]:
            row = matrix.order.index(matrix.cursor[0]) + matrix.header_rows
            return [
                (text, style.reverse, style.underline)
                for text, style, _ in matrix.render_line(row)
                if style is not None and "✗" in text and style.reverse
            ]

        with_cursor = failed_cell_styles()
        await ui.press("left")
        assert len(with_cursor) == len(failed_cell_styles()) == 1
        assert with_cursor != failed_cell_styles()


@pytest.mark.parametrize(("scene", "keys"), [("wire", ()), ("plugins", ("3",)), ("wire", ("5",))])
async def test_zoomed_pane_fills_the_screen(
    console: Opener, scene: str, keys: tuple[str, ...]
) -> None:
    async with console(scene_lines(scene), size=(200, 50), keys=keys) as ui:
        for pane in ui.app.screen.focus_chain:
            pane.focus()
            await ui.press("z")
            assert pane.outer_size == ui.app.size, pane
            await ui.press("z")
        assert ui.app.screen.maximized is None


async def test_an_action_folds_into_one_cell_and_unfolds(console: Opener) -> None:
    scene = tree("a", "b")
    scene.run("a", 0, "ok")
    scene.begin("a", 1)
    async with console(scene.lines) as ui:
        await ui.sees("01 02 03 04 05", "▾ Kiosk of a", "▾ Player", "a · 02 folder a")
        await ui.sees("action     Kiosk of a  kiosk")
        await ui.press("minus")
        await ui.sees("01 02 05", "▸ Kiosk of a")
        assert "Player" not in ui.text
        await ui.press("right")
        await ui.sees("a · 05 last a")
        await ui.press("left", "plus")
        await ui.sees("01 02 03 04 05", "▾ Player")
        await ui.press("left", "left", "minus")  # on the target itself: all of them
        await ui.sees("01 02 05", "▸ Kiosk of a")
        await ui.press("plus")
        await ui.sees("01 02 03 04 05", "▾ Player")


async def test_all_of_an_action_can_be_cancelled(console: Opener) -> None:
    scene = tree("a")
    scene.begin("a", 1)
    async with console(scene.lines) as ui:
        await ui.press("c")
        await ui.sees("Cancel all of Kiosk of a on this machine")
        await ui.press("a")
        await ui.until(lambda: ui.feed.cancels)
        assert ui.feed.cancels == [("a/kiosk", False)]


async def test_next_failure_without_failures_shows_a_message(console: Opener) -> None:
    async with console(scene_lines("green"), live=False, keys=("n",)) as ui:
        await ui.sees("No listed machine has a failure.")


@pytest.mark.parametrize("letters", [True, False])
async def test_ascii_mode_covers_textuals_own_widgets(console: Opener, letters: bool) -> None:
    options = Options(ascii=True, letters=letters)
    async with console(scene_lines("running"), options=options, keys=("s",)) as ui:
        await ui.sees("| Machines: worst first")
        await ui.press("colon")
        await ui.sees("A command, machine")
        assert ui.text.isascii()
        assert "??" not in ui.text


async def test_a_builtin_action_is_one_task_with_steps_on_request(console: Opener) -> None:
    scene = tree("a", "b", uses="preflight/linux-app")
    for column, status in enumerate(["ok", "changed", "changed", "skipped", "changed"]):
        scene.end("a", column, status, message="ran sh -c 'code'")
    scene.end("b", 0, "ok")
    scene.end("b", 1, "ok")
    scene.end("b", 2, "failed", error="disk full")
    scene.close("a", "ok")
    scene.close("b", "failed")
    scene.finish("failed", 1)
    async with console(scene.lines, live=False, size=(140, 36)) as ui:
        await ui.sees("01 02 03  status", "2 changed", "✗ 02 Kiosk of b", "disk full", "03 last")
        assert ui.app.store.outline.counts().total() == 6
        await ui.press("left", "right", "up")
        await ui.sees("+ shows its steps", "copy a: ran a built-in script")
        assert "start a" not in ui.text
        assert "sh -c" not in ui.text
        await ui.press("plus")
        await ui.sees("start a", "2 changed", "03 last")
        await ui.press("minus", "down", "r")
        await ui.sees("Retry unfinished on b: 2 tasks")
        await ui.press("r")
        await ui.until(lambda: ui.app.next_command)
        steps = ["--only=b/kiosk/player/copy", "--only=b/kiosk/player/start"]
        assert ui.app.next_command[2:] == steps
