"""The expensive tests of ``../test_clipboard.py``."""

import shutil

import pytest

from tests.tui.terminal import fixable_project, tmux
from tests.tui.test_clipboard import pytestmark as pytestmark


@pytest.mark.skipif(not shutil.which("tmux"), reason="needs tmux")
def test_tmux_gets_the_text(tmp_path):
    with tmux(tmp_path) as terminal:
        terminal.start(fixable_project(tmp_path))
        terminal.sees("FINISHED")
        terminal.press_for_toast("y", "to tmux (prefix ] pastes)")
        terminal.keys("q")
        terminal.sees("exit code 1", "ready>")
        terminal.run("clear; tmux show-buffer | grep -q gate; echo grep says $?")
        terminal.sees("grep says 0")
