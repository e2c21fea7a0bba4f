"""Draw the pictures on the demo's screens, in shapes bold enough for a terminal's thumbnails."""

from __future__ import annotations

from collections.abc import Callable
from random import Random

from PIL import Image, ImageOps
from PIL.ImageDraw import ImageDraw

SIZE = (320, 192)
_BRIGHT = ("#ffd166", "#ff7b54", "#f7f3e8", "#ff9ecb")


def _portico(canvas: ImageDraw, variant: int) -> None:
    stone = "#f7f3e8"
    canvas.rectangle((0, 160, 320, 192), ("#3f7d4e", "#7d5a3f")[variant % 2])
    canvas.polygon((32, 72, 160, 12, 288, 72), stone)
    for x in range(64, 256, 56):
        canvas.rectangle((x, 72, x + 24, 148), stone)
    canvas.rectangle((40, 144, 280, 164), stone)


def _dinosaur(canvas: ImageDraw, variant: int) -> None:
    skin = ("#24533a", "#4a2c22")[variant // 2]
    canvas.rectangle((0, 168, 320, 192), "#7a8b3a")
    canvas.ellipse((90, 80, 220, 145), skin)
    canvas.polygon((115, 88, 8, 140, 115, 135), skin)
    canvas.line((200, 110, 245, 30), skin, 26)
    canvas.ellipse((230, 14, 292, 46), skin)
    for x in (112, 176):
        canvas.rectangle((x, 125, x + 26, 174), skin)


def _fish(canvas: ImageDraw, variant: int) -> None:
    canvas.ellipse((-60, 168, 380, 240), "#d9c28a")
    canvas.ellipse((96, 40, 272, 136), _BRIGHT[variant])
    canvas.polygon((120, 88, 44, 40, 44, 136), _BRIGHT[variant])
    canvas.ellipse((222, 62, 244, 84), "#10243e")


def _planet(canvas: ImageDraw, variant: int) -> None:
    chance = Random(variant)
    for _ in range(14):
        x, y = chance.randrange(320), chance.randrange(192)
        canvas.ellipse((x, y, x + 7, y + 7), "white")
    canvas.ellipse((96, 32, 224, 160), _BRIGHT[variant])
    if variant % 3:
        canvas.ellipse((250, 24, 290, 64), "#b8d8ff")
    else:
        canvas.line((44, 128, 276, 64), "#b8d8ff", 14)


def _painting(canvas: ImageDraw, variant: int) -> None:
    colours = ["#d1382c", "#1f4fa3", "#f2c230", "#2a9d8f"]
    x, y = 112 + 32 * variant, 112 - 16 * variant
    blocks = (0, 0, x, y), (x, y, 256, 192), (256, 0, 320, y)
    for number, block in enumerate(blocks):
        canvas.rectangle(block, colours[(variant + number) % len(colours)])


def _mountains(canvas: ImageDraw, variant: int) -> None:
    x = 120 + 16 * variant
    canvas.ellipse((x, 24, x + 72, 96), "#fff3c4")
    canvas.polygon((-40, 192, 72, 56, 200, 192), "#5b4a86")
    canvas.polygon((96, 192, 248, 84, 380, 192), "#33305e")


ROOMS: dict[str, tuple[Callable[[ImageDraw, int], None], tuple[str, ...], str]] = {
    "lobby": (_portico, ("#2f7fd1", "#b5476b", "#1d8a8a", "#5a4fcf"), "#6f9fc9"),
    "fossils": (_dinosaur, ("#f29e4c", "#8fd0e8", "#f2c14e", "#ef8a73"), "#fdf0c8"),
    "ocean": (_fish, ("#2bb3d9", "#1f8fd1", "#23a89a", "#3f74d9"), "#124e8c"),
    "space": (_planet, ("#2b2f86", "#1d4687", "#55288a", "#30308f"), "#5d3a9b"),
    "gallery": (_painting, ("#f7f3e8",) * 4, "#f7f3e8"),
    "cinema": (_mountains, ("#e8505b", "#4f9ddf", "#9b59b6", "#f28f3b"), "#ffd9a0"),
}
"""Each room's motif, the colour at the top of each of its screens, and that at the bottom."""


def draw_exhibits() -> dict[str, Image.Image]:
    """Return each kiosk's picture, by the kiosk's name."""
    gradient = Image.linear_gradient("L").resize(SIZE)  # pyright: ignore[reportUnknownMemberType]
    pictures: dict[str, Image.Image] = {}
    for room, (draw, tops, bottom) in ROOMS.items():
        for variant, top in enumerate(tops):
            picture = ImageOps.colorize(gradient, top, bottom)
            draw(ImageDraw(picture), variant)
            pictures[f"{room}-{variant + 1}"] = ImageOps.mirror(picture) if variant % 2 else picture
    return pictures


def draw_new_film() -> Image.Image:
    """Return the picture of the exhibit that the tour rolls out: a dinosaur before a low sun."""
    picture = Image.new("RGB", SIZE, "#d9482b")
    canvas = ImageDraw(picture)
    canvas.ellipse((60, 20, 240, 200), "#ffd166")
    _dinosaur(canvas, 2)
    return picture


def draw_black() -> Image.Image:
    """Return the picture of a kiosk whose player is down."""
    return Image.new("RGB", SIZE)
