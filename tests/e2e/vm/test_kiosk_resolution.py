"""The recipe for the resolution on a booted linux-kiosk, whose monitor has a list of modes."""

import pytest

from tests.e2e.vm.test_recipes import configure, recipe
from tests.support.kiosk_vm import KioskMachine
from tests.support.qemu import TIMEOUT_S
from tests.support.vm import DESKTOP_VM, VmProject
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.tier("full"), *DESKTOP_VM]


def test_monitor_gets_a_resolution_from_its_list(tmp_path):
    with KioskMachine("installed", tmp_path / "vm") as machine:
        project = VmProject(tmp_path, machine)
        configure(project, vars={"resolution": "800x600"})
        kiosk = {"uses": "preflight/linux-kiosk", "with": {"rotate": 90}}
        project.converge(kiosk, *recipe("Resolution"))
        wait_until(lambda: machine.picture().size == (800, 600), timeout_s=TIMEOUT_S, poll_s=1)
