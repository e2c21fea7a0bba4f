"""Follow docs/start/tutorial.md on a booted Debian, without the steps that need a screen."""

import pytest

from tests.support.labs import require_lab
from tests.support.qemu import TIMEOUT_S, VirtualMachine
from tests.support.tutorial import Tutorial
from tests.support.vm import VmProject

pytestmark = [
    pytest.mark.xdist_group("vm"),
    pytest.mark.timeout(2 * TIMEOUT_S),
]


def test_each_step_prints_what_the_page_shows(tmp_path):
    (tmp_path / "vm").mkdir()
    with VirtualMachine(require_lab("vm"), tmp_path / "vm") as vm:
        Tutorial(tmp_path, vm.port, vm.key).follow(1, 2, 3, 5)
        assert vm.run("cat /srv/kiosk/index.html") == "<h1>Welcome to the lobby</h1>"


def test_autologin_signs_in_on_the_console(tmp_path):
    with VirtualMachine(require_lab("vm"), tmp_path) as vm:
        sign_in = {"uses": "preflight/linux-autologin", "with": {"username": "visitor"}}
        VmProject(tmp_path, vm).converge({"user": {"name": "visitor"}}, sign_in)
        vm.run("systemctl daemon-reload && systemctl restart getty@tty1")
        vm.wait_for("who | grep '^visitor .*tty1'")
