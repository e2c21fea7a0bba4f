"""A TV that comes on after its Raspberry Pi, with the real WirePlumber, labwc and mpv.

A script of WirePlumber imitates the Pi's sound cards. Like real ones, their sinks end with
WirePlumber. That of HDMI appears only if the TV is on when WirePlumber starts.
"""

import pytest

from tests.e2e.debian13.full.test_kiosk import apply, machine
from tests.e2e.debian13.test_kiosk_hours import DAY, HOURS, NIGHT, START_SOUND
from tests.support.debian13 import TIMEOUT_S
from tests.support.waiting import wait_until

__all__ = ["machine"]

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]

JACK, TV = "alsa_output.mailbox.stereo-fallback", "alsa_output.platform.hdmi-stereo"
CARDS = "usr/share/wireplumber/scripts/monitors/alsa.lua"
CARD = """
_%(id)d = Node("adapter", { ["factory.name"] = "support.null-audio-sink",
  ["node.name"] = "%(name)s", ["media.class"] = "Audio/Sink", ["audio.position"] = "FL,FR" })
_%(id)d:activate(Features.ALL)
"""
SETTINGS = "/etc/preflight/kiosk/settings"


def set_cards(machine, *names):
    cards = (CARD % {"id": number, "name": name} for number, name in enumerate(names))
    (machine.root / CARDS).write_text("".join(cards))


def switch_tv(machine, state):
    machine.run(f"wlr-randr --output HEADLESS-1 --{state}", "kiosk")


def start_sound(machine, *names):
    set_cards(machine, *names)
    machine.start(START_SOUND, "kiosk")
    machine.start("pipewire-pulse", "kiosk")
    first = names[0] if names else "auto_null"
    machine.wait_for(f"wpctl status --name | grep '[*].*{first}.*vol'", "kiosk")


def follow_quickly(machine):
    """Run outputs.sh with short rounds, and count them. The session's own had nothing to do."""
    machine.run(f"echo sound_output=hdmi >>{SETTINGS}")
    machine.run(": >/tmp/rounds", "kiosk")
    edit = "s|sleep $TICK_S|echo >>/tmp/rounds; sleep 0.1|"
    machine.start(f"sed '{edit}' /etc/preflight/kiosk/outputs.sh >/tmp/o; sh /tmp/o", "kiosk")


def wait_for_rounds(machine):
    rounds = machine.root / "tmp/rounds"
    goal = rounds.stat().st_size + 4
    wait_until(lambda: rounds.stat().st_size >= goal)


def restarts(machine):
    wait_for_rounds(machine)
    return machine.run("journalctl --sync; journalctl").count("so WirePlumber is restarted")


def test_wireplumber_restarts_once_when_a_monitor_comes_on_in_the_hours(tmp_path, machine):
    apply(tmp_path, screen_hours=HOURS)
    machine.run("pkill -x hours.sh")  # so the screen stays lit at night, as after a capture
    switch_tv(machine, "off")
    start_sound(machine, JACK)
    follow_quickly(machine)
    assert restarts(machine) == 0

    switch_tv(machine, "on")  # a monitor without speakers
    assert [restarts(machine), restarts(machine)] == [1, 1]

    switch_tv(machine, "off")
    machine.run(NIGHT)
    wait_for_rounds(machine)
    set_cards(machine, JACK, TV)
    switch_tv(machine, "on")
    assert restarts(machine) == 1
    machine.run(DAY)
    machine.wait_for(f"wpctl status --name | grep '[*].*{TV}.*vol'", "kiosk")
    assert restarts(machine) == 2

    for state in ("off", "on"):  # its sink stays
        switch_tv(machine, state)
        wait_for_rounds(machine)
    machine.run(f"pw-cli destroy {TV}", "kiosk")  # its monitor stays
    assert restarts(machine) == 2
