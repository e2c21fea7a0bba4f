"""The home screen in a real terminal, driven by keys alone."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess

import pytest

from preflight_tui.console.terminal import RESTORE
from tests.tui.terminal import PYTHON, on_pty

pytestmark = pytest.mark.skipif(not shutil.which("tmux"), reason="needs tmux")


def test_the_terminal_is_restored_after_the_home_screen_is_killed(tmp_path):
    (tmp_path / "preflight.yml").write_text("inventory:")
    with on_pty(PYTHON, tmp_path, env={"XDG_STATE_HOME": str(tmp_path)}) as terminal:
        terminal.sees("The inventory has no hosts")
        child = subprocess.check_output(["pgrep", "-P", str(terminal.process.pid)])
        os.kill(int(child), signal.SIGKILL)
        assert terminal.wait() == 128 + signal.SIGKILL
        assert RESTORE.rstrip() in terminal.data
