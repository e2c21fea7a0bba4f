"""The home screen in a real terminal, driven by keys alone."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess

import pytest

from preflight.history.target_history import summary_path
from preflight_tui.console.terminal import RESTORE
from tests.support.waiting import wait_until
from tests.tui.terminal import PYTHON, on_pty, record, tmux

pytestmark = pytest.mark.skipif(not shutil.which("tmux"), reason="needs tmux")

# An editor that appends a slow task, which needs a secret.
EDITOR = """\
cat >> "$1" <<'END'
  - name: Slow task
    shell: {cmd: sh, args: [-c, 'echo "length ${#0}"; exec sleep 300', "{{ vars.pin }}"]}
END
"""


def test_from_an_empty_folder_to_a_cancelled_run_and_home_again(tmp_path):
    folder = tmp_path / "museum"
    folder.mkdir()
    (tmp_path / "editor").write_text(EDITOR)
    welcome = folder / "example-kiosk" / "welcome.txt"
    with tmux(folder, (80, 24)) as terminal:

        def press(keys, *texts):
            terminal.keys(*keys.split())
            terminal.sees(*texts)

        terminal.start(
            ["env", f"XDG_STATE_HOME={tmp_path}", f"VISUAL=sh {tmp_path / 'editor'}", *PYTHON]
        )
        terminal.sees("no project in this folder", "preflight sets up kiosks")
        assert not list(folder.iterdir())
        press("i", "Machines (1)", "not contacted yet")
        press("Space 2", "site.yml", "✓ valid")

        press("c", "V review", "esc home")
        wait_until(summary_path(folder).exists)
        summary_path(folder).unlink()  # as after an upgrade
        press("H", "Playbooks (1)")
        press("1", "1 to apply", "2 would change", "1 marked")
        assert not welcome.exists()

        press("2 r", "␣ select")
        press("a Enter", "Apply them")
        press("a", "APPLY", "FINISHED")
        press("H 1", "applied", "1 up to date")
        assert welcome.read_text() == "Welcome to this-machine\n"

        press("2 e", "vars.pin is not defined")
        press("v pin Enter", "variables  pin")
        press("a", "preflight apply site.yml -t this-machine", "--secret-var=pin")
        press("y", "Value of the secret variable pin")
        terminal.reads()
        press("sesame-17", "•" * 9)
        press("Enter", "length 9")
        press("H", "1 live run", "1 running")
        press("L", "length 9")
        press("C", "Cancel")
        press("C", "Cancelled", "CANCELLED")
        press("Escape H 1", "Machines (1)", "cancelled", "with other variables or secrets")
        press("q", "exit code 130")
        terminal.assert_restored()
    assert record(folder)[-1]["status"] == "cancelled"
    assert not any(b"sesame" in path.read_bytes() for path in folder.rglob("*") if path.is_file())


def test_the_terminal_is_restored_after_the_home_screen_is_killed(tmp_path):
    (tmp_path / "preflight.yml").write_text("inventory:")
    with on_pty(PYTHON, tmp_path, env={"XDG_STATE_HOME": str(tmp_path)}) as terminal:
        terminal.sees("The inventory has no hosts")
        child = subprocess.check_output(["pgrep", "-P", str(terminal.process.pid)])
        os.kill(int(child), signal.SIGKILL)
        assert terminal.wait() == 128 + signal.SIGKILL
        assert RESTORE.rstrip() in terminal.data
