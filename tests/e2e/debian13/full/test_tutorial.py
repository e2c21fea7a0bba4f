"""Follow the whole of docs/start/tutorial.md with a real labwc."""

import pytest
from PIL import Image

from preflight.modules.capture.measures import content_percent
from tests.support.command import preflight
from tests.support.debian13 import TIMEOUT_S, Debian13
from tests.support.tutorial import Tutorial, assert_all_is_well
from tests.support.waiting import wait_until
from tests.tui.terminal import PYTHON, tmux

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]


def shows_the_greeting(picture):
    if not picture.exists():
        return False
    with Image.open(picture) as image:
        frame = image.convert("RGB")
    return frame.getpixel((0, 0)) == (255, 255, 255) and 0.1 < content_percent(frame) < 1


def look_at_the_wall(folder):
    with tmux(folder) as terminal:
        terminal.start(["env", f"HOME={folder}/home", *PYTHON])
        terminal.sees("lobby")
        terminal.keys("v")
        picture = folder / ".preflight/screenshots/latest/lobby.png"
        wait_until(lambda: shows_the_greeting(picture), lambda: terminal.text, TIMEOUT_S, poll_s=1)
        terminal.sees("enlarge")
        terminal.keys("q")
        terminal.sees("Recent runs")
        terminal.keys("q")
        terminal.sees("exit code 0")


def test_each_step_prints_what_the_page_shows(tmp_path):
    with Debian13(tmp_path / "machine") as machine:
        machine.stand_in_for_systemd()
        tutorial = Tutorial(tmp_path, machine.port, machine.key)
        tutorial.follow(1, 2, 3, 4, 5)
        look_at_the_wall(tmp_path)
        tutorial.follow(6, 7)
        assert_all_is_well(tmp_path)

        machine.sign_out("kiosk")
        assert preflight(tmp_path, "health", "site.yml").code == 1
