"""The demo's kiosks, and the pictures that stand for their screens."""

import os
import pwd
import tempfile
from pathlib import Path

import pytest
from PIL import Image

from preflight.errors import TargetUnreachable
from preflight.interfaces.target import Become
from preflight.notes.storage import SHARED_TOP
from preflight.project.inventory.loader import find_project, select
from preflight.records.gallery import Gallery
from preflight.targets import make_target
from preflight_tui.command.parser import build_parser, parse
from preflight_tui.command.registry import COMMANDS
from preflight_tui.demo import fleet
from preflight_tui.demo.exhibits import draw_exhibits
from preflight_tui.demo.launcher import Player
from preflight_tui.demo.scenes import SCENES
from screenshots.recording import (
    ANSWERS_PICTURE,
    FOLDER,
    HOME_PICTURE,
    MAX_BYTES,
    MAX_SECONDS,
    STOPS,
)
from screenshots.wall import WALL_PICTURE
from tests.support.command import preflight


def test_every_screen_is_a_picture_of_its_own_and_never_a_real_display(tmp_path):
    folder, drawn = tmp_path / "demo", draw_exhibits()
    assert len({picture.tobytes() for picture in drawn.values()}) == 24
    fleet.install(folder)
    (folder / "kiosks/lobby-1/screen.png").unlink()
    assert preflight(folder, "screenshot").code == 1
    gallery = Gallery.of_project(folder)
    shots = gallery.read()
    assert shots.keys() == drawn.keys()
    assert "screen.png" in shots.pop("lobby-1").error
    for name, shot in shots.items():
        with Image.open(gallery.image_path(name)) as captured:
            assert (shot.status, captured.tobytes()) == ("ok", drawn[name].tobytes())


async def test_a_kiosk_never_reaches_sudo_or_the_apps_of_this_machine(tmp_path, monkeypatch):
    folder, reached = tmp_path / "the démo's folder", tmp_path / "reached"
    for name in ("sudo", "preflight-app"):
        (tmp_path / name).write_text(f"#!/bin/sh\ntouch {reached}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    fleet.install(folder)
    Player(folder / "kiosks/ocean-2").crash()
    monkeypatch.chdir(folder)
    (host,) = select(find_project(folder), ["ocean-2"])
    become = Become(user="nobody")
    picture = (folder / "kiosks/ocean-2/films/collection.png").read_bytes()
    async with make_target(host) as kiosk:
        for verb, code, shows_exhibit in [
            ("health", 1, False),
            ("restart", 0, True),
            ("health", 0, True),
            ("stop", 0, False),
            ("restart", 1, False),
            ("start", 0, True),
        ]:
            result = await kiosk.exec(f"preflight-app {verb} player", become=become)
            screen = await kiosk.get_file(f"kiosks/{host.name}/screen.png", become=become)
            assert (result.exit_code, screen == picture) == (code, shows_exhibit), verb
    assert not reached.exists()
    monkeypatch.chdir(folder / "kiosks")
    with pytest.raises(TargetUnreachable, match="in the demo's folder"):
        make_target(host)


def test_a_demo_in_the_home_shares_no_tracking_files_with_this_machine():
    home = pwd.getpwuid(os.geteuid()).pw_dir  # only the real home's tracking files are shared
    with tempfile.TemporaryDirectory(dir=home) as scratch:
        folder = Path(scratch, "demo")
        fleet.install(folder)
        (folder / "touch.yml").write_text("{targets: [lobby-1], tasks: [{shell: {cmd: 'true'}}]}")
        done = preflight(folder, "apply", "touch.yml", env={**os.environ, "HOME": home})
        assert done.code == 0, done
        (note,) = folder.rglob("notes/change-*.json")
    assert not os.path.exists(f"{SHARED_TOP}/notes/{note.name}")


def test_the_help_names_every_scenario_and_few_flags():
    text = "".join(build_parser(COMMANDS["demo"], "demo").format_help().split())
    assert ",".join(SCENES) in text
    assert "--concurrency" not in text
    assert parse(["demo", "--concurrency", "3"], "preflight").concurrency == 3


def test_the_tour_takes_every_published_picture_and_its_recording_is_short():
    pictures = {path.name for path in FOLDER.iterdir() if path.suffix in (".svg", ".png")}
    of_stops = {stop.picture for stop in STOPS if stop.picture}
    assert pictures == {ANSWERS_PICTURE, HOME_PICTURE, WALL_PICTURE.name, *of_stops}
    assert sum(stop.seconds for stop in STOPS) < MAX_SECONDS
    assert (FOLDER / "tour.gif").stat().st_size < MAX_BYTES
