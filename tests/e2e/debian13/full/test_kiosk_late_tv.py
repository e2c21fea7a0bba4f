"""A TV that comes on after its Raspberry Pi, with the real WirePlumber, labwc and mpv.

A script of WirePlumber imitates the Pi's sound cards. Like real ones, their sinks end with
WirePlumber. That of HDMI appears only if the TV is on when WirePlumber starts.
"""

import json
import socket
import subprocess

import pytest

from tests.e2e.debian13.full.test_kiosk import apply, machine
from tests.e2e.debian13.full.test_kiosk_hours import DAY, HOURS, NIGHT, START_SOUND
from tests.support.debian13 import TIMEOUT_S
from tests.support.preloaded import ROOT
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


FILM = "av://lavfi:'testsrc=s=160x90:r=5:d=200[out0];sine=d=200:r=8000[out1]'"


def ask_player(machine, name):
    with socket.socket(socket.AF_UNIX) as player:
        player.connect(str(machine.root / "tmp/mpv"))
        player.sendall(json.dumps({"command": ["get_property", name]}).encode() + b"\n")
        replies = map(json.loads, player.makefile())
        return next(reply for reply in replies if "request_id" in reply).get("data")


@pytest.mark.parametrize("has_jack", [True, False], ids=["pi4", "pi5"])
def test_a_film_goes_on_and_gets_the_sound_of_a_late_tv(tmp_path, machine, has_jack):
    others = [JACK] * has_jack
    machine.run(f"mpv {FILM} --ovc=libx264 --oac=aac -o /tmp/film.mp4")
    (tmp_path / "films").mkdir()
    (tmp_path / "films/film.mp4").write_bytes((machine.root / "tmp/film.mp4").read_bytes())
    apply(tmp_path, media_folder="films", args=["--input-ipc-server=/tmp/mpv"])
    switch_tv(machine, "off")
    start_sound(machine, *others)
    follow_quickly(machine)
    machine.run("pkill -x mpv")  # at a boot, the sound server is there before the player
    machine.wait_for("pw-link --links | grep mpv", "kiosk")
    wait_for_rounds(machine)
    player = ask_player(machine, "pid")

    set_cards(machine, *others, TV)
    switch_tv(machine, "on")
    machine.wait_for(f"pw-link --links | grep {TV}", "kiosk")
    position = ask_player(machine, "time-pos")
    wait_until(lambda: ask_player(machine, "time-pos") > position + 2)
    assert (restarts(machine), ask_player(machine, "pid")) == (1, player)


def test_an_idle_round_starts_no_more_processes_than_in_0_14_0(tmp_path, machine):
    def count(script):
        """In a namespace of its own, the latest process ID is the number of all so far."""
        note = "cat /proc/sys/kernel/ns_last_pid; [ $((i += 1)) -lt 5 ] || exit 0"
        (machine.root / "tmp/counted.sh").write_text(script.replace("sleep $TICK_S", note))
        session = "XDG_RUNTIME_DIR=/run/user/$(id -u kiosk) WAYLAND_DISPLAY=wayland-0"
        command = "unshare --pid --fork setpriv --reuid=kiosk sh /tmp/counted.sh"
        *_, before, after = machine.run(f"HOME=/home/kiosk {session} {command}").split()
        return int(after) - int(before)

    path = "core/preflight/builtin_actions/linux-kiosk/outputs.sh"
    old = subprocess.run(["git", "show", f"e7470c2:{path}"], cwd=ROOT, capture_output=True)
    if old.returncode:
        pytest.skip("this needs the Git history")
    apply(tmp_path)
    start_sound(machine, JACK)
    for wanted in ("jack", "hdmi"):  # one that is there, and one that is not
        machine.run(f"echo sound_output={wanted} >>{SETTINGS}")
        assert 0 < count((ROOT / path).read_text()) <= count(old.stdout.decode())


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
