"""The recipes of "Run your own app" and those for sound and resolution, on linux-kiosk."""

import json
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import yaml

from tests.e2e.debian13.full.test_kiosk import POLICY, machine
from tests.e2e.debian13.full.test_kiosk_hours import (
    DAY,
    HOURS,
    IS_DARK,
    IS_LIT,
    NIGHT,
    START_SOUND,
    plug_in,
    volume,
)
from tests.support.debian13 import TIMEOUT_S
from tests.support.pages import blocks
from tests.support.readme import run
from tests.support.vnc import CONTROL, view
from tests.support.waiting import wait_until

__all__ = ["machine"]

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]

APPLY, CHECK = "preflight apply site.yml", "preflight check site.yml --exit-code"
OLD_RESOLUTION = Path(__file__).parents[2] / "stored/resolution_recipe_4a449d3.yml"
RED, GREEN, BLUE = (255, 0, 0), (0, 255, 0), (0, 0, 255)
SERVER = """require("http").createServer((_, answer) => answer.end(`<!doctype html>
  <body bgcolor=%s onkeyup="if (event.key == 'b') document.bgColor = 'blue'">Quiz`)
).listen(8080, "127.0.0.1")"""


def recipe(words, page="docs/guides/own-app.md"):
    (text,) = (text for text in blocks(page, "yaml") if words in text)
    return yaml.safe_load(text)


def kiosk(**inputs):
    return {"uses": "preflight/linux-kiosk", "with": inputs}


def write(folder, tasks, health=(), **variables):
    playbook = {"become": True, "vars": variables, "health": health, "tasks": tasks}
    (folder / "site.yml").write_text(json.dumps(playbook))


def build(folder, name, text):
    path = folder / "builds" / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def converge(folder, *, is_dark=False):
    warnings = [line for line in run(folder, APPLY).splitlines() if "warning:" in line]
    others = [line for line in warnings if "host_not_verified" not in line]
    assert ["screen_dark" in line for line in others] == ([True] if is_dark else []), others
    run(folder, CHECK)


def wait_for_colour(viewer, colour):
    """Look where a browser that is not locked has its address bar."""
    wait_until(lambda: viewer.picture().getpixel((640, 60)) == colour, poll_s=0.5)


def test_server_shows_each_build_in_the_locked_browser_and_to_a_viewer(tmp_path, machine):
    playbook = recipe("server.js")
    playbook["tasks"][0]["with"]["screen_hours"] = HOURS
    tasks = playbook["tasks"] + recipe("wayvnc")["tasks"]
    write(tmp_path, tasks, playbook["health"])
    build(tmp_path, "quiz/server.js", SERVER % "red")
    converge(tmp_path)
    machine.run(f"test -r {POLICY}; pgrep -ax chromium | grep -e --force-app-mode", "kiosk")
    assert machine.run("ss -Hltn sport 5900 | awk '{ print $4 }'") == "127.0.0.1:5900"
    with view(machine) as viewer:
        wait_for_colour(viewer, RED)
        viewer.press(CONTROL, ord("n"))
        run(tmp_path, "preflight screenshot")
        viewer.press(ord("b"))  # a new window would take this key
        wait_for_colour(viewer, BLUE)

    machine.run(NIGHT)
    # While wayvnc controls a monitor, wlopm calls it off. Only a dark one gives no picture.
    machine.wait_for("! grim /dev/null", "kiosk")
    build(tmp_path, "quiz/server.js", SERVER % "lime")
    run(tmp_path, APPLY)
    with view(machine) as viewer:
        wait_for_colour(viewer, GREEN)
    machine.wait_for("! grim /dev/null", "kiosk")


def test_resolution_keeps_the_rotation_and_waits_for_the_morning(tmp_path, machine):
    def wait_for_size(size):
        machine.wait_for(f"grim -t ppm - | sed -n 2p | grep -x '{size}'", "kiosk")

    (task,) = yaml.safe_load(OLD_RESOLUTION.read_text())
    tasks = [kiosk(rotate=90, screen_hours=HOURS), task]
    # A virtual monitor has no list of modes. vm/test_kiosk_resolution.py runs the printed flag.
    probe = task["with"]["probe"]
    printed, probe[2] = probe[2], probe[2].replace("--mode", "--custom-mode")
    write(tmp_path, tasks, resolution="800x600")
    converge(tmp_path)
    wait_for_size("600 800")
    refused = machine.try_run(printed.replace("$0", "123x456"), "kiosk")
    assert (refused.returncode, "unknown mode" in refused.stderr) == (1, True)

    machine.run(NIGHT)
    machine.wait_for(IS_DARK, "kiosk")
    machine.run("pkill -STOP -x hours.sh")  # it would hide a wake, by darkening the screen again
    health = [{"shell": {"cmd": "preflight-app", "args": ["health", "resolution"]}}]
    write(tmp_path, tasks, health, resolution="1024x768")
    converge(tmp_path, is_dark=True)
    machine.wait_for(IS_DARK, "kiosk")
    machine.run(f"{DAY}; pkill -CONT -x hours.sh")
    wait_for_size("768 1024")

    machine.run("systemctl restart preflight-kiosk")
    wait_for_size("768 1024")


def test_volume_is_set_at_night_without_sound_or_drift(tmp_path, machine):
    def start_sound():
        """Do what systemd and the sound cards do when the session begins."""
        machine.wait_for("pgrep -x -u kiosk labwc")
        machine.start(START_SOUND, "kiosk")
        for name in ("speaker", "tv"):
            plug_in(machine, name, mute=False)
        wait_until(lambda: volume(machine, "tv") == "0.40 [MUTED]")
        machine.run("pkill -STOP -x hours.sh")  # it would hide an unmute, by muting again
        machine.start("pipewire-pulse", "kiosk")

    machine.run(NIGHT)
    tasks = [kiosk(screen_hours=HOURS), *recipe("name: Sound tools", "docs/guides/desktop.md")]
    write(tmp_path, tasks, sound_output="tv", volume=63)
    run(tmp_path, CHECK, 4)
    with ThreadPoolExecutor(1) as thread:
        sound = thread.submit(start_sound)
        run(tmp_path, APPLY)
        sound.result()
    assert volume(machine, "tv") == "0.63 [MUTED]"
    machine.run(r"wpctl status --name | grep -E '\* +[0-9]+\. tv .*MUTED'", "kiosk")
    run(tmp_path, CHECK)
    run(tmp_path, f"{CHECK} -e sound_output=sleeping-tv")

    machine.run(f"{DAY}; pkill -CONT -x hours.sh")
    wait_until(lambda: volume(machine, "tv") == "0.63")
    machine.wait_for(IS_LIT, "kiosk")
    run(tmp_path, CHECK)
    run(tmp_path, f"{CHECK} -e sound_output=sleeping-tv", 4)


def test_closed_exhibit_is_black_and_healthy_and_skips_its_nightly_restart(tmp_path, machine):
    playbook = recipe("if closed")
    tasks = [kiosk(hide_pointer=True), *playbook["tasks"]]
    nightly = "env -i PATH=/usr/bin:/bin " + recipe("cron:")["tasks"][-1]["cron"]["job"]
    build(tmp_path, "crystal/start.sh", "#!/bin/sh\nexec mpv --vo=wlshm av://lavfi:testsrc=r=2\n")
    write(tmp_path, tasks, playbook["health"], closed=True)
    converge(tmp_path)
    machine.run(f"{nightly}; ! pgrep -x mpv")
    assert machine.run(r"grim -t ppm - | tr -d '\0'", "kiosk") == "P6\n1280 720\n255"

    write(tmp_path, tasks, playbook["health"])
    converge(tmp_path)
    before = machine.run("pgrep -x mpv")
    machine.run(nightly)
    machine.wait_for(f"pgrep -x mpv | grep -vx {before}")
