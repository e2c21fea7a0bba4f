"""Run the recipes of the guide "Kernel settings, locale and disks", in namespaces of their own."""

import subprocess

import pytest

from tests.support.command import environment
from tests.support.desktop_guide import snippet
from tests.support.kiosk import ENTER, Kiosk, needs_namespaces
from tests.support.preloaded import PreloadedProcess
from tests.support.waiting import TIMEOUT_S

pytestmark = needs_namespaces

UPDATER = snippet("No Software Updater")
JOIN = """
import ctypes, os
for kind in ("net", "mnt"):
    if ctypes.CDLL(None).setns(os.open(f"/proc/{pid}/ns/{{kind}}", os.O_RDONLY), 0):
        raise OSError("cannot join the namespace")
os.chdir({folder!r})
"""


class Machine:
    """A kiosk whose mounts and network settings last from one command to the next."""

    def __init__(self, kiosk, pid):
        self.kiosk, self.pid = kiosk, pid

    def run(self, script):
        enter = ["nsenter", "--target", str(self.pid), "--mount", "--net", "sh", "-ec"]
        return subprocess.check_output([*enter, script], text=True, timeout=TIMEOUT_S).strip()

    def preflight(self, recipe, *args, code=0):
        folder = self.kiosk.folder
        (folder / "play.yml").write_text(f"tasks:\n{recipe}")
        env = {**environment(folder), "PATH": self.kiosk.path}
        first = JOIN.format(pid=self.pid, folder=str(folder))
        with PreloadedProcess([*args, "play.yml"], folder, env, first=first) as process:
            output = b"".join(process.communicate(timeout=TIMEOUT_S)).decode()
            assert process.wait(TIMEOUT_S) == code, output
        return output

    def converge(self, recipe):
        self.preflight(recipe, "check", "--exit-code", code=4)
        assert "warning" not in self.preflight(recipe, "apply")
        self.preflight(recipe, "check", "--exit-code")


@pytest.fixture
def machine(tmp_path):
    kiosk = Kiosk(tmp_path)
    hold = ["unshare", "--net", *ENTER, str(tmp_path), "sh", "-c", "echo ready; exec cat"]
    with subprocess.Popen(hold, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline() == b"ready\n"
        yield Machine(kiosk, holder.pid)


def test_updater_recipe_leaves_the_account_its_folders(machine):
    machine.run("mount -t tmpfs -o mode=755 tmpfs /home; useradd -lm kiosk")
    machine.converge(UPDATER)
    assert machine.run("find /home/kiosk ! -user kiosk") == ""
    assert machine.run("readlink /etc/systemd/user/update-notifier-release.path") == "/dev/null"
