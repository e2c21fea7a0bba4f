"""A booted linux-kiosk recovers without a visit. The tests share one machine."""

import json
import time

import pytest

from tests.e2e.vm.full.test_kiosk import kiosk, wait_for_colour
from tests.support import readme
from tests.support.kiosk_vm import SCREEN_SIZE, KioskMachine
from tests.support.vm import DESKTOP_VM, VmProject
from tests.support.waiting import wait_until

pytestmark = DESKTOP_VM

LOG = "/home/kiosk/.local/state/preflight/browser.log"
BOOT = "cat /proc/sys/kernel/random/boot_id"
VALUES = """cat /proc/sys/kernel/panic /sys/kernel/mm/lru_gen/min_ttl_ms
systemctl show --value -p RuntimeWatchdogUSec
systemctl show --value -p LoadState ctrl-alt-del.target"""
LEAK = "const kept = []; setInterval(() => kept.push(new Uint8Array(5e7).fill(1)))"
TV = "echo {} >/sys/class/drm/card0-Virtual-1/status"
HOTPLUG = "echo change $(cat /proc/sys/kernel/random/uuid) HOTPLUG=1 >/sys/class/drm/card0/uevent"
PAGE = kiosk(url="/srv/page/index.html", idle_minutes=0)


@pytest.fixture(scope="module")
def machine(tmp_path_factory):
    folder = tmp_path_factory.mktemp("recovery")
    machine = KioskMachine("installed", folder)
    machine.devices, machine.boot_options = ["i6300esb", "qemu-xhci", "usb-kbd"], "mem=1G"
    with machine:
        machine.run("cp /bin/true /usr/bin/gnome-control-center")
        change_page(machine)
        VmProject(folder, machine).converge(PAGE)
        yield machine


def change_page(machine):
    """Give the page a colour that only a new load can show. It leaks after the key L."""
    colour = (0, 200, int(time.monotonic()) % 256)
    script = f"onkeydown = ({{key}}) => {{ if (key == 'l') {{ {LEAK} }} }}"
    machine.write(
        "/srv/page/index.html", f"<body style='background: rgb{colour}'><script>{script}</script>"
    )
    machine.run("sync")
    return colour


@pytest.fixture
def next_colour(machine):
    """Wait for a healthy kiosk, and return the colour that its page will have after a repair."""
    machine.wait_for("date +%s >/etc/preflight/changed; preflight-app health browser")
    yield change_page(machine)
    print(machine.run(f"grep preflight: {LOG} | tail -n 20"))


def status(machine, name):
    apps = json.loads(machine.run("preflight-app status --json"))
    return next(app for app in apps if app["name"] == name)


def test_frozen_browser(machine, next_colour):
    machine.run("pkill -STOP -x chromium")
    began = time.monotonic()
    machine.wait_for("sleep 3; preflight-app status | grep unhealthy")
    print(f"unhealthy after {time.monotonic() - began:.0f} s")
    wait_for_colour(machine, next_colour)
    assert status(machine, "browser")["last_crash_cause"] == "it froze"


def test_frozen_labwc(machine, next_colour):
    machine.run("pkill -STOP -x labwc")
    wait_for_colour(machine, next_colour)
    assert "labwc does not answer" in machine.run("journalctl -t preflight-kiosk")


def test_page_that_eats_the_memory(machine, next_colour):
    machine.press("l")
    wait_for_colour(machine, next_colour)
    assert "kswapd0 invoked oom-killer" in machine.run("dmesg")


def test_page_that_keeps_using_half_of_the_memory_is_left_alone(machine):
    use = "const kept = new Uint8Array(5e8).fill(1); let at = 0; document.bgColor = 'blue';"
    use += (
        "setInterval(() => { for (let n = 0; n < 9999; n++) kept[at = (at + 4e3) % 5e8]++ }, 999)"
    )
    machine.write("/srv/page/index.html", f"<body><script>{use}</script>")
    machine.run("preflight-app restart browser")
    wait_for_colour(machine, (0, 0, 255))
    machine.wait_for("preflight-app health browser")
    repairs = f"grep -c preflight: {LOG}; dmesg | grep oom-killer | wc -l"
    assert machine.run(repairs) == machine.run(f"sleep 600; {repairs}")
    change_page(machine)
    machine.run("preflight-app restart browser")


def test_new_app_that_is_killed_for_memory(tmp_path, machine, next_colour):
    eat = """gnome-control-center && touch opened
    mkdir fed || exec sleep 9999
    exec choom -n 1000 tail /dev/zero"""
    app = {"name": "eater", "username": "kiosk", "command": "sh", "args": ["-c", f"cd; {eat}"]}
    project = VmProject(tmp_path, machine)
    project.write({"uses": "preflight/linux-app", "with": app})
    project.run("apply")
    machine.wait_for("pgrep -xf 'sleep 9999'")
    assert status(machine, "eater")["last_crash_cause"] == "exit code 137"
    machine.run("preflight-app remove eater; test ! -e /home/kiosk/opened")


def test_only_the_pcs_own_button_switches_it_off(machine):
    boot = machine.run(BOOT)
    machine.run("! nsenter -m -t $(pgrep -ox chromium) gnome-control-center")
    for _ in ("after the apply", "after a boot"):
        machine.press("power")
        machine.run("systemctl stop preflight-kiosk")
        machine.press(*["ctrl-alt-delete"] * 12)
        machine.wait_for("journalctl -b _PID=1 | grep 'ctrl-alt-del.target is masked'")
        assert "Power key pressed" not in machine.run("journalctl -b -u systemd-logind")
        assert machine.run(BOOT) == boot
        machine.press_power_button()  # the lab switches it on again
        machine.wait_for(f"[ $({BOOT}) != {boot} ] && pgrep -x labwc")
        boot = machine.run(BOOT)


@pytest.mark.parametrize("rescuer", ["kernel", "watchdog"])
def test_panic(machine, next_colour, rescuer):
    assert machine.run(VALUES).split() == ["10", "1000", "1min", "masked"]
    if rescuer == "watchdog":
        machine.run("sysctl kernel.panic=0")
    boot = machine.run(f"{BOOT}; systemd-run sh -c 'sleep 3; echo c >/proc/sysrq-trigger'")
    machine.wait_for(f"[ $({BOOT}) != {boot} ] && pgrep -x chromium")
    wait_for_colour(machine, next_colour)


def test_boot_without_a_tv(tmp_path, machine, next_colour):
    usual = machine.boot_options
    machine.boot_options += " video=Virtual-1:d"
    machine.cut_power()
    machine.boot_options = usual
    machine.wait_for("preflight-app health browser")
    machine.wait_for("vmstat 5 2 | awk 'END { exit $15 < 30 }'")  # the idle share of its one core
    VmProject(tmp_path, machine)
    assert "unplugged" in readme.run(tmp_path, "preflight screenshot -t vm", 1)
    machine.write("/run/udev/rules.d/tv.rules", 'ENV{SYNTH_ARG_HOTPLUG}=="1", ENV{HOTPLUG}="1"\n')
    machine.run(f"udevadm control --reload; {TV.format('detect')}; {HOTPLUG}")
    wait_until(lambda: machine.picture().size == SCREEN_SIZE)
    wait_for_colour(machine, next_colour)


def test_own_settings_win_and_ours_are_taken_back(tmp_path, machine):
    project = VmProject(tmp_path, machine)
    project.converge(kiosk(state="absent"))
    assert machine.run(VALUES).split() == ["0", "0", "0", "loaded"]
    machine.write("/etc/sysctl.d/10-own.conf", "kernel.panic=77\n")
    machine.write("/etc/tmpfiles.d/own.conf", "w /sys/kernel/mm/lru_gen/min_ttl_ms - - - - 500\n")
    machine.run("echo RuntimeWatchdogSec=300 >>/etc/systemd/system.conf")
    machine.run("systemctl mask ctrl-alt-del.target")
    for task in (kiosk(), kiosk(state="absent")):
        project.converge(task)
        assert machine.run(VALUES).split() == ["77", "500", "5min", "masked"]
