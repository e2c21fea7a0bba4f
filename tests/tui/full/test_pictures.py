"""The expensive tests of ``../test_pictures.py``."""

import pytest

from tests.tui.test_pictures import CELL, KITTY, SIXEL, support_after, wall_with_graphics
from tests.tui.test_pictures import project as project
from tests.tui.test_wall import add_screenshot, wall


@pytest.mark.parametrize(
    ("choice", "replies", "protocol"),
    [
        ("", [], ""),
        ("", [SIXEL, CELL], "sixel"),
        ("", [SIXEL], ""),
        ("", [SIXEL, "\x1b[6;0;0t", "\x1b[6;900;900t"], ""),
        ("", [SIXEL, CELL, "\x1b[?1;0;4S"], ""),
        ("", [SIXEL, CELL, "\x1b[?1;3;0S"], "sixel"),
        ("", ["\x1b[?4;6c", CELL], ""),
        ("", [KITTY], "kitty"),
        ("", ["\x1b_Gi=1;EINVAL\x1b\\"], ""),
        ("blocks", [SIXEL, CELL, KITTY], ""),
        ("sixel", [KITTY], "sixel"),
    ],
)
def test_graphics_need_a_reply_or_a_choice(choice, replies, protocol):
    assert support_after(*replies, choice=choice).protocol == protocol


async def test_a_graphic_covers_no_dialog_or_toast(project, monkeypatch):
    async with wall_with_graphics(project, monkeypatch) as (ui, commands):
        await ui.press("question_mark")
        await ui.sees("PREFLIGHT_PICTURES")
        await ui.until(lambda: commands[-1] == "d")
        await ui.press("escape")
        await ui.until(lambda: commands[-1] == "T")
        ui.app.notify("word " * 12, timeout=600)
        await ui.until(lambda: commands[-1] == "d")


async def test_an_unknown_choice_is_reported(project, monkeypatch):
    monkeypatch.setenv("PREFLIGHT_PICTURES", "best")
    add_screenshot(project, "lobby")
    async with wall() as ui:
        await ui.sees("PREFLIGHT_PICTURES=best is ignored", "▀")
