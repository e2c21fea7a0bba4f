"""The Linux playbooks of ``docs/example``, on the real labwc, Chromium, mpv and Xwayland."""

import shutil
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest
import yaml
from PIL import Image

from tests.support.debian13 import SCREEN_SIZE, TIMEOUT_S, Debian13
from tests.support.example import copy_example
from tests.support.readme import run

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(3 * TIMEOUT_S)]

NO_UPDATES = "--skip-tags updates"  # their timers need the real systemd


@pytest.fixture
def machine(tmp_path):
    with Debian13(tmp_path / "machine") as machine:
        machine.stand_in_for_systemd()
        yield machine


def write_museum(folder, host, *, is_open):
    """Copy the example. The lab has no clock of its own, so the hours move instead."""
    copy_example(folder, {host["name"]: host})
    project = yaml.safe_load((folder / "preflight.yml").read_text())
    opens = datetime.now(ZoneInfo(project["vars"]["time_zone"])).hour + (-2 if is_open else 6)
    project["vars"]["opening_hours"] = [f"{opens % 24}:00-{(opens + 6) % 24}:00"]
    (folder / "preflight.yml").write_text(yaml.safe_dump(project))


def set_up(folder, playbook, name):
    """Apply the playbook, see that nothing is left to change, and return the screen's picture."""
    flags = f"{playbook} -t {name} {NO_UPDATES}"
    assert "health: healthy" in run(folder, f"preflight apply {flags} --soak 0")
    run(folder, f"preflight check {flags} --exit-code")
    run(folder, f"preflight screenshot -t {name}")
    with Image.open(folder / f".preflight/screenshots/{name}.png") as image:
        return image.convert("RGB")


def corners(picture):
    width, height = picture.size
    return [picture.getpixel((x, y)) for x in (2, width - 3) for y in (2, height - 3)]


def test_upright_browser_shows_its_page(tmp_path, machine):
    write_museum(tmp_path, machine.host("lobby-2"), is_open=True)
    machine.run("echo '<body bgcolor=green><h1>Welcome to the lobby</h1>' >/srv/lobby.html")
    (tmp_path / "group_vars/browsers.yml").write_text("page: /srv/lobby.html")
    picture = set_up(tmp_path, "site.yml", "lobby-2")
    assert picture.size == SCREEN_SIZE[::-1]
    assert corners(picture) == [(0, 128, 0)] * 4


def test_player_is_set_up_at_night_and_outlasts_an_empty_folder(tmp_path, machine):
    write_museum(tmp_path, machine.host("cinema"), is_open=False)
    machine.run("mpv av://lavfi:testsrc=s=160x90:r=1:d=60 --ovc=libx264 -o /tmp/film.mp4")
    shutil.copy(machine.root / "tmp/film.mp4", tmp_path / "films/first.mp4")
    set_up(tmp_path, "players.yml", "cinema")
    assert "--volume=70" in machine.run("pgrep -ax mpv")
    machine.run("rm $XDG_RUNTIME_DIR/preflight-woken", "kiosk")  # as after five minutes
    machine.wait_for("wlopm | grep ' off$'", "kiosk")

    (tmp_path / "films/first.mp4").unlink()
    send_films = "preflight apply players.yml -t cinema --tags films --soak 0"
    assert "folder_emptied" in run(tmp_path, send_films, code=1)
    assert machine.run("ls /var/lib/preflight-kiosk/media") == "first.mp4"


def test_exhibit_fills_the_screen(tmp_path, machine):
    write_museum(tmp_path, machine.host("minerals"), is_open=True)
    (tmp_path / "builds/crystal/settings.conf").write_text("frame_seconds=0.5\n")  # saves CPU time
    picture = set_up(tmp_path, "exhibits.yml", "minerals")
    assert corners(picture) == [(0, 0, 128)] * 4


def test_sign_always_has_a_slide(tmp_path, machine):
    write_museum(tmp_path, machine.host("foyer"), is_open=True)
    assert (0, 0, 0) not in corners(set_up(tmp_path, "signs.yml", "foyer"))
