"""``linux-network`` undoes settings that lock you out, with stand-ins for the system's programs.

``tests/e2e/vm/full/test_recipes.py`` has the real NetworkManager and systemd.
"""

import os
import re
import shutil
import signal
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.stub_programs import write_program
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs /proc and flock")

SCRIPT = Path(__file__).parents[3] / "core/preflight/builtin_actions/linux-network/network-trial.sh"
PROFILE = "NetworkManager/system-connections/preflight-test0.nmconnection"
OLD, NEW = "method=auto\n", "address1=192.0.2.51/24,192.0.2.1\n"
STAND_INS = {
    "nmcli": f"""
        case $* in
          *--active) echo old-uuid:test0 ;;
          "connection reload") cp run/{PROFILE} loaded 2>/dev/null || cp etc/{PROFILE} loaded ;;
          "connection up filename "*) cp loaded in-use; [ ! -e no-connection ] ;;
          "connection up uuid old-uuid ifname test0") cp loaded in-use ;;
        esac""",
    "ip": 'case $* in "neighbour show "*) [ -e no-gateway ] || echo lladdr ;; esac',
    "systemd-run": 'while [ ! -x "$1" ]; do shift; done; printf "%s\\n" "$@" >unit.argv',
    "systemctl": """
        case $1 in
          show) [ ! -e unit.pid ] || echo loaded ;;
          kill) kill -s "$3" "$(cat unit.pid)"; rm unit.pid ;;
        esac""",
    "sleep": '[ "$1" != 300 ] || { echo waiting; cat; }',  # the time is up when stdin closes
    "sync": "true",
}


class Machine:
    """A folder with an ``etc`` and a ``run`` of its own."""

    def __init__(self, folder):
        self.folder, self.script = folder, folder / "bin/network-trial"
        for name, script in STAND_INS.items():
            write_program(folder / "bin" / name, script)
        write_program(self.script, re.sub(r"/(etc|run)\b", r"./\1", SCRIPT.read_text()))
        for name, text in {f"etc/{PROFILE}": OLD, "etc/network-trial/test0": NEW}.items():
            (folder / name).parent.mkdir(parents=True)
            (folder / name).write_text(text)
        (folder / "run").mkdir()
        self.options = {"cwd": folder, "env": {"PATH": f"{folder}/bin:{os.defpath}"}, "text": True}

    def run(self, verb, *args):
        argv = [self.script, verb, "test0", *args]
        done = subprocess.run(
            argv, capture_output=True, timeout=TIMEOUT_S, check=False, **self.options
        )
        return done.returncode, done.stderr

    @contextmanager
    def trial(self):
        """Yield the process of the trial's unit, whose time is up at the end of the block."""
        assert self.run("try", "300", "127.0.0.1") == (0, "")
        argv = (self.folder / "unit.argv").read_text().splitlines()
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        with subprocess.Popen(argv, **pipes, **self.options) as unit:
            (self.folder / "unit.pid").write_text(str(unit.pid))
            yield unit
            unit.communicate(timeout=TIMEOUT_S)
        (self.folder / "unit.pid").unlink(missing_ok=True)
        shutil.rmtree(self.folder / "run/network-trial-test0")  # its RuntimeDirectory

    def settings(self):
        """Return the settings in use, and those after a power cut."""
        return tuple((self.folder / name).read_text() for name in ("in-use", f"etc/{PROFILE}"))


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


def test_confirmed_settings_stay_and_are_private(machine):
    with machine.trial() as unit:
        assert unit.stdout.readline() == "waiting\n"
        assert (machine.folder / "run" / PROFILE).stat().st_mode & 0o777 == 0o600
        assert machine.run("keep") == (0, "")
    assert (unit.returncode, machine.settings()) == (-signal.SIGKILL, (NEW, NEW))
    assert (machine.folder / "etc" / PROFILE).stat().st_mode & 0o777 == 0o600
