"""Output and volume with the real WirePlumber. ``vm/test_kiosk_resolution.py`` has real modes."""

import pytest

from tests.e2e.debian13.full.test_kiosk import apply, machine
from tests.e2e.debian13.full.test_kiosk_hours import (
    DAY,
    HOURS,
    IS_DARK,
    NIGHT,
    START_SOUND,
    plug_in,
    sinks,
)
from tests.support.debian13 import TIMEOUT_S
from tests.support.readme import run

__all__ = ["machine"]

pytestmark = [
    pytest.mark.xdist_group("debian13"),
    pytest.mark.timeout(3 * TIMEOUT_S),
]

JACK, TV = "alsa_output.mailbox.stereo-fallback", "alsa_output.platform.hdmi-stereo"
CHECK = "preflight check site.yml --exit-code"


def wait_for_sound(machine, text):
    machine.wait_for(f"sleep 1; preflight-app status | grep -x 'sound output: {text}'")


def test_output_and_volume_hold_after_a_night_and_when_the_tv_returns(tmp_path, machine):
    machine.run(NIGHT)
    inputs = {"sound_output": "hdmi", "volume": 80, "resolution": "123x456"}
    assert "kiosk_output_missing" not in apply(tmp_path, screen_hours=HOURS, **inputs)
    machine.start(START_SOUND, "kiosk")
    plug_in(machine, JACK, mute=False)
    wait_for_sound(machine, f"{JACK} at 80 %, muted")
    machine.run("pkill -STOP -x hours.sh")  # it would hide an unmute, by muting again
    plug_in(machine, TV, mute=False)
    number = sinks(machine)[TV]
    for _ in range(2):  # so that a whole round has seen the audible TV
        machine.run(f"wpctl set-volume {number} 0.1", "kiosk")
        machine.wait_for(f"wpctl get-volume {number} | grep 0.80", "kiosk")
    assert f"{JACK} at 80 %, muted" in machine.run("preflight-app status")
    machine.run(f"wpctl set-mute {number} 1", "kiosk")
    wait_for_sound(machine, f"{TV} at 80 %, muted")
    machine.run(IS_DARK, "kiosk")

    machine.run(f"pw-cli destroy {TV}", "kiosk")
    machine.run(f"{DAY}; pkill -CONT -x hours.sh")
    wait_for_sound(machine, f"{JACK} at 80 %")
    assert "resolution: 1280x720 on HEADLESS-1" in machine.run("preflight-app status")
    warning = f"123x456 (it has 1280x720), and the machine has no sound_output hdmi (it has {JACK})"
    assert warning in " ".join(run(tmp_path, CHECK).split())
    plug_in(machine, TV, mute=False)
    wait_for_sound(machine, f"{TV} at 80 %")


@pytest.mark.parametrize("tool", ["wpctl", "pactl"])
def test_removed_inputs_are_undone_and_leave_no_process(tmp_path, machine, tool):
    def follow(settings):
        """Stand in for a new session, which would end the lab's sound server."""
        machine.run(f"echo '{settings}' >>/etc/preflight/kiosk/settings")
        machine.start("/etc/preflight/kiosk/outputs.sh", "kiosk")

    output = apply(tmp_path)
    assert output.index("Stay awake") < output.index("Account")
    machine.run("grep -x AllowSuspend=no /run/systemd/sleep.conf.d/*; ! pgrep -x outputs.sh")
    machine.start(START_SOUND, "kiosk")
    for name in (JACK, TV):
        plug_in(machine, name, mute=False)
    if tool == "pactl":
        machine.run("apt-get install -y pulseaudio-utils; ln -s false /usr/bin/pulseaudio")
        machine.start("pipewire-pulse", "kiosk")
    wait_for_sound(machine, f"{JACK} at 40 %")
    follow(f"sound_output={TV} volume=0")
    wait_for_sound(machine, f"{TV} at 0 %")

    machine.run("pkill -x outputs.sh; rm -f /run/user/*/preflight-outputs-*.lock")
    follow("sound_output= volume=")
    wait_for_sound(machine, f"{JACK} at 40 %")
    machine.wait_for("! pgrep -x outputs.sh")
    apply(tmp_path, state="absent")
    assert machine.run("ls /run/systemd/sleep.conf.d") == ""
