"""Follow the README on the real labwc. ``vm/test_kiosk.py`` does so with a booted machine."""

import shutil

import pytest

from tests.e2e.debian13.full import test_kiosk_hours as hours
from tests.e2e.debian13.full.test_kiosk_folders import apps_on, wait_for_colour
from tests.support import readme
from tests.support.debian13 import TIMEOUT_S, Debian13
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]


def test_one_kiosk_shows_a_site_then_films_and_rests_at_night(tmp_path):
    with Debian13(tmp_path / "lobby") as machine:
        machine.stand_in_for_systemd()
        readme.write_project(tmp_path, [machine])
        readme.follow_commands(tmp_path, [machine])
        switch_to_films_with_hours(tmp_path, machine)
        pass_a_night(machine)


def switch_to_films_with_hours(folder, machine):
    (folder / "films").mkdir()
    for colour in ("blue", "red"):
        # One plain colour would count as a blank screen.
        source = f"av://lavfi:color={colour}:s=160x90:r=2:d=3,drawbox=40:20:80:50:white:fill"
        machine.run(f"mpv {source} --ovc=libx264 -o /tmp/{colour}.mp4")
        shutil.copy(machine.root / f"tmp/{colour}.mp4", folder / "films")
    inputs = ["media_folder: films", f"screen_hours: {hours.HOURS}", "hide_pointer: true"]
    playbook = (folder / "site.yml").read_text().replace("browser", "player")
    (folder / "site.yml").write_text(playbook.replace("site_folder: site", "\n      ".join(inputs)))
    readme.run(folder, "preflight apply site.yml")
    assert apps_on(machine) == ["player"]
    for colour in ("#f00", "#00f"):
        wait_for_colour(machine, colour)


def pass_a_night(machine):
    machine.start(hours.START_SOUND, "kiosk")
    hours.plug_in(machine, "tv", mute=False)
    machine.run(hours.NIGHT)
    wait_until(lambda: hours.volume(machine, "tv") == "0.40 [MUTED]", poll_s=0.5)
    machine.wait_for(hours.IS_DARK, "kiosk")

    machine.run(hours.DAY)
    wait_until(lambda: hours.volume(machine, "tv") == "0.40", poll_s=0.5)
    machine.wait_for(hours.IS_LIT, "kiosk")
    for colour in ("#f00", "#00f"):
        wait_for_colour(machine, colour)
