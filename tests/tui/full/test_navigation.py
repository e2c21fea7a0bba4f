"""The expensive tests of ``../test_navigation.py``."""

from __future__ import annotations

import shutil

import pytest

from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.interface import Options
from preflight_tui.console.screens.dialogs import ChoiceDialog
from preflight_tui.views.text.parts import text_of
from screenshots.home_scenes import FixedHome
from tests.tui.harness import open_app, scene_lines
from tests.tui.test_navigation import _in_tmp_path as _in_tmp_path
from tests.tui.test_navigation import write_run


async def test_place_filter_and_marks_survive_in_both_directions():
    failed, green = write_run("failed", "failures"), write_run("green", "green")
    async with open_app(FixedHome("museum", Options())) as ui:
        await ui.press("F", *"gal", "enter", "down", "space")
        await ui.sees("│ Set the start page")  # the preview loads in the background
        before = ui.text
        ui.app.show_run(failed)
        await ui.sees("FINISHED WITH FAILURES")
        await ui.press("space", "F", *"failed", "enter", "6", "H")
        assert ui.text == before
        ui.app.show_run(failed)
        await ui.sees("Problems (4)")
        assert (len(ui.app.marked), ui.app.selection.query) == (1, "failed")
        ui.app.show_run(green)  # only to compare, so it does not give the exit code
        await ui.until(lambda: ui.app.over)
        assert (ui.app.marked, ui.app.selection.query) == (set(), "")
        await ui.press("H", "q")
    assert ui.app.return_value == 1


async def test_escape_retraces_screens_and_runs_and_ends_at_home():
    failed, green = write_run("failed", "failures"), write_run("green", "green")
    async with open_app(FixedHome("museum", Options())) as ui:
        await ui.press("2")
        ui.app.show_run(failed)
        await ui.sees("FINISHED WITH FAILURES", "esc home")
        await ui.press("6", "2", "6", "2", "0")
        await ui.sees("esc back")
        ui.app.show_run(green)
        await ui.press("6")
        way_back = []
        while not ui.app.at_home:
            way_back.append((ui.app.options.run_id, ui.app.screen.TAB))
            await ui.press("escape")
        assert way_back == [
            ("green", "summary"),
            ("green", "run"),
            ("failed", "runs"),
            ("failed", "output"),
            ("failed", "summary"),
            ("failed", "run"),
        ]
        assert ui.app.screen.TAB == "playbooks"
        await ui.press("q")
    assert ui.app.return_value == 1


async def test_help_begins_with_the_keys_of_the_screen_or_dialog(console):
    async with console(scene_lines("running"), keys=("question_mark",)) as ui:
        lines = ui.app.screen.query_one("#lines").lines
        assert text_of(lines[0]).startswith("this pane")
        assert text_of(lines[1]).startswith("enter  open")
        await ui.press("question_mark", "C", "question_mark")
        await ui.sees("C, y  Cancel the whole run")
        await ui.press("y")
        assert isinstance(ui.app.screen, ChoiceDialog)
        assert not ui.feed.cancels
        await ui.press("escape", "colon", "f1")
        await ui.sees("run the selected entry")


async def test_the_theme_is_saved_and_the_flag_overrides_it(console):
    async with console(scene_lines("green"), keys=("colon", *"theme: preflight-light")) as ui:
        await ui.press("enter")
        await ui.until(lambda: ui.app.theme == "preflight-light")
    assert ConsoleApp().theme == "preflight-light"
    assert ConsoleApp(None, Options(theme="preflight-ansi")).theme == "preflight-ansi"


async def test_two_keys_step_through_the_tabs_that_show(console):
    async def visited(ui, keys):
        tabs = []
        for key in keys:
            await ui.press(key)
            tabs.append(ui.app.screen.TAB)
        return tabs

    async with console(scene_lines("review"), size=(80, 24)) as ui:
        assert await visited(ui, ">>>><") == ["output", "summary", "review", "run", "review"]
    async with open_app(FixedHome("museum", Options())) as ui:
        assert await visited(ui, "><<") == ["playbooks", "targets", "changes"]


async def test_escape_passes_over_a_run_that_was_removed():
    failed, green = write_run("failed", "failures"), write_run("green", "green")
    async with open_app(FixedHome("museum", Options())) as ui:
        for folder in (failed, green):
            ui.app.show_run(folder)
            await ui.press()
            await ui.sees("FINISHED")
        shutil.rmtree(failed)
        await ui.press("escape")
        assert ui.app.at_home


@pytest.mark.parametrize(
    ("argv", "returns_to_the_run"),
    [(["apply", "command.yml"], True), (["retry"], False), (["apply", "--reviewed", "x"], False)],
)
async def test_a_run_that_continues_another_takes_its_place(argv, returns_to_the_run):
    failed, green = write_run("failed", "failures"), write_run("green", "green")

    async def run_child(_argv):
        return green

    async with open_app(FixedHome("museum", Options())) as ui:
        ui.app.show_run(failed)
        await ui.sees("FINISHED")
        ui.app.jobs.run_child = run_child
        ConsoleApp.start_run(ui.app, argv)
        await ui.until(lambda: ui.app.options.run_id == "green" and not ui.app.jobs.activities)
        await ui.press("escape")
        assert ui.app.at_home != returns_to_the_run
        assert ui.app.options.run_id == ("failed" if returns_to_the_run else "green")


@pytest.mark.parametrize(
    ("scene", "key", "tabs"),
    [
        ("no-plugins", "1", "1 Run   2 Output   6 Summary   < > switch"),
        ("no-plugins", "3", "2 Output   3 Plugins   6 Summary"),
        ("running", "1", "1 Run   2 Output   3 Plugins ✓3   4 Capabilities   5 Wire   6 Summary"),
        ("running", "8", "1 Run  8 All machines  3 Plugins"),
        ("plugins", "1", "Plugins ✗"),
    ],
)
async def test_tabs_are_those_with_content_and_the_current_one(console, scene, key, tabs):
    async with console(scene_lines(scene), size=(80, 24), keys=(key,)) as ui:
        line = ui.text.splitlines()[2]
        assert tabs in line
        assert ("4 Cap" in line) == (scene != "no-plugins")


async def test_tabs_and_keys_are_clickable(console):
    async with console(scene_lines("review"), size=(80, 24), user_keys={"help": "f2"}) as ui:
        await ui.sees("1 Run   2 Output   6 Summary   V Review")
        await ui.click("Review")
        await ui.sees("What would change")
        await ui.click("Summary")
        assert ui.app.screen.TAB == "summary"
        await ui.click("help")
        await ui.sees("Keyboard shortcuts")
        await ui.click_at(0, 0)
        assert ui.app.screen.TAB == "summary"


@pytest.mark.parametrize(("key", "cancelled"), [("c", "web-002/t05"), ("C", "")])
async def test_y_confirms_the_narrowest_answer(console, key, cancelled):
    async with console(scene_lines("running"), keys=(key,)) as ui:
        await ui.sees(f"{key} or y  Cancel")
        await ui.press("y")
        await ui.until(lambda: ui.feed.cancels)
        assert ui.feed.cancels == [(cancelled, False)]


async def test_the_footer_says_how_many_machines_a_check_takes():
    async with open_app(FixedHome("museum", Options())) as ui:
        await ui.sees("c check one", "v screens  m menu  ␣ mark  ? help  q quit")
        await ui.pilot.resize_terminal(100, 24)
        await ui.sees("a mark all")
        await ui.press("a")
        await ui.sees("c check 17")


async def test_the_arrows_move_on_after_a_target_is_cancelled(console):
    async with console(scene_lines("running"), keys=("c", "t", "down")) as ui:
        await ui.until(lambda: ui.feed.cancels == [("web-002", False)])
        assert ui.app.selection.selected == "web-003"
