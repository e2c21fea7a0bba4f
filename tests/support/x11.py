"""A virtual X11 screen with a known picture."""

import os
import shlex
import subprocess
from contextlib import contextmanager

RED, BLUE = (200, 16, 32), (16, 32, 200)

XVFB = "Xvfb -screen 0 322x200x24 -noreset -nolisten unix"
"""Listens only on an abstract socket, which is private to the tests' network namespace."""

DRAW_GRID = "xsetroot -mod 16 16 -fg '#c81020' -bg '#1020c8'"


def assert_shows_grid(image):
    assert image.size == (322, 200)
    pixels = (RED if 0 in (x % 16, y % 16) else BLUE for y in range(200) for x in range(322))
    is_equal = image.tobytes() == b"".join(map(bytes, pixels))
    assert is_equal, image.getcolors()


@contextmanager
def x_server(display: str, size: str = "322x200"):
    """Run a virtual screen that shows the grid, and yield the environment of its clients."""
    command = ["Xvfb", display, "-screen", "0", f"{size}x24", "-noreset", "-nolisten", "unix"]
    with subprocess.Popen([*command, "-displayfd", "1"], stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout.readline(), "Xvfb did not start"
            env = os.environ | {"DISPLAY": display}
            subprocess.run(shlex.split(DRAW_GRID), env=env, check=True)
            yield env
        finally:
            server.terminate()
