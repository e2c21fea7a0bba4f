"""Record the demo's tour and the screenshots. Run as ``python -m screenshots.recording``.

This drives the real console and real runs, in a temporary folder. It needs the font DejaVu Sans
Mono, and for the wall kitty, Xvfb and xdotool. A test takes the same steps in tmux.
"""

from __future__ import annotations

import asyncio
import os
import re
import sys
import tempfile
from collections.abc import Sequence
from itertools import compress
from pathlib import Path
from typing import NamedTuple

from PIL import Image
from textual.strip import Strip

from preflight_tui.console.app import ConsoleApp
from preflight_tui.console.interface import Options
from screenshots.home_scenes import FixedHome
from screenshots.raster import draw_screen
from screenshots.shots import Shot, create_app
from screenshots.wall import capture_wall
from tests.tui.harness import open_app

SIZE = (132, 37)
FOLDER = Path(__file__).absolute().parent
MAX_SECONDS, MAX_BYTES = 30, 1_500_000
_TEXT_COLOURS = 96
ANSWERS_PICTURE = "answers.svg"
HOME_PICTURE, HOME_KEYS = "home.svg", "down down down"
"""It shows a fixed scene, because the demo has no offline machine, and only one account."""


class Stop(NamedTuple):
    """Keys to press, the texts that then appear, and how long the recording shows them.

    The time is spread over ``frames`` live frames. The last one is saved as ``picture``.
    """

    keys: str
    texts: tuple[str, ...]
    seconds: float = 0
    picture: str = ""
    frames: int = 1


STOPS = (
    Stop("", ("A new exhibit is rolling out", "24 healthy"), 1.5),
    Stop("", ("so the rollout stopped", "1 unhealthy", "23 healthy"), 2.5),
    Stop("escape", ("screen check failed", "was blank", "7 not started"), 2, "waves.svg"),
    Stop("H", ("the video is missing", "dinosaurs.png is missing", "1 unhealthy"), 2.2),
    Stop("2 G", ("A applies it",)),
    Stop("A", ("Apply to 24",)),
    Stop("y", ("Each row is a kiosk", "MB/s"), 1.6, "run.svg", frames=4),
    Stop("", ("Each row is a kiosk",), 1.2, frames=3),
    Stop("", ("23 of 24 finished", "1 unhealthy"), 0.6),
    Stop("g 2", ("output arrives live", "of 900"), 1.6, "output.svg", frames=4),
    Stop("3", ("One plugin cannot start", "projector")),
    Stop("g", ("no projector answers", "2 machines"), 1.5, "plugins.svg"),
    Stop("G 4", ("optional features", "used in this run"), 1.6, "capabilities.svg"),
    Stop("5", ("messages between preflight",)),
    Stop("home", ("initialize",), 0, "wire.svg"),
    Stop("1", ("c cancels its download",), 1),
    Stop("c", ("Keep running",), 1.2, "cancel.svg"),
    Stop("y", ("how the download was stopped",), 0.8),
    Stop("K", ("target process", "no survivor found"), 2, "cancelling.svg"),
    Stop("escape", ("how the download was stopped",)),
    Stop("G", ("no projector answers",), 0, "run-failures.svg"),
    Stop("H 1", ("v shows the screens", "1 unhealthy")),
    Stop("v", ("fossils-1 is still black",), 1.3),
    Stop("m r", ("Restart it on fossils-1",)),
    Stop("y", ("The video is playing",), 1.8),
    Stop("escape", ("the rollout can go on",)),
    Stop("2 g", ("V reviews", "Restart the player")),
    Stop("V", ("a selects all", "playlist.txt")),
    Stop("a", ("[x]",), 1.2, "review.svg"),
    Stop("A", ("Apply them", "on 7 machines", "First fossils-1", "2 waves of 1, 6")),
    Stop("y", ("preflight init", "FINISHED", "7 changed"), 1),
    Stop("H 1", ("preflight init", "Machines (24)")),
    Stop("v", ("preflight init", "Screens", "24 healthy"), 2),
)


async def record() -> list[tuple[Image.Image, float]]:
    """Take the tour from an empty folder, and return each frame with its duration."""
    frames: list[tuple[list[Strip], float]] = []
    async with open_app(ConsoleApp(None, Options(theme="preflight-dark")), SIZE) as ui:
        await ui.press("d")
        for stop in STOPS:
            await ui.press(*stop.keys.split())
            await ui.sees(*stop.texts)
            await ui.until(lambda: " loading" not in ui.text and "capturing" not in ui.text)
            await ui.until(lambda: not (ui.app.at_home and ui.app.home.updating))
            seconds = stop.seconds / stop.frames
            for _ in range(stop.frames if seconds else 0):
                await asyncio.sleep(seconds if stop.frames > 1 else 0)
                frames.append((ui.pilot.strips(), seconds))
            if stop.picture:
                _save_svg(ui.app, stop.picture)
    async with open_app(FixedHome("fleet-24", Options(theme="preflight-dark")), SIZE) as ui:
        await ui.press(*HOME_KEYS.split())
        await ui.sees("offline", "by admin", "▀")
        _save_svg(ui.app, HOME_PICTURE)
    await record_answers()
    screens, durations = zip(*frames, strict=True)
    return list(zip(_draw(screens), durations, strict=True))


async def record_answers() -> None:
    """Save the summary of a command. It is a fixed scene, because the demo's fleet is too small."""
    async with open_app(create_app(Shot("answers")), (80, 20)) as ui:
        await ui.sees("Answers")
        await ui.press("down")
        _save_svg(ui.app, ANSWERS_PICTURE)


def _save_svg(app: ConsoleApp, name: str) -> None:
    svg = app.export_screenshot(title="preflight-tui", simplify=True)
    svg = re.sub(r"@font-face \{[^}]*\}\s*", "", svg)  # it would load a font from another host
    (FOLDER / name).write_text(svg, encoding="utf-8")


def _draw(screens: Sequence[list[Strip]]) -> list[Image.Image]:
    """Draw the frames. Those without pictures share a palette, so the GIF stores only changes."""
    images = [draw_screen(strips, SIZE) for strips in screens]
    is_text = [not any("▀" in strip.text for strip in strips) for strips in screens]
    texts = list(compress(images, is_text))
    width, height = images[0].size
    sheet = Image.new("RGB", (width, height * len(texts)))
    for number, image in enumerate(texts):
        sheet.paste(image, (0, number * height))
    palette = sheet.quantize(_TEXT_COLOURS, Image.Quantize.FASTOCTREE)
    return [
        image.quantize(palette=palette, dither=Image.Dither.NONE) if shares else image
        for image, shares in zip(images, is_text, strict=True)
    ]


def main() -> int:
    """Write the pictures, and return 1 if the recording is too long or too large."""
    path = FOLDER / "tour.gif"
    with tempfile.TemporaryDirectory() as folder:
        for name in ("XDG_STATE_HOME", "XDG_CACHE_HOME", "XDG_CONFIG_HOME"):
            os.environ[name] = folder
        os.environ["LOGNAME"] = "admin"  # the home screen shows who applied
        os.chdir(folder)
        images, seconds = zip(*asyncio.run(record()), strict=True)
        os.chdir(path.parent)
    durations_ms = [round(each * 1000) for each in seconds]
    images[0].save(path, save_all=True, append_images=images[1:], duration=durations_ms, loop=0)
    capture_wall()
    size = path.stat().st_size
    sys.stdout.write(f"{path.name}: {sum(seconds):.1f} s, {size} bytes\n")
    return int(sum(seconds) >= MAX_SECONDS or size >= MAX_BYTES)


if __name__ == "__main__":
    sys.exit(main())
