"""A machine for linux-kiosk that needs no lab. ``xvfb_kiosk.sh`` says what is real."""

import shutil
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.kiosk import needs_namespaces
from tests.support.pages import ROOT

NEEDS_XVFB_KIOSK = [
    needs_namespaces,
    pytest.mark.skipif(
        not all(map(shutil.which, ["chromium", "Xvfb", "/usr/sbin/apache2"])),
        reason="Chromium, Xvfb or Apache is not installed",
    ),
]

NAMESPACES = ["--mount", "--pid", "--net"]


@contextmanager
def xvfb_kiosk(folder):
    """Yield a function that runs a script on the machine, and returns its output."""

    def run(script):
        path = f"{Path(sys.executable).parent}:/usr/local/bin:/usr/sbin:/usr/bin"
        enter = ["nsenter", f"--target={first_pid}", *NAMESPACES, "env", "-C", folder]
        done = subprocess.run(
            [*enter, "sh", "-c", script],
            env={"PATH": path, "HOME": str(folder)},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    boot = ["bash", ROOT / "tests/support/xvfb_kiosk.sh"]
    command = ["unshare", *NAMESPACES, "--kill-child", "--mount-proc", *boot]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as machine:
        assert machine.stdout.readline(), "the machine did not start"
        first_pid = int(subprocess.check_output(["pgrep", "-P", str(machine.pid)]))
        yield run
