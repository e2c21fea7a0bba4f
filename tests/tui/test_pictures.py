"""Which graphics the console chooses, when it sends them, and where full size opens."""

import re
from contextlib import asynccontextmanager

import pytest
from PIL import Image, ImageDraw
from textual.geometry import Region, Size

from preflight_tui.console.pictures import characters
from preflight_tui.console.pictures.content import find_content
from preflight_tui.console.pictures.protocols import encode
from preflight_tui.console.pictures.support import Support
from preflight_tui.console.textual_adapter import AppAdapter, TerminalReply
from tests.tui import test_wall
from tests.tui.test_wall import add_screenshot, wall

project = test_wall.project
SIXEL, CELL, KITTY = "\x1b[?63;4c", "\x1b[6;19;9t", "\x1b_Gi=1;OK\x1b\\"


def support_after(*replies, choice=""):
    support = Support(choice)
    for reply in replies:
        support = support.with_reply(reply)
    return support


@pytest.mark.parametrize("environ", [{"TMUX": "1"}, {"STY": "1"}, {"TERM": "tmux-256color"}])
def test_a_multiplexer_is_asked_only_after_a_choice(environ):
    assert not Support().questions(environ)
    assert Support("sixel").questions(environ)


def test_sixel_keeps_to_the_size_and_colours_that_the_terminal_names():
    support = support_after(SIXEL, CELL, "\x1b[?1;0;16S", "\x1b[?2;0;100;60S")
    image = Image.radial_gradient("L").convert("RGB")
    pieces = "".join(encode(image, Size(20, 4), support, 2).pieces.values())
    assert re.findall(r'"1;1;(\d+;\d+)', pieces) == ["99;57", "81;57", "99;19", "81;19"]
    assert max(map(int, re.findall(r"#(\d+)", pieces))) < 16


@asynccontextmanager
async def wall_with_graphics(project, monkeypatch):
    """Open the wall in a terminal that answers late. Also yield its commands: T draws, d erases."""
    commands = []

    def write(_app, text):
        commands.extend(re.findall("_Ga=(.)", text))

    monkeypatch.setattr(AppAdapter, "write_to_terminal", write)
    add_screenshot(project, "lobby")
    async with wall() as ui:
        await ui.sees("▀")
        assert commands == []
        ui.app.post_message(TerminalReply(KITTY))
        await ui.until(lambda: commands)
        yield ui, commands


async def test_a_graphic_is_sent_again_only_if_it_was_painted_over(project, monkeypatch):
    async with wall_with_graphics(project, monkeypatch) as (ui, commands):
        tile = ui.app.screen.query("Tile").first()
        tile.refresh()  # this flushes what the first layout left to repaint
        await ui.pilot.pause()
        commands.clear()
        tile.frame("lobby", "another age")
        ui.app.screen_stack[-2].refresh()  # home, behind the wall
        await ui.after(1)
        await ui.pilot.pause()
        assert commands == []
        tile.refresh()
        await ui.until(lambda: commands == ["T"])


@pytest.mark.parametrize(("paper", "ink"), [("white", "black"), ("#202124", "#9aa0a6")])
@pytest.mark.parametrize("corner", [(8, 8), (340, 200), (900, 650)])
def test_full_size_opens_on_the_first_word(corner, paper, ink):
    page = Image.new("RGB", (1280, 720), paper)
    draw = ImageDraw.Draw(page)
    draw.rectangle((100, 100, 1200, 600), outline=ink)
    draw.circle((corner[0] + 20, corner[1] - 36), 20, ink)  # an icon
    draw.text((1200, 4), "12:00", ink)
    draw.text(corner, "This page cannot be reached\nTry again later", ink, font_size=24)
    x, y = find_content(page, Size(156, 76))
    word = Region.from_corners(*draw.textbbox(corner, "This", font_size=24)).shrink((2, 2, 2, 2))
    assert word in Region(x - 78, y - 38, 156, 76)


@pytest.mark.parametrize(("paper", "ink"), [("white", "black"), ("black", "grey")])
def test_each_dot_is_one_pixel(paper, ink):
    image = Image.new("RGB", (8, 4), paper)
    ImageDraw.Draw(image).line((0, 0, 3, 3), ink)
    image.paste(ink, (6, 0, 8, 4))
    assert characters.dots(image, Size(4, 1))[0].text == "⠑⢄ ⣿"
