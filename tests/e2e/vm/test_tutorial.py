"""Follow docs/start/tutorial.md on a booted Debian, up to the steps that need a screen."""

import pytest

from tests.support.labs import require_lab
from tests.support.qemu import TIMEOUT_S, VirtualMachine
from tests.support.tutorial import Tutorial

pytestmark = [pytest.mark.xdist_group("vm"), pytest.mark.timeout(2 * TIMEOUT_S)]

CONSOLE_LOGIN = "/etc/systemd/system/getty@tty1.service.d/autologin.conf"

# The lab has no desktop. debian13/test_tutorial.py follows all steps on one.
MARK_DESKTOP_AS_INSTALLED = """
mkdir -p /tmp/browser/DEBIAN /usr/share/wayland-sessions
echo Exec=gnome-session >/usr/share/wayland-sessions/gnome.desktop
ln -s true /usr/bin/chromium
printf '%s\\n' 'Package: chromium' 'Version: 1' 'Architecture: all' >/tmp/browser/DEBIAN/control
dpkg-deb --build /tmp/browser && dpkg -i /tmp/browser.deb
"""


def test_each_step_prints_what_the_page_shows(tmp_path):
    (tmp_path / "vm").mkdir()
    with VirtualMachine(require_lab("vm"), tmp_path / "vm") as vm:
        vm.run(MARK_DESKTOP_AS_INSTALLED)
        Tutorial(tmp_path, vm.port, vm.key, CONSOLE_LOGIN).follow(1, 2, 3, 4, 5)
        assert vm.run("cat /srv/kiosk/index.html") == "<h1>Welcome to the lobby</h1>"
        vm.run("systemctl daemon-reload && systemctl restart getty@tty1")
        vm.wait_for("who | grep '^visitor .*tty1'")
