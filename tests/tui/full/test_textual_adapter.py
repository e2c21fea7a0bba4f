"""The expensive tests of ``../test_textual_adapter.py``."""

import subprocess
import sys

import pytest

from tests.support.wine import TIMEOUT_S as WINE_TIMEOUT_S
from tests.support.wine import terminal as wine_terminal
from tests.support.wine import wine as wine
from tests.tui.terminal import on_pty
from tests.tui.test_textual_adapter import RECEIVED, RECORD_KEYS, TYPED


@pytest.mark.xdist_group("wine-controller")
def test_windows_driver_preserves_escape(wine, tmp_path):
    (tmp_path / "record_keys.py").write_text(RECORD_KEYS)
    with wine_terminal() as (tty, _, _):
        subprocess.run(
            ["wine", wine.python_exe, "record_keys.py", TYPED.encode("utf-16-le").hex()],
            cwd=tmp_path,
            env=wine.env | wine.python_env,
            stdin=tty,
            stdout=tty,
            stderr=tty,
            timeout=WINE_TIMEOUT_S,
            check=True,
        )
    assert (tmp_path / "keys.txt").read_text("utf-8") == RECEIVED


def test_title_and_mouse_sequences_reach_the_terminal(tmp_path):
    command = [sys.executable, "-m", "preflight_tui.console", "--scene", "green"]
    with on_pty(command, tmp_path) as terminal:
        terminal.sees("Machines", "\x1b[?1003h", "\x1b]2;finished")
        terminal.type("M")
        terminal.sees("\x1b[?1003l")
        terminal.press("M", "\x1b[?1003h")
        terminal.type("\x03")
        assert terminal.wait() == 0
