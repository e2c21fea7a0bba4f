"""The expensive tests of ``../test_reading_place.py``."""

from __future__ import annotations

import random
import re

import pytest

from preflight.events import Line, TaskOutput
from preflight_tui.console.interface import Options
from preflight_tui.demo.scene import Scene
from preflight_tui.views.logs.search import Filter, Search
from screenshots.home_scenes import FixedHome
from tests.tui.harness import Console, Opener, open_app, scene_lines
from tests.tui.test_output import body, long_scene, output_pane
from tests.tui.test_reading_place import SMALL, set_filter, settle


def selected_text(ui: Console) -> str:
    pane = output_pane(ui)
    return pane.text if pane.selected is not None else ""


def key_bar(ui: Console) -> str:
    return ui.text.splitlines()[-1]


def three_machines() -> Scene:
    """Three machines that take turns to print, with two matches each."""
    scene, names = Scene(), ["a", "b", "c"]
    scene.start(names, [("Build", "shell")])
    for name in names:
        scene.begin(name, 0)
    for number in (1, 2):
        for name in names:
            scene.output(name, 0, *["fine"] * 40, f"oops {name}{number}", *["fine"] * 40)
    return scene


@pytest.mark.parametrize("seed", [1, 2, 3, 4])
async def test_a_selected_line_stays_in_view_whatever_changes(console: Opener, seed: int) -> None:
    choose = random.Random(seed)
    scene = long_scene(0)
    lines = [f"row {number} {'odd' if number % 2 else 'even'}" for number in range(600)]
    lines = [line + " pad" * choose.choice([0, 0, 0, 30]) for line in lines]
    for start in range(0, len(lines), 50):
        scene.output("web", 0, *lines[start : start + 50])
    number = choose.randrange(100, len(lines))
    wanted, filter_text = f"row {number} ", ""

    async with console(scene.lines, keys=("/", *wanted, "enter")) as ui:
        await ui.sees("1 of 1")
        history: list[object] = []
        for _ in range(25):
            step = choose.choice(["tab", "prompt", "filter", "resize"])
            if step == "tab":
                step = [choose.choice("1268"), choose.choice("12")]
                await ui.press(*step)
            elif step == "prompt":
                step = [choose.choice("&/F"), choose.choice("7z"), "escape"]
                await ui.press(*step)
            elif step == "filter":
                step = filter_text = choose.choice(
                    ["", "odd", "even", str(number % 10), "!pad", "z"]
                )
                await set_filter(ui, filter_text)
            else:
                step = choose.randrange(70, 170), choose.randrange(18, 50)
                await ui.pilot.resize_terminal(*step)
            history.append(step)
            await settle(ui)
            is_excluding = filter_text.startswith("!")
            is_shown = (filter_text.removeprefix("!") in lines[number]) != is_excluding
            assert (f"out    {wanted}" in ui.text) == is_shown, (history, ui.text)
            assert not output_pane(ui).viewport.follow, history


async def test_run_and_output_share_the_search_filter_and_selection(console: Opener) -> None:
    async with console(long_scene(1000).lines, size=SMALL) as ui:
        await set_filter(ui, "5")
        await ui.press("/", *"e 25", "enter")
        await ui.sees("/e 25 11 of 11")
        await ui.press("2")
        await ui.sees("/e 25 11 of 11", "&5 271 of", "line 259", "line 258")
        await ui.press("N", "up", "1")
        await ui.sees("/e 25 10 of 11", "Machines × tasks")
        assert selected_text(ui) == "line 257"


async def test_another_tab_does_not_let_the_run_move_a_paused_log(console: Opener) -> None:
    scene = Scene()
    scene.start(["web"], [("first", "shell"), ("second", "shell")])
    scene.begin("web", 0)
    scene.output("web", 0, *(f"line {number}" for number in range(200)))
    async with console(scene.lines, keys=("2", "pageup")) as ui:
        top = body(ui).splitlines()[0]
        await ui.press("6")
        known = len(scene.lines)
        scene.end("web", 0, "changed")
        scene.begin("web", 1)
        await ui.push(scene.lines[known:])
        await ui.press("2")
        await ui.sees(top)


async def test_lifting_a_filter_shows_the_line_that_was_last_selected(console: Opener) -> None:
    async with console(long_scene(1000).lines, keys=("2",)) as ui:
        await set_filter(ui, "50$")
        await ui.press("v", "up", "up", "escape", "escape")
        await ui.sees("line 749", "line 750", "line 751", "paused")


async def test_a_filter_keeps_a_paused_log_paused_and_a_following_one_following(
    console: Opener,
) -> None:
    async with console(long_scene(1000).lines, keys=("2",)) as ui:
        await set_filter(ui, "4")
        await ui.sees("line 994", "FOLLOW")
        await ui.press("escape", "pageup", "pageup")
        before = ui.text
        for text in ("4", "nothing", "line 12", ""):
            await set_filter(ui, text)
            assert "FOLLOW" not in ui.text
        assert ui.text == before


async def test_the_place_survives_a_slow_filter(
    console: Opener, monkeypatch: pytest.MonkeyPatch
) -> None:
    step = Filter.step

    def scan_one_event(self: Filter, _has_time: object) -> None:
        step(self, iter([True, False]).__next__)

    monkeypatch.setattr(Filter, "step", scan_one_event)
    async with console(long_scene(1000).lines, keys=("2", "/", *"e 555", "enter")) as ui:
        await ui.sees("1 of 1")
        await set_filter(ui, "5")
        await ui.sees("line 554", "line 555", "line 556")
        assert selected_text(ui) == "line 555"


@pytest.mark.parametrize("prompt", ["&", "/", "F"])
async def test_dismissing_a_prompt_changes_nothing(console: Opener, prompt: str) -> None:
    async with console(three_machines().lines, keys=("2", "pageup", "v", "down")) as ui:
        before = ui.text
        await ui.press(prompt, "c", "escape")
        await ui.until(lambda: ui.text == before)


async def test_dismissing_a_filter_at_home_keeps_the_selected_machine() -> None:
    async with open_app(FixedHome("museum", Options())) as ui:
        await ui.press("1", "down", "down")
        selected = ui.app.screen.selected
        await ui.press("/", *"zz", "escape")
        assert ui.app.screen.selected == selected


async def test_the_log_viewer_keeps_its_place() -> None:
    async with open_app(FixedHome("museum", Options())) as ui:
        await ui.press("1", "l", "enter")
        await ui.sees("FOLLOW", "f pause")
        ui.app.screen._text.add([f"entry {number}" for number in range(500)])
        output_pane(ui).update_lines()
        await ui.press("pageup")
        await ui.sees("f follow ")
        before = ui.text
        await ui.press("&", "x", "escape")
        assert ui.text == before
        await ui.press("g", "/", *"y 12", "enter")
        await ui.sees("/y 12 1 of 11")
        await set_filter(ui, "2")
        await ui.press("escape", "escape")
        await ui.sees("entry 11 ", "entry 12 ", "entry 13 ")


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ((), "a2 a1 b1 b2 c1 c2 a1"),
        (("g",), "a1 a2 b1"),
        (("g", "pagedown", "pagedown"), "a2 a1 b1"),
    ],
    ids=["following", "at the top", "between the matches"],
)
async def test_n_shows_each_match_of_a_log_before_it_leaves(
    console: Opener, keys: tuple[str, ...], expected: str
) -> None:
    async with console(three_machines().lines, keys=("2", *keys, "/", *"oops")) as ui:
        for key, match in zip(["enter", *"nnnnnn"], expected.split(), strict=False):
            await ui.press(key)
            await settle(ui)
            assert selected_text(ui) == f"oops {match}"


async def test_the_previous_match_leads_back_and_n_starts_from_the_view(console: Opener) -> None:
    async with console(three_machines().lines, keys=("2", "g", "/", *"oops", "enter")) as ui:
        for keys, match in (("nN", "a1"), ("nn", "b1"), ("N", "a2"), ("gn", "a1")):
            await ui.press(*keys)
            await settle(ui)
            assert selected_text(ui) == f"oops {match}"


async def test_a_step_waits_for_the_scan(console: Opener, monkeypatch: pytest.MonkeyPatch) -> None:
    async with console(long_scene(1000).lines, keys=("2",)) as ui:
        with monkeypatch.context() as patch:
            patch.setattr(Search, "step", lambda *_: None)
            await ui.press("/", *"e 77", "enter", "N", "N")
        await ui.sees("/e 77 9 of 11")


async def test_a_filter_highlights_its_words_and_can_choose_stderr(console: Opener) -> None:
    scene = long_scene(0)
    lines = [Line("out", "disk fine"), Line("err", "Disk full"), Line("err", "giving up")]
    scene.emit(TaskOutput(target="web", task="t01", lines=lines))
    async with console(scene.lines, keys=("2",)) as ui:
        pane = output_pane(ui)
        await set_filter(ui, "is:stderr")
        assert pane.text == "Disk full\ngiving up"
        await set_filter(ui, "!is:stderr disk")
        assert pane.text == "disk fine"
        await set_filter(ui, "f.ll is:stderr disk")
        highlighted = [part.text for part in pane.render_line(0) if part.style.underline]
        assert highlighted == ["Disk", "full"]


async def test_the_top_row_always_has_a_timestamp(console: Opener) -> None:
    scene = long_scene(0)
    scene.output("web", 0, *["word " * 40] * 100)
    async with console(scene.lines, keys=("2",)) as ui:
        for _ in range(3):
            rows = body(ui).splitlines()
            assert [bool(re.match(r"│ \d\d:\d\d:", row)) for row in rows[:2]] == [True, False]
            await ui.press("up")


async def test_the_key_bar_says_what_f_will_do(console: Opener) -> None:
    scene = long_scene(100)
    async with console(scene.lines, size=(160, 40), keys=("2",)) as ui:
        assert "& filter" in key_bar(ui)
        for key, hint in (
            ("x", "f pause"),
            ("f", "f follow"),
            ("f", "f pause"),
            ("up", "f follow"),
        ):
            await ui.press(key)
            assert hint in key_bar(ui)
        await ui.press("f")
        known = len(scene.lines)
        scene.end("web", 0, "changed")
        scene.finish()
        await ui.push(scene.lines[known:])
        await ui.sees("END")
        assert "FOLLOW" not in ui.text
        assert " f " not in key_bar(ui)


@pytest.mark.parametrize("tab", ["1", "2", "8"])
async def test_a_wide_key_bar_has_the_filter_key(console: Opener, tab: str) -> None:
    async with console(scene_lines("running"), size=(160, 45), keys=(tab,)) as ui:
        assert "& filter" in key_bar(ui)
