"""The expensive tests of ``../test_rejected_slides.py``."""

import json

from tests.e2e.debian13.full.test_kiosk_folders import (
    add_picture,
    apply,
    health_of,
    wait_for_colour,
)
from tests.e2e.debian13.test_kiosk_media import init
from tests.e2e.debian13.test_rejected_slides import (
    DAMAGED,
    MEDIA,
    SLIDESHOW,
    changed_tasks,
    files_on,
    rejected,
    running_player,
)
from tests.e2e.debian13.test_rejected_slides import machine as machine
from tests.e2e.debian13.test_rejected_slides import pytestmark as pytestmark
from tests.support.debian13 import Debian13
from tests.support.folders import write_tree
from tests.support.readme import run


def test_verdict_lasts_until_the_file_changes_or_goes(tmp_path, machine):
    add_picture(tmp_path, "a.png", "red")
    apply(tmp_path, **SLIDESHOW)
    player = running_player(machine)
    films = write_tree(tmp_path / "films", {"b.png": DAMAGED, "c.mp4": b"x", "tour.mp3": b"y"})
    assert changed_tasks(tmp_path, "apply", 1) == []
    assert machine.run("pgrep -x mpv") == player

    (films / "c.mp4").rename(films / "c [30s].mp4")
    assert changed_tasks(tmp_path, "check", 1) == []
    assert rejected(tmp_path) == ["b.png", "c [30s].mp4", "tour.mp3"]
    assert "pending" not in run(tmp_path, "preflight status")

    for name in ("b.png", "tour.png"):  # the latter makes a sound track of tour.mp3
        add_picture(tmp_path, name, "blue")
    (films / "c [30s].mp4").unlink()
    apply(tmp_path, **SLIDESHOW)
    assert machine.run(f"ls -A {MEDIA}").split() == ["a.png", "b.png", "tour.mp3", "tour.png"]
    assert rejected(tmp_path) == []


def test_last_slide_is_never_swapped_for_a_damaged_one(tmp_path, machine):
    add_picture(tmp_path, "a.png", "red")
    apply(tmp_path, **SLIDESHOW)
    films = write_tree(tmp_path / "films", {"b.png": DAMAGED, "notes.txt": b"1"})
    (films / "a.png").unlink()
    for command in ("apply", "check", "apply"):
        assert len(changed_tasks(tmp_path, command, 1)) == 1
        assert (files_on(machine), rejected(tmp_path)) == (["a.png"], ["b.png"])

    config = tmp_path / "preflight.yml"
    config.write_text(config.read_text() + "\nwarnings: {media_unplayable: warn}")
    assert "'b.png' (damaged" in apply(tmp_path, **SLIDESHOW)
    assert (files_on(machine), rejected(tmp_path)) == (["b.png", "notes.txt"], [])


def test_reviewed_apply_leaves_out_a_damaged_file(tmp_path, machine):
    add_picture(tmp_path, "a.png", "red")
    apply(tmp_path, **SLIDESHOW)
    add_picture(tmp_path, "b.png", "blue")
    films = write_tree(tmp_path / "films", {"c.mp4": DAMAGED})
    (films / "a.png").unlink()
    run(tmp_path, "preflight check site.yml --save review.json")
    assert "c.mp4" in run(tmp_path, "preflight apply --reviewed review.json", 1)
    assert (files_on(machine), rejected(tmp_path)) == (["b.png"], ["c.mp4"])


def test_damaged_film_halts_no_wave_and_is_not_soaked_again(tmp_path):
    inputs = SLIDESHOW | {"health": [health_of("player")]}
    with Debian13(tmp_path / "first") as first, Debian13(tmp_path / "second") as second:
        for kiosk in (first, second):
            kiosk.stand_in_for_systemd()
        init(tmp_path, first=first, second=second)
        add_picture(tmp_path, "a.png", "red")
        apply(tmp_path, **inputs)
        add_picture(tmp_path, "b.png", "blue")
        films = write_tree(tmp_path / "films", {"c.mp4": DAMAGED, "talk.pptx": b"PK"})
        (films / "a.png").unlink()
        output = apply(tmp_path, **inputs, flags="--waves 1,rest --soak 1s", code=1)
        assert "halt" not in output.lower()
        for kiosk in (first, second):
            wait_for_colour(kiosk, "#00f")
        # A soak would outlast the test's time limit.
        output = apply(tmp_path, **inputs, flags="--waves 1,rest --soak 2h", code=1)
        assert "'c.mp4' (damaged" in output


def test_users_own_sync_to_that_folder_deletes_nothing_excluded(tmp_path, machine):
    add_picture(tmp_path, "a.png", "red")
    machine.run(f"mkdir -p {MEDIA}; touch {MEDIA}/own.png")
    task = {"sync": {"src": "films", "dest": MEDIA, "delete": True, "exclude": ["own.png"]}}
    (tmp_path / "site.yml").write_text(json.dumps({"become": True, "tasks": [task]}))
    run(tmp_path, "preflight apply site.yml")
    assert files_on(machine) == ["a.png", "own.png"]
