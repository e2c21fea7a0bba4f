"""The expensive tests of ``../test_without_proc.py``."""

import shutil

import pytest

from screenshots.recording import STOPS
from tests.e2e.controller.test_without_proc import LIKE_A_MAC, run
from tests.e2e.controller.test_without_proc import pytestmark as pytestmark
from tests.support.folders import read_tree, write_tree
from tests.support.site import Site
from tests.tui.terminal import PYTHON, tmux
from tests.tui.tour import take_step


def test_demo_as_text(tmp_path):
    run(tmp_path, "demo")
    assert [file.read_text() for file in tmp_path.rglob("ready")] == ["ready for visitors\n"] * 3


@pytest.mark.skipif(not shutil.which("tmux"), reason="needs tmux")
def test_tour_of_the_demo(tmp_path):
    folders = [f"{name}={tmp_path}" for name in ("HOME", "XDG_STATE_HOME", "XDG_CACHE_HOME")]
    with tmux(tmp_path, (80, 24)) as terminal:
        terminal.start([*LIKE_A_MAC, "env", *folders, *PYTHON, "demo"])
        for stop in STOPS:
            take_step(terminal, stop)
        terminal.keys("Escape")
        terminal.sees("Machines (24)", "24 healthy")


def test_sync_of_more_files_than_may_be_open(tmp_path):
    films = {f"{number % 7}/{number}.mp4": b"%d" % number for number in range(600)}
    write_tree(tmp_path / "films", films)
    player = write_tree(tmp_path / "player", {"0/0.mp4": b"outdated"})
    Site(tmp_path).playbook({"sync": {"src": "films", "dest": str(player)}})
    run(tmp_path, "apply", "site.yml")
    assert read_tree(player) == films | dict.fromkeys("0123456")
    run(tmp_path, "check", "site.yml", "--exit-code")
