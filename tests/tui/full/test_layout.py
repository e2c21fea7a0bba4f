"""The expensive tests of ``../test_layout.py``."""

from __future__ import annotations

from urllib.parse import quote

from textual.geometry import Region

from preflight.events import Change, Diagnostic, PluginCommand
from preflight_tui.console.app import ConsoleApp
from preflight_tui.demo.scene import Scene
from preflight_tui.demo.scenes import SCENES
from tests.tui.harness import Opener, scene_lines


def panes(app: ConsoleApp) -> dict[str | None, Region]:
    """Return the regions of the run screen's visible panes."""
    run_screen = app.screen_stack[1]
    return {pane.id: pane.region for pane in run_screen.query("*") if pane.id and pane.region}


async def test_screen_below_a_dialog_follows_a_resize(console: Opener) -> None:
    async with console(scene_lines("running"), size=(80, 24)) as fresh:
        expected = panes(fresh.app)
    async with console(scene_lines("running"), size=(120, 36), keys=("c",)) as ui:
        await ui.pilot.resize_terminal(80, 24)
        await ui.until(lambda: panes(ui.app) == expected)
        await ui.press("escape")
        assert panes(ui.app) == expected


async def test_toast_covers_neither_key_bar_nor_match(console: Opener) -> None:
    for size in ((80, 24), (120, 36)):
        async with console(scene_lines("running"), size=size, keys=("2",)) as ui:
            await ui.press("slash", *"img", "enter", "s")
            await ui.sees("Machines: worst first", "move  esc back", "? help", "0003.png")


async def test_long_toast_is_shown_whole_below_the_tabs(console: Opener) -> None:
    words = [f"word{number}" for number in range(30)]
    async with console(scene_lines("running"), size=(80, 24)) as ui:
        header = ui.text.splitlines()[:3]
        ui.app.notify(" ".join(words))
        await ui.sees(*words)
        assert ui.text.splitlines()[:3] == header


async def test_narrow_output_pane_gives_up_its_timestamps(console: Opener) -> None:
    async with console(scene_lines("running"), size=(100, 26)) as ui:
        await ui.sees("out    copied img/hall-a/0001.png")
        assert "12:03:" not in ui.text
        await ui.press("2")
        await ui.sees("12:03:33.204 check")


async def test_prompt_shows_its_label(console: Opener) -> None:
    async with console(scene_lines("running"), keys=("slash", *"img")) as ui:
        await ui.sees("find in the run: img")
        await ui.press("enter", "ampersand", "x")
        await ui.sees("show only lines with: x")


async def test_cancel_on_an_idle_target_does_not_widen_to_the_run(console: Opener) -> None:
    async with console(scene_lines("running"), keys=("up", "c")) as ui:
        await ui.sees("No running or pending tasks on web-001", "Cancel the whole run instead")
        await ui.press("y")
        assert ui.feed.cancels == []
        await ui.pilot.click("#answers", offset=(8, 1))  # one click is enough
        await ui.sees("Cancelling")
        assert ui.feed.cancels == [("", False)]


async def test_eta_comes_from_earlier_runs(console: Opener) -> None:
    async with console(scene_lines("running")) as ui:
        assert "ETA" not in ui.text
        ui.app.typical_duration_s = 70.0
        ui.app.paint(None)
        await ui.sees("ETA ~00:59")
        ui.app.typical_duration_s = 5.0
        ui.app.paint(None)
        await ui.pilot.pause()
        assert "ETA" not in ui.text


async def test_narrow_header_prefers_eta_to_run_id(
    console: Opener,
) -> None:
    async with console(scene_lines("running"), size=(60, 24)) as ui:
        ui.app.typical_duration_s = 70.0
        ui.app.paint(None)
        await ui.sees("ETA ~00:59")


async def test_output_gets_the_unused_height(console: Opener) -> None:
    async with console(scene_lines("no-plugins"), size=(80, 24)) as ui:
        above = panes(ui.app)
        assert above["matrix"].height == 4  # with its frame
        assert "tasks" not in above  # there is only one
        assert above["output"].height == 24 - 4 - 4


async def test_successive_toasts_appear_in_the_same_position(console: Opener) -> None:
    async with console(scene_lines("running"), size=(80, 24)) as ui:
        rows: set[int] = set()
        for _ in range(6):
            await ui.press("s")
            await ui.sees("▌ Machines: ")
            lines = ui.text.splitlines()
            rows.add(next(at for at, line in enumerate(lines) if "▌ Machines: " in line))
        assert len(rows) == 1


async def test_title_abbreviates_a_long_target_name(console: Opener) -> None:
    scene = Scene()
    scene.start(["dresden-residenzschloss-grünes-gewölbe-exponat-001"], [("Fetch films", "shell")])
    scene.contact("dresden-residenzschloss-grünes-gewölbe-exponat-001")
    scene.begin("dresden-residenzschloss-grünes-gewölbe-exponat-001", 0)
    scene.end("dresden-residenzschloss-grünes-gewölbe-exponat-001", 0, "failed")
    async with console(scene.lines, size=(80, 24)) as ui:
        await ui.sees("…", "exponat-001 · 01 Fetch films · failed ─")
        await ui.pilot.resize_terminal(120, 36)
        await ui.sees("exponat-001 · 01 Fetch films ─")


async def test_similar_diagnostics_are_shown_once(console: Opener) -> None:
    scene = SCENES["running"]()
    async with console(scene.lines, size=(80, 24)) as ui:
        for name in ("web-002", "db-01", "kiosk 17"):
            message = f"the state of {name} is not kept: {quote(name)}.json: No space left"
            before = len(scene.lines)
            scene.emit(Diagnostic(level="warning", target=name, summary=message))
            await ui.push(scene.lines[before:])
        await ui.sees("warning: web-002: the state of web-002 is not kept")
        assert ui.text.count("warning:") == 1
        await ui.sees("1 warning")
        await ui.press("6")
        await ui.sees("warning: db-01, kiosk 17, web-002: for example on web-002: the state of")


async def test_toast_shows_markup_as_text(console: Opener) -> None:
    async with console([]) as ui:
        ui.app.screen.notify("[b]bold[/x]")
        await ui.sees("[b]bold[/x]")


async def test_few_targets_show_their_last_lines_above_a_wide_output(console: Opener) -> None:
    scene = Scene()
    scene.start(["a", "b"], [("Transcode the films of the spring exhibition", "shell")])
    for target in "ab":
        scene.contact(target)
        scene.begin(target, 0, "apply")
    async with console(scene.lines, size=(160, 45)) as ui:
        assert panes(ui.app)["output"].size == (160, 28)
        before = len(scene.lines)
        scene.output("b", 0, "started", "frame 1\r\x1b[32mframe 2\x1b[0m", " ")
        await ui.push(scene.lines[before:])
        await ui.sees("exhibition: frame 2 ")
        await ui.pilot.resize_terminal(80, 24)
        await ui.sees("◕   00:00  Transcode the films of the spring", "…: frame 2 ")


async def test_a_changed_file_is_named_once(console: Opener) -> None:
    scene = Scene()
    scene.start(["a"], [("Write", "file")])
    scene.begin("a", 0, "apply")
    scene.end("a", 0, "changed", message="changed /x.ini", changes=[Change(path="/x.ini")])
    async with console(scene.lines) as ui:
        assert ui.text.count("/x.ini") == 2  # in the details, and in the output


async def test_a_plugins_silent_command_is_shown_with_its_age(console: Opener) -> None:
    scene = Scene()
    scene.start(["a"], [("Transcode", "films")])
    scene.begin("a", 0, "apply")
    for ended in (False, True):
        fields = {"target": "a", "task": "t01", "plugin": "films", "age_s": 65, "ended": ended}
        scene.emit(PluginCommand(command="ffmpeg", **fields))
    async with console(scene.lines[:-1]) as ui:
        assert ui.text.count("1:05 $ ffmpeg") == 2  # in the row, and in the details
        await ui.press("2")
        assert "1:05 $ ffmpeg" in ui.text
        await ui.push(scene.lines[-1:])
        assert "ffmpeg" not in ui.text
