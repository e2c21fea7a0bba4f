"""One review in the console installs a real package, configures it and restarts its service."""

import shutil

import pytest

from tests.support.qemu import TIMEOUT_S
from tests.support.vm import SHARED_VM
from tests.support.waiting import wait_until
from tests.tui.terminal import PYTHON, record, tmux

pytestmark = [
    *SHARED_VM,
    pytest.mark.skipif(not shutil.which("tmux"), reason="needs tmux"),
]

# Like many, the package brings an account, a configuration file and a service, and starts that.
BUILD_PACKAGE = r"""
mkdir -p /tmp/player/DEBIAN /tmp/player/etc/player /tmp/player/usr/lib/systemd/system
cd /tmp/player
printf '%s\n' 'Package: lab-player' 'Version: 1' 'Architecture: all' 'Maintainer: nobody' \
  'Description: test' >DEBIAN/control
echo /etc/player/player.conf >DEBIAN/conffiles
printf '%s\n' '#!/bin/sh' 'useradd --system player && systemctl start player' >DEBIAN/postinst
chmod 755 DEBIAN/postinst
printf '%s\n' volume=1 loop=yes >etc/player/player.conf
printf '%s\n' '[Service]' 'ExecStartPre=/bin/cp /etc/player/player.conf /run/player.loaded' \
  'ExecStart=/bin/sleep 1d' >usr/lib/systemd/system/player.service
dpkg-deb -Znone --build . /srv/lab-player.deb
"""
CONF = "/etc/player/player.conf"


def test_install_configure_and_restart(vm, project):
    vm.run(BUILD_PACKAGE)
    project.write(
        {"name": "Install", "system_package": {"remote_src": "/srv/lab-player.deb"}},
        {"name": "Volume", "file_line": {"path": CONF, "line": "volume=5", "like": "volume=*"}},
        {"name": "Owner", "file": {"dest": CONF, "owner": "player"}},
        {
            "name": "Restart",
            "on_change": ["Volume", "Owner"],
            "service": {"name": "player", "state": "restarted"},
        },
    )
    with tmux(project.folder) as terminal:
        terminal.start([*PYTHON, "apply", "--review", "play.yml"])
        wait_until(lambda: "0 of 4 changes selected" in terminal.text, timeout_s=TIMEOUT_S)
        terminal.sees(f"after Install: set `volume=5` in {CONF}")
        terminal.keys("a", "Space")
        terminal.sees("3 of 4 changes selected", "without Install: skipped")
        terminal.keys("Space", "A")
        terminal.sees("4 changes on 1 machine")
        terminal.keys("y")
        terminal.sees("APPLY")
        wait_until(lambda: "FINISHED" in terminal.text, timeout_s=TIMEOUT_S)
    finished = record(project.folder)[-1]
    assert (finished["status"], finished["tasks"]["changed"]) == ("ok", 4)
    assert vm.run("cat /run/player.loaded").split() == ["volume=5", "loop=yes"]
    assert vm.run(f"stat -c %U {CONF}") == "player"
