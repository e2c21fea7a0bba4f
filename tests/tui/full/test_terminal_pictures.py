"""Pictures in real terminals: the windows of xterm and kitty are captured under Xvfb."""

import json
import os
import shutil
import subprocess
from contextlib import contextmanager

import pytest
from PIL import Image, ImageChops, ImageDraw, ImageGrab

from tests.support.waiting import wait_until
from tests.support.x11 import x_server
from tests.tui.terminal import PYTHON, tmux

GREEN, ORANGE, PINK = (20, 140, 90), (240, 130, 20), (230, 40, 200)
TERMINALS = {  # both are wider than xterm's limit of 1,000 pixels
    # The cell's size decides the layout, so this font is the one built into the X server.
    "xterm": "xterm -ti vt340 -xrm *renderFont:false -fn 6x13 -geometry 195x55 -e",
    "kitty": "kitty -o remember_window_size=no -o initial_window_width=1170"
    " -o initial_window_height=760",
}


def console_with_screens(folder, screen):
    """Create a project whose machines show ``screen``, and return the command of its console."""
    screen.save(folder / "screen.png")
    hosts = [{"name": f"kiosk-{number}", "transport": "local"} for number in range(2)]
    inventory = {"hosts": hosts, "vars": {"screenshot_display": str(folder / "screen.png")}}
    (folder / "preflight.yml").write_text(json.dumps({"inventory": inventory}))
    subprocess.run([*PYTHON, "screenshot"], cwd=folder, check=True)
    return ["env", "-uDISPLAY", "-uWAYLAND_DISPLAY", f"XDG_STATE_HOME={folder}", *PYTHON]


def area_of(colour, image):
    """Count the pixels of a colour, which scaling and Sixel shift a little."""
    red, green, blue = ImageChops.difference(image, Image.new("RGB", image.size, colour)).split()
    return sum(ImageChops.lighter(ImageChops.lighter(red, green), blue).histogram()[:18])


@contextmanager
def window(command, folder):
    """Run a terminal on a display of its own, and yield that display's environment."""
    with x_server(f":{1000 + os.getpid() % 10000}", "1280x800") as env:
        of_pytest = ("TMUX", "STY", "COLUMNS", "LINES")  # they describe another terminal
        env = {name: value for name, value in env.items() if name not in of_pytest}
        with subprocess.Popen(command, cwd=folder, env=env | {"LC_ALL": "C.UTF-8"}) as terminal:
            try:
                yield env
            finally:
                terminal.terminate()


@pytest.mark.parametrize("name", TERMINALS)
def test_the_window_has_the_colours_of_the_kiosk(tmp_path, name):
    if not all(map(shutil.which, (name, "Xvfb", "xdotool"))):
        pytest.skip(f"needs {name}, Xvfb and xdotool")
    screen = Image.new("RGB", (1920, 1080), GREEN)
    for x in range(0, 1920, 32):  # blocks would blur these stripes
        screen.paste(ORANGE, (x, 0, x + 16, 1080))
    ImageDraw.Draw(screen).rectangle((1700, 900, 1799, 949), PINK, "black", 5)
    command = [*TERMINALS[name].split(), *console_with_screens(tmp_path, screen)]
    with window(command, tmp_path) as env:
        areas = {}

        def shows(least, most, colours=(GREEN, ORANGE)):
            def matches():
                capture = ImageGrab.grab(xdisplay=env["DISPLAY"])
                areas.update({colour: area_of(colour, capture) for colour in colours})
                return all(least <= areas[colour] <= most for colour in colours)

            wait_until(matches, lambda: f"not {least} to {most} pixels: {areas}")

        def press(key):
            focus = ["search", "--onlyvisible", "--class", name, "windowfocus", "--sync"]
            for arguments in (focus, ["key", key]):
                subprocess.run(["xdotool", *arguments], env=env, check=True)

        shows(5_000, 40_000)  # home
        press("v")
        shows(90_000, 200_000)  # two tiles
        press("Return")
        shows(285_000, 380_000)
        press("o")
        shows(90 * 40, 90 * 40, [PINK])  # the only detail, at true scale
        press("question")
        shows(0, 0)


@pytest.mark.skipif(not shutil.which("tmux"), reason="needs tmux")
def test_full_size_in_tmux_shows_the_content_dot_for_dot(tmp_path):
    screen = Image.new("RGB", (1280, 720), "white")
    ImageDraw.Draw(screen).rectangle((96, 48, 111, 63), outline="black")
    with tmux(tmp_path, (80, 24)) as terminal:
        terminal.start(console_with_screens(tmp_path, screen))
        terminal.sees("Machines (2)", "▀")
        terminal.keys("v")
        terminal.sees("Screens", "▀")
        terminal.keys("o")

        def dots():
            return sum(
                (ord(each) % 256).bit_count() for each in terminal.text if "⠁" <= each <= "⣿"
            )

        wait_until(lambda: dots() == 60, lambda: terminal.text)
