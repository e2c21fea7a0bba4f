"""The expensive tests of ``../test_output.py``."""

from __future__ import annotations

import unicodedata

import pytest

from preflight.events import Line, LinePart, TaskOutput, encode
from preflight_tui.demo.scene import Scene
from preflight_tui.views.logs.search import Filter
from tests.tui.harness import Opener, scene_lines
from tests.tui.test_output import body, long_scene, output_pane

VIEW_KEYS = [(), ("2",), ("3",), ("4",), ("5",), ("6",), ("d",), ("c",), ("2", "slash")]


async def test_a_filter_shows_only_the_lines_that_match_and_follows_new_ones(
    console: Opener,
) -> None:
    scene = long_scene(1000)
    async with console(scene.lines, keys=("2",)) as ui:
        await ui.press("ampersand", *"77 !770", "enter")
        await ui.sees("&77 !770 18 of 1 001 lines", "line 77 ", "line 779", "FOLLOW")
        assert "line 770" not in ui.text
        assert "line 999" not in ui.text
        before = len(scene.lines)
        scene.output("web", 0, "new line 77", "another")
        await ui.push(scene.lines[before:])
        await ui.sees("&77 !770 19 of 1 003 lines", "new line 77")
        assert "another" not in ui.text
        await ui.press("slash", *"778", "enter")
        await ui.sees("/778 1 of 1")
        await ui.press("escape")
        await ui.sees("&77 !770 19 of 1 003 lines")
        await ui.press("escape", "f")
        await ui.sees("1 003 lines", "another", "FOLLOW")
        assert "&" not in ui.text.replace("& filter", "")  # the key bar offers it


async def test_console_stays_responsive_with_a_million_lines(console: Opener) -> None:
    scene = Scene()
    scene.start(["web"], [("print", "shell")])
    scene.contact("web")
    scene.begin("web", 0, "apply")
    task = scene.tasks[0].key
    batch = [Line("out", "the quick brown fox jumps over the lazy dog") for _ in range(500)]
    line = encode(TaskOutput(target="web", task=task, lines=batch)).rstrip(b"\n")
    async with console(scene.lines, keys=("2",), time_sliced=True) as ui:
        ui.feed.push([line] * 2000)
        await ui.sees("FOLLOW")
        await ui.press("1")
        await ui.sees("Machines × tasks")
        await ui.until(lambda: len(ui.app.store.log(("web", task))) == 1_000_001)
        await ui.sees("1 000 001 lines")


async def test_the_end_is_followed_until_the_operator_goes_up(console: Opener) -> None:
    scene = long_scene(1000)
    async with console(scene.lines, keys=("2", "tab")) as ui:
        await ui.sees("line 999", "1 001 lines", "FOLLOW")
        await ui.press("up", "up")
        await ui.sees("paused, f follows")
        top = ui.text.splitlines()[4]
        before = len(scene.lines)
        scene.output("web", 0, *(f"new {number}" for number in range(50)))
        await ui.push(scene.lines[before:])
        await ui.sees("1 051 lines", "52 below")
        assert ui.text.splitlines()[4] == top
        await ui.press("f")
        await ui.sees("new 49", "FOLLOW")


@pytest.mark.parametrize("keys", [("2", "tab"), ("8",)])
async def test_rewritten_line_is_repainted_and_filtered_again(console: Opener, keys) -> None:
    scene = long_scene(0)

    def write(text: str, part: LinePart) -> list[bytes]:
        scene.emit(
            TaskOutput(target="web", task=scene.tasks[0].key, lines=[Line("out", text, part)])
        )
        return scene.lines[-1:]

    write("lamp... ", LinePart(1))
    write("reel 1%", LinePart(2))
    async with console(scene.lines, keys=keys) as ui:
        await ui.sees("lamp...", "reel 1%")
        await ui.push(write("reel 2%", LinePart(2, redraws=True)))
        await ui.until(lambda: "reel 2%" in output_pane(ui).text and "reel 1%" not in ui.text)
        await ui.press("ampersand", *"worn", "enter")
        await ui.sees("&worn 0 of")
        await ui.push(write("WORN", LinePart(1)))
        await ui.sees("&worn 1 of", "lamp... WORN")


async def test_dry_run_output_reports_pending_changes(console: Opener) -> None:
    scene = Scene()
    scene.start(["web"], [("print", "shell")], mode="check")
    scene.contact("web")
    scene.run("web", 0, "changed")
    async with console(scene.lines, keys=("2",)) as ui:
        await ui.sees("would change after")


async def test_pages_and_edges_reach_every_line(console: Opener) -> None:
    async with console(long_scene(1000).lines, keys=("2", "tab")) as ui:
        await ui.press("g")
        await ui.sees("apply  print", "line 0 ")
        await ui.press("pagedown")
        await ui.sees("line 40")
        await ui.press("G")
        await ui.sees("line 999", "FOLLOW")


async def test_search_works_if_a_tick_precedes_mounting(
    console: Opener,
) -> None:
    async with console(long_scene(3).lines) as ui:
        ui.app.action_go("output")
        ui.app.tick()
        await ui.press("slash", *"line 7", "enter")
        await ui.sees("/line 7 ", "paused")


async def test_find_counts_the_matches_and_goes_from_one_to_the_next(console: Opener) -> None:
    async with console(long_scene(1000).lines, keys=("2",)) as ui:
        await ui.press("slash", *"line 77", "enter")
        await ui.sees("/line 77 11 of 11", "line 779")
        await ui.press("N")
        await ui.sees("/line 77 10 of 11")
        await ui.press("n")
        await ui.sees("/line 77 11 of 11")
        await ui.press("n")
        await ui.sees("/line 77 1 of 11", "line 77 ")
        await ui.press("escape")
        await ui.until(lambda: output_pane(ui).find is None)


@pytest.mark.parametrize("wrapped", [True, False])
@pytest.mark.parametrize(
    "needle",
    ["first 200", "last 200", "far away", "beyond"],
    ids=["start", "end", "one long line", "further than is shown"],
)
async def test_current_match_stays_visible_in_long_lines(
    console: Opener, needle: str, *, wrapped: bool
) -> None:
    scene = long_scene(0)
    lines = [f"first {number} {'word ' * 40}last {number}" for number in range(400)]
    scene.output("web", 0, *lines, "word " * 700 + "far away", *lines)
    scene.output("web", 0, "語 " * 3000 + "beyond" + " word" * 3000, *lines)
    async with console(scene.lines, keys=("2", "tab")) as ui:
        if not wrapped:
            await ui.press("w")
        await ui.press("slash", *needle, "enter")
        await ui.sees(f"/{needle} ", "paused")
        assert needle in body(ui)
        await ui.press("m", "G", "apostrophe")
        assert needle in body(ui)
        await ui.press("w")
        assert needle in body(ui)
        await ui.pilot.resize_terminal(90, 30)
        await ui.until(lambda: needle in body(ui))


async def test_match_near_the_end_stays_visible_as_output_arrives(
    console: Opener,
) -> None:
    scene = long_scene(100)
    async with console(scene.lines, keys=("2",)) as ui:
        await ui.press("slash", *"line 98", "enter")
        await ui.sees("/line 98 1 of 1", "paused")
        await ui.press("m", "f")
        for keys in (["N"], ["f", "apostrophe"]):
            await ui.press(*keys)
            before = len(scene.lines)
            scene.output("web", 0, *[f"more {number}" for number in range(200)])
            await ui.push(scene.lines[before:])
            assert "line 98" in body(ui)
        await ui.press("G")
        await ui.sees("FOLLOW", "more 199")


async def test_search_without_matches_says_so(console: Opener) -> None:
    async with console(long_scene(100).lines, keys=("2",)) as ui:
        await ui.press("slash", *"absent", "enter")
        await ui.sees('"absent" was not found in this run.')


async def test_filter_without_matches_shows_a_hint(
    console: Opener,
) -> None:
    async with console(long_scene(200).lines, keys=("2", "ampersand", *"err", "enter")) as ui:
        await ui.sees('0 of 201 lines match "err". esc clears the filter.')
        await ui.press("escape")
        await ui.sees("line 199", "FOLLOW")


async def test_clearing_a_filter_keeps_the_reading_position(console: Opener) -> None:
    keys = ("2", "tab", "ampersand", *"4", "enter", "g")
    async with console(long_scene(1000).lines, keys=keys) as ui:
        await ui.sees("&4 271 of 1 001 lines ·", "line 34 ")
        await ui.press("down", "escape")
        await ui.sees("1 001 lines", "line 14 ", "line 15 ")


async def test_jumping_between_marks_wraps_around(console: Opener) -> None:
    async with console(long_scene(1000).lines, keys=("2", "tab", "g", "m")) as ui:
        await ui.sees("1 marked")
        assert "apply ▸print" in ui.text
        await ui.press("G", "m")
        await ui.sees("2 marked", "▸line 999")
        await ui.press("apostrophe")
        await ui.sees("▸print", "paused")
        await ui.press("apostrophe")
        await ui.sees("▸line 999")
        await ui.press("ampersand", *"line 1", "enter")
        await ui.sees("&line 1 ")
        await ui.press("apostrophe")
        await ui.sees("line 1 ", "paused")
        await ui.press("escape", "1", "2")
        await ui.sees("2 marked")
        await ui.press("G", "m")
        await ui.sees("1 marked")


async def test_jump_to_mark_waits_for_the_filter(
    console: Opener, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with console(long_scene(1000).lines, keys=("2", "tab", "g", "m")) as ui:
        with monkeypatch.context() as patch:
            patch.setattr(Filter, "step", lambda *_: None)
            await ui.press("ampersand", *"line 1", "enter", "apostrophe")
            await ui.sees("filtering the output")
        await ui.sees("line 1 ", "paused")


async def test_copied_lines_are_those_that_the_filter_keeps(
    console: Opener, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("TMUX", raising=False)
    keys = ("2", "ampersand", *"77", "enter")
    async with console(long_scene(1000).lines, keys=keys) as ui:
        await ui.sees("&77 19 of 1 001 lines ·")
        for key in ("y", "Y"):
            await ui.press(key)
            await ui.sees("Sent 19 lines")
            text = ui.app.clipboard
            assert ["77" in line for line in text.splitlines()] == [True] * 19
            ui.app.copy_to_clipboard("")


async def test_wrapping_can_be_toggled(console: Opener) -> None:
    async with console(scene_lines("hostile"), size=(80, 24), keys=("2", "tab", "G")) as ui:
        await ui.sees("… +55")
        await ui.press("w")
        await ui.until(lambda: "… +55" not in ui.text)
        unscrolled = body(ui)
        await ui.press("right")
        await ui.until(lambda: body(ui) != unscrolled)
        await ui.press("w")
        await ui.sees("… +55")


async def test_timestamp_modes_cycle(console: Opener) -> None:
    async with console(scene_lines("running"), keys=("2",)) as ui:
        await ui.sees("12:03:33.484 out")
        await ui.press("t")
        await ui.sees("3.5 s out")
        await ui.press("t")
        await ui.until(lambda: "│ out    412 files" in ui.text)
        await ui.press("t")
        await ui.sees("12:03:33.484 out")


async def test_line_cache_is_bounded(console: Opener) -> None:
    async with console(long_scene(20_000).lines, keys=("2", "tab", "g")) as ui:
        view = output_pane(ui)
        for _ in range(40):
            await ui.press("pagedown")
        await ui.sees("line 1")
        strips = view._painted.lines  # pyright: ignore[reportPrivateUsage]
        assert len(strips) <= 512


@pytest.mark.parametrize("key", ["y", "Y"])
async def test_copy_reports_its_destination(
    console: Opener, key: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("TMUX", raising=False)
    async with console(scene_lines("running"), keys=("2", key)) as ui:
        await ui.sees("Sent 6 lines to the terminal, which may ignore it (OSC 52)")
        assert "copied img/hall-a/0003.png" in ui.app.clipboard


@pytest.mark.parametrize("key", ["y", "Y"])
async def test_copying_nothing_shows_a_message(console: Opener, key: str) -> None:
    async with console(scene_lines("running"), keys=("2", "ampersand", *"none", "enter")) as ui:
        await ui.sees("0 of 6 lines match")
        await ui.press(key)
        await ui.sees("Nothing to copy.")


@pytest.mark.parametrize("keys", VIEW_KEYS)
@pytest.mark.parametrize("size", [(80, 24), (120, 36)])
async def test_no_control_character_reaches_the_screen(
    console: Opener, keys: tuple[str, ...], size: tuple[int, int]
) -> None:
    async with console(scene_lines("hostile"), size=size, keys=keys) as ui:
        bad = {char for char in ui.text if unicodedata.category(char) in ("Cc", "Cf")} - {"\n"}
        assert bad == set()


async def test_line_filter_removes_control_characters(console: Opener) -> None:
    from rich.segment import Segment
    from textual.color import Color

    async with console(scene_lines("running")) as ui:
        filters = ui.app.get_line_filters()
        segments = [Segment("a\x1b]0;x\x07b\x9b2Jc\u202e"), Segment("plain")]
        for each in filters:
            segments = each.apply(segments, Color.parse("black"))
        assert [segment.text for segment in segments] == ["a]0;xb2Jc", "plain"]
