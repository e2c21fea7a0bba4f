"""Dated slides and hours on a booted linux-kiosk, whose real clock moves."""

from tests.e2e.debian13.full.test_kiosk_folders import add_picture
from tests.support.kiosk_vm import KioskMachine
from tests.support.qemu import TIMEOUT_S
from tests.support.vm import DESKTOP_VM, VmProject
from tests.support.waiting import wait_until

pytestmark = DESKTOP_VM


def test_calendar_holds_after_a_power_cut(tmp_path):
    def wait_for_colour(*bits):
        def colour():
            return tuple(part // 128 for part in machine.picture().getpixel((400, 300)))

        wait_until(lambda: colour() == bits, timeout_s=TIMEOUT_S, poll_s=1)

    add_picture(tmp_path, "Sale [from 2037-03-01 until 2037-03-14].pdf", "red")
    add_picture(tmp_path, "Welcome [otherwise].png", "blue")
    hours = ["24/7", "2037-03-10 closed"]
    inputs = {"media_folder": "films", "slideshow": True, "screen_hours": hours}
    with KioskMachine("installed", tmp_path / "vm") as machine:
        project = VmProject(tmp_path, machine)
        project.write({"uses": "preflight/linux-kiosk", "with": inputs | {"resolution": "800x600"}})
        project.run("apply", "--skip-tags", "packages")
        wait_for_colour(0, 0, 1)
        machine.set_clock("2037-03-01 12:00")
        machine.cut_power()
        wait_for_colour(1, 0, 0)
        machine.set_clock("2037-03-10 12:00")
        machine.wait_for("preflight-app status | grep 'no screen is on'")
        machine.set_clock("2037-03-15 12:00")
        wait_for_colour(0, 0, 1)
        assert machine.picture().size == (800, 600)
