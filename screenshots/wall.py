"""Capture the demo's wall of screens in kitty. Run as ``python -m screenshots.wall``.

Only a real terminal draws the sharp pictures. This needs kitty, Xvfb and xdotool.
"""

from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from PIL import Image, ImageGrab

from tests.support.waiting import wait_until
from tests.support.x11 import x_server
from tests.tui.terminal import PYTHON

WALL_PICTURE = Path(__file__).absolute().with_name("wall.png")
_KITTY_OPTIONS = (
    "font_family=DejaVu Sans Mono",
    "font_size=14",
    "remember_window_size=no",
    "initial_window_width=132c",
    "initial_window_height=37c",
    "allow_remote_control=socket-only",
)
_OF_THE_OUTER_TERMINAL = ("TMUX", "STY", "COLUMNS", "LINES", "NO_COLOR", "CI", "WAYLAND_DISPLAY")
_USER_FOLDERS = ("XDG_STATE_HOME", "XDG_CACHE_HOME", "XDG_CONFIG_HOME")

Environment = dict[str, str]


@contextmanager
def _demo_in_kitty(folder: str) -> Generator[Environment]:
    """Run the demo on a display of its own, and yield the environment that reaches its window."""
    socket = f"unix:{folder}/kitty.sock"
    options = [f"--override={option}" for option in _KITTY_OPTIONS]
    command = ["kitty", "--config=NONE", f"--listen-on={socket}", *options, *PYTHON, "demo"]
    with x_server(f":{1000 + os.getpid() % 10000}", "1920x1080") as display:
        env = {name: value for name, value in display.items() if name not in _OF_THE_OUTER_TERMINAL}
        env |= dict.fromkeys(_USER_FOLDERS, folder)
        env |= {"LC_ALL": "C.UTF-8", "KITTY_LISTEN_ON": socket}
        with subprocess.Popen(command, cwd=folder, env=env) as kitty:
            try:
                yield env
            finally:
                kitty.terminate()


def _output(command: str, env: Environment) -> str:
    """Return a command's output, which is empty until the window has opened."""
    done = subprocess.run(command.split(), env=env, capture_output=True, text=True, check=False)
    return done.stdout


def _shows_the_halt(text: str) -> bool:
    is_loading = " loading" in text or "capturing" in text or "23 healthy" not in text
    return "so the rollout stopped" in text and "1 unhealthy" in text and not is_loading


def _grab_window(env: Environment) -> Image.Image:
    lines = _output("xdotool search --onlyvisible --class kitty getwindowgeometry --shell", env)
    geometry = dict(line.split("=") for line in lines.split())
    x, y, width, height = (int(geometry[name]) for name in ("X", "Y", "WIDTH", "HEIGHT"))
    return ImageGrab.grab((x, y, x + width, y + height), xdisplay=env["DISPLAY"])


def capture_wall() -> None:
    """Save the wall as it looks when the tour's first rollout has stopped."""
    with tempfile.TemporaryDirectory() as folder, _demo_in_kitty(folder) as env:

        def text() -> str:
            return _output("kitty @ get-text", env)

        wait_until(lambda: _shows_the_halt(text()), text, timeout_s=180, poll_s=1)
        # kitty reports the text before it has painted it, so wait for two equal frames.
        frames: list[Image.Image] = []

        def is_still() -> bool:
            frames[:] = [*frames[-1:], _grab_window(env)]
            return len(frames) > 1 and frames[0] == frames[1]

        wait_until(is_still, poll_s=0.5)
        frames[-1].save(WALL_PICTURE, optimize=True)


if __name__ == "__main__":
    capture_wall()
