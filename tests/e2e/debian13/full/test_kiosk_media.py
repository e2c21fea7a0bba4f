"""The expensive tests of ``../test_kiosk_media.py``."""

from tests.e2e.debian13.full.test_kiosk_folders import (
    COPIES,
    add_film,
    apply,
    health_of,
    wait_for_colour,
)
from tests.e2e.debian13.test_kiosk_media import copy, init
from tests.e2e.debian13.test_kiosk_media import machine as machine
from tests.e2e.debian13.test_kiosk_media import pytestmark as pytestmark
from tests.support.debian13 import Debian13
from tests.support.folders import write_tree


def test_damaged_film_changes_no_screen_and_the_mended_one_both(tmp_path):
    inputs = {"media_folder": "films", "health": [health_of("player")]}
    with Debian13(tmp_path / "first") as first, Debian13(tmp_path / "second") as second:
        machines = first, second
        for kiosk in machines:
            kiosk.stand_in_for_systemd()
        init(tmp_path, first=first, second=second)
        add_film(tmp_path, first, "a.mp4", "red")
        apply(tmp_path, **inputs)
        shown = f"pgrep -x mpv; sha256sum {COPIES}/media/*"
        before = [kiosk.run(shown) for kiosk in machines]

        add_film(tmp_path, first, "a.mp4", "blue")
        film = tmp_path / "films/a.mp4"
        whole = film.read_bytes()
        film.write_bytes(whole[:500])
        for _ in range(2):
            assert "'a.mp4' (damaged" in apply(
                tmp_path, **inputs, flags="--waves 1,rest --soak 0", code=1
            )
            assert [kiosk.run(shown) for kiosk in machines] == before

        film.write_bytes(whole)
        first.run(f"cp /tmp/film.mp4 {COPIES}/media/by-hand.mp4")
        apply(tmp_path, **inputs, flags="--waves 1,rest --soak 0")
        for kiosk in machines:
            wait_for_colour(kiosk, "#00f")
        first.run(f"test -f {COPIES}/media.saved/001_*/by-hand.mp4")

        film.write_bytes(whole[:500])
        apply(tmp_path, **inputs, flags="--waves 1,rest --soak 0", code=1)
        apply(tmp_path, url="about:blank", flags="--waves rest --soak 0")  # the emergency notice


def test_mpv_that_hangs_gives_no_verdict(tmp_path, machine):
    (machine.root / "usr/bin/mpv").write_text("#!/bin/sh\nid -un >/tmp/asked; exec sleep 999")
    write_tree(tmp_path / "films", {"a.mp4": b"x"})
    copy(tmp_path)
    assert machine.run(f"cat /tmp/asked; ls {COPIES}/media") == "nobody\na.mp4"
