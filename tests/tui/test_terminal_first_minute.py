"""The demo's tour and the first project, in tmux."""

import re
import shutil

import pytest

from screenshots.recording import STOPS
from tests.support.waiting import wait_until
from tests.tui.terminal import PYTHON, tmux
from tests.tui.tour import take_step

pytestmark = pytest.mark.skipif(not shutil.which("tmux"), reason="needs tmux")


def start(terminal, tmp_path, *args):
    folders = [f"{name}={tmp_path}" for name in ("HOME", "XDG_STATE_HOME", "XDG_CACHE_HOME")]
    terminal.start(["env", *folders, *PYTHON, *args])


@pytest.mark.full_for(command=[])
@pytest.mark.parametrize(("size", "command"), [((80, 24), ["demo"]), ((160, 45), [])])
def test_the_tour_leads_through_every_step(tmp_path, size, command):
    folder, earlier = tmp_path / "empty", tmp_path / "preflight-tui/demo-fleet/earlier.yml"
    folder.mkdir()
    earlier.parent.mkdir(parents=True)
    earlier.write_text("tasks: []")
    with tmux(folder, size) as terminal:
        start(terminal, tmp_path, *command)
        if not command:
            terminal.sees("Explore the demo")
            terminal.keys("d")
        for stop in STOPS:
            take_step(terminal, stop)
            assert not re.search(r"\d warning|warning:", terminal.text)
            assert not re.search(r"Tour \d/3(.*\n {11})?.*…", terminal.text)
            assert str(tmp_path) not in terminal.text
        terminal.keys("Escape")
        terminal.sees("Machines (24)", "24 healthy")
        # Only the list of past runs, which a wide terminal shows, may still say so.
        wait_until(
            lambda: not re.search("(?<!apply  )unhealthy", terminal.text), lambda: terminal.text
        )
        terminal.keys("L")
        terminal.sees("FINISHED")
        terminal.keys("q")
        terminal.sees("in an empty folder: preflight init", "exit code")
        assert ".preflight" not in terminal.text
    film = (earlier.parent / "exhibits/dinosaurs.png").read_bytes()
    assert (earlier.parent / "kiosks/fossils-1/screen.png").read_bytes() == film
    assert not earlier.exists()
    assert not list(folder.iterdir())
