"""The resolution on a booted linux-kiosk, whose monitor has a list of modes."""

import yaml

from tests.e2e.debian13.full.test_machine_recipes import OLD_RESOLUTION
from tests.e2e.vm.full.test_recipes import configure
from tests.support.kiosk_vm import KioskMachine
from tests.support.qemu import TIMEOUT_S
from tests.support.vm import DESKTOP_VM, VmProject
from tests.support.waiting import wait_until

pytestmark = DESKTOP_VM


def test_recipe_of_0_13_still_sets_the_resolution(tmp_path):
    with KioskMachine("installed", tmp_path / "vm") as machine:
        project = VmProject(tmp_path, machine)
        configure(project, vars={"resolution": "800x600"})
        kiosk = {"uses": "preflight/linux-kiosk", "with": {"rotate": 90}}
        project.converge(kiosk, *yaml.safe_load(OLD_RESOLUTION.read_text()))
        wait_until(lambda: machine.picture().size == (800, 600), timeout_s=TIMEOUT_S, poll_s=1)


def test_inputs_hold_after_a_boot(tmp_path):
    def wait_for_inputs():
        wait_until(lambda: machine.picture().size == (800, 600), timeout_s=TIMEOUT_S, poll_s=1)
        status = "resolution: 800x600 on .*sound output: alsa_output.* at 80 %"
        machine.wait_for(f"preflight-app status | grep -z '{status}'")

    with KioskMachine("installed", tmp_path / "vm") as machine:
        project = VmProject(tmp_path, machine)
        inputs = {"rotate": 90, "resolution": "800x600", "sound_output": "jack", "volume": 80}
        project.write({"uses": "preflight/linux-kiosk", "with": inputs})
        project.run("apply", "--skip-tags", "packages")
        wait_for_inputs()
        machine.cut_power()
        wait_for_inputs()
