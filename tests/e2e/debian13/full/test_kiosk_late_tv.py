"""The expensive tests of ``../test_kiosk_late_tv.py``."""

import json
import socket
import subprocess

import pytest

from tests.e2e.debian13.full.test_kiosk import apply
from tests.e2e.debian13.full.test_kiosk import machine as machine
from tests.e2e.debian13.test_kiosk_late_tv import (
    JACK,
    SETTINGS,
    TV,
    follow_quickly,
    restarts,
    set_cards,
    start_sound,
    switch_tv,
    wait_for_rounds,
)
from tests.e2e.debian13.test_kiosk_late_tv import pytestmark as pytestmark
from tests.support.preloaded import ROOT
from tests.support.waiting import wait_until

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
