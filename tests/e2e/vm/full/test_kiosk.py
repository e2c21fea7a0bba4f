"""linux-kiosk on a booted Debian 13: from the bare machine, and from a desktop and back."""

import re

import pytest

from tests.support import readme
from tests.support.desktop_guide import write_night
from tests.support.kiosk_vm import KioskMachine
from tests.support.pages import ROOT
from tests.support.qemu import TIMEOUT_S
from tests.support.vm import DESKTOP_VM, VmProject
from tests.support.waiting import wait_until

pytestmark = DESKTOP_VM

CONSOLE = "cat /sys/class/tty/tty0/active"
START_DESKTOP = """
printf '[Seat:*]\\nautologin-user=admin\\nautologin-session=openbox\\n' >/etc/lightdm/lightdm.conf
systemctl enable --now lightdm
"""


def kiosk(**inputs):
    return {"uses": "preflight/linux-kiosk", "with": inputs}


def wait_for_colour(machine, colour):
    wait_until(lambda: machine.picture().getpixel((1000, 750)) == colour, timeout_s=900, poll_s=1)


def test_readme_makes_a_bare_machine_a_kiosk_that_comes_back(tmp_path, monkeypatch):
    # A round of "watch" prints nothing until it ends, which takes minutes under emulation.
    monkeypatch.setattr("tests.support.pty_command.TIMEOUT_S", TIMEOUT_S)

    def assert_page_is_back():
        wait_for_colour(machine, (255, 255, 255))
        readme.run(tmp_path, "preflight health site.yml")

    with KioskMachine("bare", tmp_path / "vm", slow_clock=True) as machine:
        machine.run("test -e /usr/lib/polkit-1/polkitd && ! command -v labwc")
        readme.write_project(tmp_path, [machine])
        assert "desktop_will_close" not in readme.run(tmp_path, "preflight check site.yml")
        readme.follow_commands(tmp_path, [machine])

        machine.run("pkill -KILL -x labwc")
        wait_for_colour(machine, (0, 0, 0))
        machine.press("ctrl-alt-f2")
        assert machine.run(CONSOLE) == "tty7"
        assert_page_is_back()

        machine.cut_power()
        assert_page_is_back()
        (tmp_path / "reboot.yml").write_text("become: true\ntasks: [reboot: {condition: always}]")
        readme.run(tmp_path, "preflight apply reboot.yml")
        assert_page_is_back()


@pytest.fixture
def machine(tmp_path):
    with KioskMachine("installed", tmp_path / "vm") as machine:
        yield machine


def test_takeover_from_lightdm_and_back(tmp_path, machine):
    project = VmProject(tmp_path, machine)
    machine.run(START_DESKTOP)
    machine.wait_for("pgrep -x openbox")
    sysrq = machine.run("sysctl kernel.sysrq")
    machine.write("/srv/page/index.html", "<body bgcolor=green>")
    project.write(kiosk(url="/srv/page/index.html"))
    assert "the desktop will close" in project.run("check")

    no_graphics = "/etc/systemd/system/preflight-kiosk.service.d/broken.conf"
    machine.write(no_graphics, "[Service]\nEnvironment=WLR_BACKENDS=missing\n")
    assert "the screen was given back" in project.run("apply", code=1)
    machine.wait_for("pgrep -x openbox")
    machine.run(f"rm {no_graphics}; ! systemctl is-enabled preflight-kiosk")

    project.run("apply")
    assert "desktop_will_close" not in project.run("check", "--exit-code")
    wait_for_colour(machine, (0, 128, 0))
    machine.cut_power()
    wait_for_colour(machine, (0, 128, 0))
    machine.run("systemctl start lightdm; ! pgrep -x 'lightdm|openbox'")

    project.converge(kiosk(state="absent"))
    machine.wait_for("pgrep -x openbox && ! pgrep -x 'labwc|chromium'")
    machine.run("id kiosk; command -v labwc")
    assert machine.run("sysctl kernel.sysrq") == sysrq


def test_session_for_an_app_and_the_ways_in(tmp_path, machine):
    project = VmProject(tmp_path, machine)
    machine.run("useradd -m kiosk")
    for tty, account in (("tty1", "kiosk"), ("tty3", "admin")):
        sign_in = f"[Service]\nExecStart=\nExecStart=-/sbin/agetty --autologin {account} %I\n"
        machine.write(f"/etc/systemd/system/getty@{tty}.service.d/autologin.conf", sign_in)
    machine.run("systemctl daemon-reload; systemctl restart getty@tty1")
    machine.wait_for("pgrep -U kiosk -t tty1")

    app = {"name": "x", "username": "kiosk", "command": "xlogo", "args": ["-bg", "#0000ff"]}
    output = project.converge(
        kiosk(hide_pointer=True), {"uses": "preflight/linux-app", "with": app}
    )
    assert set(re.findall(r"(\w+) still signs in", output)) == {"admin"}
    assert "desktop_missing" not in output
    wait_for_colour(machine, (0, 0, 255))
    machine.run("preflight-app health x; systemctl start getty@tty1; ! pgrep -U kiosk -t tty1")
    readme.run(tmp_path, "preflight screenshot -t vm")

    machine.run("pkill -KILL -x labwc")
    wait_for_colour(machine, (0, 0, 0))
    machine.press("ctrl-alt-f3")
    assert machine.run(CONSOLE) == "tty7"
    wait_for_colour(machine, (0, 0, 255))

    as_kiosk = "runuser -u kiosk -- env XDG_RUNTIME_DIR=/run/user/$(id -u kiosk)"
    machine.wait_for(f"{as_kiosk} pactl get-default-sink | grep alsa_output")
    machine.run(f"head -c 99999 /dev/zero | {as_kiosk} pacat")

    write_night(tmp_path)
    hours = {"timezone": "Etc/UTC", "screen_on": "09:30", "screen_off": "18:30"}
    project.write({"uses": "museum/night", "with": hours})
    project.run("apply", "--skip-tags", "packages")
    for moment, power in (("tomorrow 20:00", "Off"), ("tomorrow 10:00", "On")):
        machine.set_clock(moment)
        machine.wait_for(f"grep -x {power} /sys/class/drm/card*/dpms")
    wait_for_colour(machine, (0, 0, 255))

    machine.run("systemctl stop preflight-kiosk")
    assert machine.run(CONSOLE) == "tty1"
    guide = (ROOT / "docs/guides/public-kiosk.md").read_text()
    (machine.boot_options,) = re.findall(r"`(systemd\.\S+)`", guide)
    machine.cut_power()
    machine.press("ctrl-alt-f2")
    machine.wait_for("pgrep -t tty2 agetty && ! pgrep -x labwc")
