"""Capture GNOME and labwc over SSH, and switch their screens with the museum's timer script."""

import asyncio
import json
import re
from contextlib import contextmanager

import pytest
import yaml
from PIL import Image

from preflight.errors import TargetError
from preflight.modules.capture import capture
from preflight.modules.capture.images import decode_image
from preflight.project.inventory.hosts import Host
from preflight.targets.ssh.target import SshTarget
from tests.support.command import preflight
from tests.support.debian13 import SCREEN_SIZE, Debian13, write_inventory
from tests.support.desktop_guide import FILES, NIGHT_ACTION, NIGHT_SCRIPT

pytestmark = pytest.mark.xdist_group("debian13-capture")

WIDTH, HEIGHT = SCREEN_SIZE
IS_CASTING = "busctl --user tree org.gnome.Mutter.ScreenCast | grep ScreenCast/Stream/"
IS_CAPTURING = "pgrep -f '^gjs -c'"


def signed_in(tmp_path_factory, desktop):
    folder = tmp_path_factory.mktemp(desktop)
    with Debian13(folder, desktop) as machine:
        write_inventory(folder, lab=machine)
        machine.sign_in(monitors=2)
        yield machine


@pytest.fixture(scope="module")
def gnome(tmp_path_factory):
    yield from signed_in(tmp_path_factory, "gnome")


@pytest.fixture
def labwc(tmp_path_factory):
    yield from signed_in(tmp_path_factory, "labwc")


@pytest.fixture(params=["gnome", "labwc"])
def machine(request):
    return request.getfixturevalue(request.param)


def screenshot(machine):
    outcome = preflight(machine.key.parent, "screenshot", "--output", "json")
    return json.loads(outcome.out)["screenshots"][0]


def counts_as_down(machine):
    async def failure():
        async with SshTarget(Host(**machine.host("lab"), ssh_config=False)) as target:
            with pytest.raises(TargetError) as caught:
                await capture(target)
        return caught.value

    parts = asyncio.run(failure()).parts
    return parts is not None and parts.is_display_down


def picture(machine):
    shot = screenshot(machine)
    assert not shot["error"]
    with Image.open(shot["file"]) as image:
        return image.convert("RGB")


@contextmanager
def without(machine, pattern):
    path = machine.run(f"ls {pattern}")
    machine.run(f"mv {path} {path}.away")
    try:
        yield
    finally:
        machine.run(f"mv {path}.away {path}")


@contextmanager
def frozen(machine, program):
    machine.run(f"pkill -STOP -x {program}")
    try:
        yield
    finally:
        machine.run(f"pkill -CONT -x {program}")


def switch_screen(machine, state):
    """Run the timer's script with hours that never end or never begin, as its unit does."""
    script = FILES[NIGHT_SCRIPT]
    script = re.sub(r"\{\{ screen_on.*", "0000" if state == "on" else "2400", script)
    (machine.root / "srv/screen-hours").write_text(re.sub(r"\{\{ screen_off.*", "0000", script))
    return machine.try_run("env -i DISPLAY=:0 sh /srv/screen-hours", "visitor")


def arrange_monitors(gnome, *places):
    """Give each monitor its place, as "x y scale transform is-primary"."""
    service = "org.gnome.Mutter.DisplayConfig"
    call = f"busctl --user --json=short call {service} /org/gnome/Mutter/DisplayConfig {service}"
    serial, monitors, *_ = json.loads(gnome.run(f"{call} GetCurrentState", "visitor"))["data"]
    layout = " ".join(
        f"{place} 1 {names[0]} {modes[0][0]} 0"
        for place, (names, modes, _) in zip(places, monitors, strict=True)
    )
    signature = "'uua(iiduba(ssa{sv}))a{sv}'"
    gnome.run(f"{call} ApplyMonitorsConfig {signature} {serial} 1 2 {layout} 0", "visitor")


def test_two_monitors_make_one_picture(machine):
    assert picture(machine).size == (2 * WIDTH, HEIGHT)


def test_a_rotated_monitor_keeps_its_place(gnome):
    arrange_monitors(gnome, "0 0 1 0 true", f"0 {HEIGHT} 1 1 false")
    try:
        image = picture(gnome)
    finally:
        arrange_monitors(gnome, "0 0 1 0 true", f"{WIDTH} 0 1 0 false")
    assert image.size == (WIDTH, HEIGHT + WIDTH)
    on_second, beside_it = (image.getpixel((x, HEIGHT + WIDTH // 2)) for x in (300, WIDTH - 9))
    assert on_second != beside_it


def test_a_capture_leaves_no_picture_process_or_cast(gnome):
    gnome.run("touch /srv/before")
    picture(gnome)
    new_files = "find /home /root /tmp /var/tmp /run/user /dev/shm -type f -newer /srv/before"
    assert gnome.run(f"{new_files} -exec grep -l IHDR {{}} ';'") == ""
    assert gnome.try_run(IS_CAPTURING).returncode == 1
    gnome.wait_for(f"! {IS_CASTING}", "visitor")


async def test_a_cancel_ends_the_cast(gnome):
    async with SshTarget(Host(**gnome.host("lab"), ssh_config=False)) as target:
        with frozen(gnome, "wireplumber"):  # so the cast starts, but no frame arrives
            capturing = asyncio.create_task(capture(target))
            await asyncio.to_thread(gnome.wait_for, IS_CASTING, "visitor")
            capturing.cancel()
            with pytest.raises(asyncio.CancelledError):
                await capturing
            assert gnome.try_run(IS_CAPTURING).returncode == 1
            gnome.wait_for(f"! {IS_CASTING}", "visitor")
        assert (await capture(target)).startswith(b"\x89PNG")


async def test_the_wall_and_a_check_can_capture_at_once(gnome):
    async with SshTarget(Host(**gnome.host("lab"), ssh_config=False)) as target:
        for data in await asyncio.gather(capture(target), capture(target)):
            assert decode_image(data).size == (2 * WIDTH, HEIGHT)


@pytest.mark.parametrize(
    ("machine", "file", "advice"),
    [
        ("gnome", "/usr/bin/gjs", "gjs is missing"),
        ("gnome", "/usr/lib/*/gstreamer-1.0/libgstpng.so", "install gstreamer1.0-plugins-good ("),
        ("gnome", "/usr/lib/*/girepository-1.0/Gst-1.0.typelib", "install gir1.2-gstreamer-1.0 "),
        ("labwc", "/usr/bin/grim", "grim is missing"),
    ],
    indirect=["machine"],
)
def test_a_missing_package_is_named(machine, file, advice):
    with without(machine, file):
        assert advice in screenshot(machine)["error"]
        assert not counts_as_down(machine)


def test_an_unreachable_pipewire_is_named(gnome):
    with without(gnome, "/run/user/*/pipewire-0"):
        assert screenshot(gnome)["error"].startswith("PipeWire is not running")
        assert not counts_as_down(gnome)


async def test_a_stalled_wireplumber_is_named(gnome):
    async with SshTarget(Host(**gnome.host("lab"), ssh_config=False)) as target:
        with frozen(gnome, "wireplumber"), pytest.raises(TargetError, match="is wireplumber run"):
            await capture(target)


def test_a_frozen_shell_is_named(gnome):
    with frozen(gnome, "gnome-shell"):
        assert "may be frozen" in screenshot(gnome)["error"]
        assert counts_as_down(gnome)


@pytest.mark.parametrize(("desktop", "program"), [("gnome", "gnome-shell"), ("labwc", "labwc")])
async def test_a_frozen_desktop_is_given_up(request, monkeypatch, desktop, program):
    machine = request.getfixturevalue(desktop)
    monkeypatch.setattr("preflight.modules.capture.ANSWER_WITHIN_S", 2)
    async with SshTarget(Host(**machine.host("lab"), ssh_config=False)) as target:
        with frozen(machine, program):
            with pytest.raises(TargetError, match="did not answer within 2 s"):
                await capture(target)
            assert machine.try_run(f"{IS_CAPTURING} || pgrep -x grim").returncode == 1


def test_disabled_outputs_are_named(labwc):
    labwc.run("wlr-randr --output HEADLESS-1 --off --output HEADLESS-2 --off", "visitor")
    assert screenshot(labwc)["error"] == "the screen is switched off or unplugged"
    assert counts_as_down(labwc)


def test_a_crashed_desktop_needs_no_package(labwc):
    labwc.wait_for("rm -f /usr/bin/grim; ! pkill -KILL -x labwc")
    assert screenshot(labwc)["error"].endswith("is a desktop running?")
    assert counts_as_down(labwc)


def test_kde_is_named_as_a_limit(labwc):
    """The lab has no KDE, so another process bears the name of its compositor."""
    labwc.run("rm /usr/bin/grim; cp /usr/bin/sleep /srv/kwin_wayland")
    labwc.start("/srv/kwin_wayland infinity", "visitor")
    labwc.wait_for("pgrep -x kwin_wayland")
    assert screenshot(labwc)["error"].startswith("KDE on Wayland cannot be captured")


def test_sudo_is_advised_only_for_another_accounts_session(labwc):
    labwc.run("rm /etc/sudoers.d/admin")
    assert "that this account can read (to capture another" in screenshot(labwc)["error"]
    assert not counts_as_down(labwc)
    labwc.sign_out()
    labwc.sign_in("admin")
    labwc.run("wlopm --off '*'", "admin")
    assert screenshot(labwc)["error"] == "the screen is switched off"


def test_the_timer_switches_the_screen(machine):
    for state, error in (("off", "the screen is switched off"), ("on", "")):
        for _minute in range(2):
            switched = switch_screen(machine, state)
            assert (switched.returncode, switched.stderr) == (0, "")
        assert screenshot(machine)["error"] == error
        assert state == "on" or counts_as_down(machine)


def test_the_timer_is_installed_without_a_session(tmp_path):
    """The lab has no service manager, so the tasks that need one are left out."""
    tasks = yaml.safe_load(FILES[NIGHT_ACTION])["tasks"]
    playbook = {
        "become": True,
        "vars": {"screen_on": "09:30", "screen_off": "18:30"},
        "tasks": [task for task in tasks if not task.keys() & {"service", "timezone", "uses"}],
    }
    (tmp_path / "play.yml").write_text(json.dumps(playbook))
    (tmp_path / "screen-hours.sh").write_text(FILES[NIGHT_SCRIPT])
    with Debian13(tmp_path) as machine:
        write_inventory(tmp_path, lab=machine)
        outcome = preflight(tmp_path, "apply", "play.yml")
        assert outcome.code == 0, outcome.out + outcome.err
        assert "on=0930" in machine.run("cat /usr/local/bin/screen-hours")


def test_the_timer_fails_without_its_tool_or_a_session(labwc):
    with without(labwc, "/usr/bin/wlopm"):
        assert switch_screen(labwc, "off").returncode == 1
    labwc.sign_out()
    for state in ("on", "off"):
        switched = switch_screen(labwc, state)
        assert switched.returncode == 1
        assert f"cannot switch the screen {state}" in switched.stderr


def test_fallback_output_is_no_monitor(tmp_path):
    with Debian13(tmp_path) as machine:
        write_inventory(tmp_path, lab=machine)
        setting = "LABWC_FALLBACK_OUTPUT=NOOP-fallback"
        machine.run(f"echo {setting} | install -D /dev/stdin /etc/xdg/labwc/environment")
        machine.sign_in()
        assert picture(machine).size == SCREEN_SIZE
        machine.run("wlr-randr --output HEADLESS-1 --off", "visitor")
        machine.wait_for("grim -o NOOP-fallback /dev/null", "visitor")
        assert "unplugged" in screenshot(machine)["error"]
