"""Set up a kiosk with LightDM, Chromium and Xfce or sway, and check what its screen shows."""

import time

import pytest
from PIL import Image

from tests.support.command import RunningCommand
from tests.support.labs import require_lab
from tests.support.qemu import TIMEOUT_S, VirtualMachine
from tests.support.vm import DESKTOP_VM, VmProject

pytestmark = DESKTOP_VM

GREEN, BLUE, MARK = "117744", "2244aa", "ff0000"
MARK_SIZE = 64
LAUNCHERS = "pgrep -cxf '/bin/sh /etc/preflight/browser.sh show( file://.*)?'"
BROWSERS = "pgrep -ax chromium | grep -vc -e --type="
# wlroots cannot drive the emulated graphics card, so sway draws into a window that fills X11.
SWAY_ON_X11 = {
    "/usr/share/xsessions/nested.desktop": "[Desktop Entry]\nName=sway\nExec=env WLR_BACKENDS=x11 "
    "WLR_RENDERER=pixman XDG_SESSION_TYPE=wayland sway\n",
    "/etc/X11/Xsession.d/60lab": "xset s off -dpms\n",
    "/etc/sway/config.d/lab.conf": "output X11-1 mode 1280x800\n",
}


@pytest.fixture
def machine(tmp_path):
    with VirtualMachine(require_lab("vm-desktop"), tmp_path) as machine:
        # Under emulation, Chromium's child processes miss their default startup deadline.
        flags = 'CHROMIUM_FLAGS="$CHROMIUM_FLAGS --ipc-connection-timeout=900 --disable-gpu"\n'
        machine.write("/etc/chromium.d/lab", flags)
        machine.run("command -v gnome-keyring-daemon")
        yield machine


def show_page(colour, desktop=""):
    """Return the tasks that show a page of one colour, with a mark in its top left corner."""
    path = f"/srv/{colour}.html"
    mark = f'<div style="background:#{MARK};width:{MARK_SIZE}px;height:{MARK_SIZE}px"></div>'
    inputs = {"username": "kiosk", "url": f"file://{path}", "restart": True, "desktop": desktop}
    return [
        {"file": {"dest": path, "content": f'<body style="background:#{colour};margin:0">{mark}'}},
        {"uses": "preflight/linux-browser", "with": inputs},
    ]


def set_up_kiosk(project, session, rotate, desktop=""):
    screen = {"rotate": rotate, "hide_pointer": True, "desktop": desktop}
    project.converge(
        {"user": {"name": "kiosk"}},
        {"uses": "preflight/linux-autologin", "with": {"username": "kiosk", "session": session}},
        {"uses": "preflight/linux-screen", "with": screen},
        *show_page(GREEN, desktop),
    )


def wait_for_page(machine, folder, colour, rotate):
    """Wait until every pixel is the rotated page's, so there is no toolbar, dialog or pointer."""
    deadline, dump = time.monotonic() + 2 * TIMEOUT_S, folder / f"{colour}.png"
    while True:
        machine.screenshot(dump)
        with Image.open(dump) as screen:
            upright = screen.convert("RGB").rotate(rotate, expand=True)  # counter-clockwise
        page = Image.new("RGB", upright.size, f"#{colour}")
        page.paste(f"#{MARK}", (0, 0, MARK_SIZE, MARK_SIZE))
        if upright.tobytes() == page.tobytes():
            return
        assert time.monotonic() < deadline, f"the page did not appear: see {dump}"
        time.sleep(5)


def assert_screenshot_shows(folder, colour):
    """Capture as ``admin``, who needs sudo to reach the session of ``kiosk``."""
    with RunningCommand(folder, ["screenshot", "--dir", "screens", "--timeout", "15m"]) as command:
        outcome = command.end()
    assert outcome.code == 0, outcome.out + outcome.err
    with Image.open(folder / "screens/vm.png") as image:
        assert image.tobytes().count(bytes.fromhex(colour)) > 0.98 * image.width * image.height
    assert "flat" not in outcome.out


def test_x11_kiosk_shows_its_page_despite_a_stale_lock_and_picks_up_a_new_url(machine, tmp_path):
    project = VmProject(tmp_path, machine)
    set_up_kiosk(project, "xfce", 270)
    machine.run("""
        runuser -u kiosk -- mkdir -p /home/kiosk/.config/chromium
        runuser -u kiosk -- ln -s old-name-812 /home/kiosk/.config/chromium/SingletonLock
    """)
    project.write({"reboot": {"condition": "always", "timeout": TIMEOUT_S}})
    project.run("apply")
    wait_for_page(machine, tmp_path, GREEN, 270)
    assert_screenshot_shows(tmp_path, GREEN)
    assert "timeout:  0 " in machine.run("runuser -u kiosk -- xset -display :0 q")

    project.converge(*show_page(BLUE))
    wait_for_page(machine, tmp_path, BLUE, 270)


def test_wayland_kiosk_is_rotated_and_has_one_browser_after_a_new_sign_in(machine, tmp_path):
    for path, content in SWAY_ON_X11.items():
        machine.write(path, content)
    set_up_kiosk(VmProject(tmp_path, machine), "nested", 90, "sway")
    machine.run("systemctl restart lightdm")
    wait_for_page(machine, tmp_path, GREEN, 90)
    machine.run("pkill -x sway")
    machine.wait_for("! pgrep -x sway && ! pgrep -x chromium")
    machine.run("systemctl restart lightdm")
    wait_for_page(machine, tmp_path, GREEN, 90)
    assert machine.run(f"{LAUNCHERS}; {BROWSERS}").split() == ["1", "1"]
