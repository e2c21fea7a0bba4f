"""``screen_hours`` on a booted Debian 13, with an emulated monitor and sound card."""

import base64
import json

from tests.support.kiosk_vm import KioskMachine
from tests.support.vm import DESKTOP_VM, VmProject
from tests.support.waiting import wait_until

pytestmark = DESKTOP_VM

HOURS = ["tue-sun 09:30-18:00"]
POWER = "cat /sys/class/drm/card*-Virtual-1/dpms"
WPCTL = "runuser -u kiosk -- env XDG_RUNTIME_DIR=/run/user/$(id -u kiosk) wpctl"
VOLUME = f"{WPCTL} get-volume @DEFAULT_AUDIO_SINK@"
SAVED_MUTE = "grep -E 'output.*\"mute\": ?{}' /home/kiosk/.local/state/wireplumber/default-routes"


def test_hours_switch_picture_and_sound_across_boots(tmp_path):
    def apply(*flags, colour="red", health=(), **inputs):
        app = {"name": "logo", "username": "kiosk", "desktop": "labwc", "command": "/usr/bin/xlogo"}
        tasks = [
            {"timezone": {"name": "Asia/Tokyo"}},
            {"uses": "preflight/linux-kiosk", "with": inputs},
            {
                "uses": "preflight/linux-app",
                "with": {**app, "args": ["-fg", colour, "-geometry", "600x600"]},
            },
        ]
        playbook = {"become": True, "tasks": tasks, "health": health}
        (tmp_path / "play.yml").write_text(json.dumps(playbook))
        return project.run("apply", *flags)

    def wait_for(power, volume):
        machine.wait_for(f'[ "$({POWER}) $({VOLUME})" = "{power} Volume: {volume}" ]')

    with KioskMachine("installed", tmp_path / "vm") as machine:
        project = VmProject(tmp_path, machine)
        machine.run("mv /usr/bin/pactl /root")  # which a bare kiosk lacks
        machine.set_clock("2030-01-01 12:00 +0900")  # a Tuesday
        apply(screen_hours=HOURS)
        machine.wait_for(f"{WPCTL} inspect @DEFAULT_AUDIO_SINK@ | grep alsa_output")
        machine.run(f"{WPCTL} set-volume @DEFAULT_AUDIO_SINK@ 0.7")
        wait_for("On", "0.70")

        machine.set_clock("2030-01-01 18:00 +0900")
        wait_for("Off", "0.70 [MUTED]")
        machine.wait_for(f"{SAVED_MUTE.format('true')} && sync")
        machine.cut_power()
        wait_for("Off", "0.70 [MUTED]")

        health = [{"screen": {"min_content": "5%", "frames": 10}}]
        output = apply(
            "--waves", "1,rest", "--soak", "0", colour="blue", health=health, screen_hours=HOURS
        )
        assert "health: healthy" in output
        assert machine.run(f"{POWER}; {VOLUME}") == "On\nVolume: 0.70 [MUTED]"

        machine.set_clock("2030-01-02 09:30 +0900")
        wait_for("On", "0.70")

        machine.set_clock("2030-01-07 12:00 +0900")  # a Monday
        wait_for("Off", "0.70 [MUTED]")  # once the wake has ended
        apply()
        wait_for("On", "0.70")

        machine.run("mv /root/pactl /usr/bin")
        apply(screen_hours=HOURS)
        wait_for("Off", "0.70 [MUTED]")
        machine.wait_for(SAVED_MUTE.format("true"))
        project.converge({"uses": "preflight/linux-kiosk", "with": {"state": "absent"}})
        machine.run(f"! {SAVED_MUTE.format('true')}")
        assert machine.run(POWER) == "On"


def test_film_fills_the_screen_after_a_boot_before_opening_time(tmp_path):
    def is_blue_all_over():
        picture = machine.picture()
        corners = [(5, 5), (picture.width - 5, picture.height - 5)]
        return all(red < 50 and blue > 200 for red, _, blue in map(picture.getpixel, corners))

    with KioskMachine("installed", tmp_path / "vm", slow_clock=True) as machine:
        machine.run("mpv av://lavfi:color=blue:s=160x120:r=2:d=9 --ovc=libx264 -o /tmp/a.mp4")
        (tmp_path / "films").mkdir()
        (tmp_path / "films/a.mp4").write_bytes(base64.b64decode(machine.run("base64 /tmp/a.mp4")))
        inputs = {"media_folder": "films", "screen_hours": HOURS}
        playbook = {"become": True, "tasks": [{"uses": "preflight/linux-kiosk", "with": inputs}]}
        (tmp_path / "play.yml").write_text(json.dumps(playbook))
        machine.set_clock("2030-01-01 07:00")  # a Tuesday
        VmProject(tmp_path, machine).run("apply")
        machine.run("sync")

        machine.cut_power()
        machine.wait_for(f'[ "$({POWER})" = Off ] && preflight-app health player')
        machine.set_clock("2030-01-01 09:30")
        machine.wait_for(f'[ "$({POWER})" = On ]')
        wait_until(is_blue_all_over, lambda: f"see {tmp_path}/vm/screen.png", 180, poll_s=2)
