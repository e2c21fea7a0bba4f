"""The demo's kiosks, and the pictures that stand for their screens."""

import os

import pytest

from preflight.errors import TargetUnreachable
from preflight.interfaces.target import Become
from preflight.project.inventory.loader import find_project, select
from preflight.targets import make_target
from preflight_tui.command.parser import build_parser, parse
from preflight_tui.command.registry import COMMANDS
from preflight_tui.demo import fleet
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
