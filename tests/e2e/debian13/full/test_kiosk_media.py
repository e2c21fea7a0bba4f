"""In a project from ``init``, a file that the real mpv cannot show reaches no screen."""

import json

import pytest

from tests.e2e.debian13.full.test_kiosk_folders import (
    COPIES,
    add_film,
    add_picture,
    apply,
    health_of,
    wait_for_colour,
)
from tests.support.debian13 import TIMEOUT_S, Debian13
from tests.support.folders import write_tree
from tests.support.readme import run


def init(folder, **machines):
    run(folder, "preflight init")
    config = folder / "preflight.yml"
    hosts = [machine.host(name) for name, machine in machines.items()]
    config.write_text(f"inventory: {json.dumps({'hosts': hosts})}")


pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(5 * TIMEOUT_S)]


@pytest.fixture
def machine(tmp_path):
    """A machine that gets only the kiosk's step for the folder, which is much quicker."""
    with Debian13(tmp_path / "first") as machine:
        init(tmp_path, first=machine)
        task = {"sync": {"src": "films", "dest": f"{COPIES}/media"}}
        (tmp_path / "site.yml").write_text(json.dumps({"become": True, "tasks": [task]}))
        yield machine


def copy(folder, code=0):
    return " ".join(run(folder, "preflight apply site.yml", code).split())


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


def test_only_what_will_not_show_is_left_out(tmp_path, machine):
    add_picture(tmp_path, "known by its suffix.tga", "red")
    names = ["a.srt", "notes.txt", "Thumbs.db", "a.THM", "desktop.ini", "$(cut).mp4", "sale.pdf"]
    names += ["a.sbv", "a.md5", "SHA256SUMS", "a.rtf", "known by its suffix.de.wav", "notes.wav"]
    films = write_tree(tmp_path / "films", dict.fromkeys(names, b"x"))
    assert "'sale.pdf' (export" in copy(tmp_path, 1)
    (films / "sale.pdf").unlink()
    assert "films: '$(cut).mp4', 'notes.wav' (damaged" in copy(tmp_path, 1)
    left_out = {"sale.pdf", "$(cut).mp4", "notes.wav"}
    copied = {*names, "known by its suffix.tga"} - left_out
    assert set(machine.run(f"ls {COPIES}/media").splitlines()) == copied

    config = tmp_path / "preflight.yml"
    config.write_text(config.read_text() + "\nwarnings: {media_unplayable: warn}")
    assert "films: '$(cut).mp4', 'notes.wav' (damaged" in copy(tmp_path)
    assert "media_unplayable" not in copy(tmp_path)  # no film is opened again

    config.write_text(config.read_text().replace("unplayable: warn", "unplayable: error"))
    add_film(tmp_path, machine, "$(cut).mp4", "red")
    add_picture(tmp_path, "sale.png", "red")
    assert "media_unplayable" not in copy(tmp_path)
    for name in "$(cut).mp4", "sale.png":
        on_machine = machine.root / COPIES.lstrip("/") / "media" / name
        assert on_machine.read_bytes() == (films / name).read_bytes()
