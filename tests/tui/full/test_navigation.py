"""The expensive tests of ``../test_navigation.py``."""

from __future__ import annotations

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
