"""Follow docs/start/tutorial.md on a fresh Debian, and compare each step's output with it."""

import re
import shlex
import shutil

import pytest

from tests.support import pages
from tests.support.command import RunningCommand
from tests.support.labs import require_lab
from tests.support.on_terminal import on_terminal
from tests.support.qemu import TIMEOUT_S, VirtualMachine

pytestmark = [pytest.mark.xdist_group("vm"), pytest.mark.timeout(2 * TIMEOUT_S)]

# The lab has no desktop. test_desktop.py shows the page with the same actions.
MARK_DESKTOP_AS_INSTALLED = """
mkdir -p /tmp/browser/DEBIAN /usr/share/wayland-sessions
echo Exec=gnome-session >/usr/share/wayland-sessions/gnome.desktop
ln -s true /usr/bin/chromium
printf '%s\\n' 'Package: chromium' 'Version: 1' 'Architecture: all' >/tmp/browser/DEBIAN/control
dpkg-deb --build /tmp/browser && dpkg -i /tmp/browser.deb
"""


def test_each_step_prints_what_the_page_shows(tmp_path):
    (tmp_path / "vm").mkdir()
    (tmp_path / "home/.ssh").mkdir(parents=True)
    page = (pages.ROOT / "docs/start/tutorial.md").read_text("utf-8")
    with VirtualMachine(require_lab("vm"), tmp_path / "vm") as vm:
        vm.run(MARK_DESKTOP_AS_INSTALLED)
        shutil.copy(vm.key, tmp_path / "home/.ssh/id_ed25519")
        for language, block in re.findall(r"^```(\w+)\n(.*?)^```", page, re.M | re.S):
            if language == "yaml":
                address = f"127.0.0.1, port: {vm.port}, timeout: 5m"
                with open(tmp_path / re.match(r"# ([\w.]+)", block)[1], "a") as file:
                    file.write(block.replace("192.0.2.10", address))
                continue
            command, _, shown = block.removeprefix("$ preflight ").partition("\n")
            outcome = on_terminal(tmp_path, *shlex.split(command))
            assert outcome.code == 0, outcome.out
            output = outcome.out.replace(f"127.0.0.1:{vm.port}", "192.0.2.10")
            assert re.fullmatch(pages.pattern_of(shown), output), output
        assert vm.run("cat /srv/kiosk/index.html") == "<h1>Welcome to the lobby</h1>"
        vm.run("systemctl daemon-reload && systemctl restart getty@tty1")
        vm.wait_for("who | grep '^visitor .*tty1'")

        vm.run("rm /usr/share/wayland-sessions/gnome.desktop")
        with RunningCommand(tmp_path, ["health", "kiosk.yml"]) as process:
            assert process.end().code == 1
