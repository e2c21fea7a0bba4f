"""In a slideshow, a file that the real mpv cannot show holds back only itself."""

import json

import pytest

from preflight.history.target_history import summarize_runs
from preflight.records.run_folders import list_runs
from tests.e2e.debian13.full.test_kiosk_folders import (
    COPIES,
    add_picture,
    apply,
    health_of,
    wait_for_colour,
)
from tests.e2e.debian13.full.test_kiosk_media import init
from tests.support.debian13 import TIMEOUT_S, Debian13
from tests.support.folders import write_tree
from tests.support.readme import run
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(5 * TIMEOUT_S)]

MEDIA = f"{COPIES}/media"
SLIDESHOW = {"media_folder": "films", "slideshow": True}
DAMAGED = bytes(20_000)
LITTER = ["Thumbs.db", "hall/desktop.ini", ".DS_Store", "._a.png", "~$talk.pptx", "ppt3F2A.tmp"]


@pytest.fixture
def machine(tmp_path):
    with Debian13(tmp_path / "first") as machine:
        machine.stand_in_for_systemd()
        init(tmp_path, first=machine)
        yield machine


def files_on(machine):
    listing = machine.run(
        f"find {MEDIA} -name .preflight-partial -prune -o -type f -printf '%P\\n'"
    )
    return sorted(listing.splitlines())


def running_player(machine):
    """Return mpv's process ID. An apply without health checks can end before it has started."""
    wait_until(lambda: machine.try_run("pgrep -x mpv").returncode == 0, timeout_s=TIMEOUT_S)
    return machine.run("pgrep -x mpv")


def rejected(folder):
    """Return the names in the newest result that the history has for the folder's step."""
    ledger = summarize_runs(folder, list_runs(folder))["first"].read_ledger()
    results = [each for each in ledger.evidence.values() if "Copy media_folder" in each.name]
    return sorted(results[-1].rejected)


def changed_tasks(folder, command, code):
    lines = run(folder, f"preflight {command} site.yml --output json", code).splitlines()
    events = [json.loads(line) for line in lines if line.startswith("{")]
    tasks = [event for event in events if event["type"] == "task_finished"]
    assert tasks
    return [task["name"] for task in tasks if task["status"] in ("changed", "failed")]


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


def test_bad_files_and_litter_hold_nothing_back(tmp_path, machine):
    for name in ("a.png", "wrong.png"):
        add_picture(tmp_path, name, "red")
    (machine.root / MEDIA.lstrip("/")).mkdir(parents=True)
    write_tree(machine.root / MEDIA.lstrip("/"), dict.fromkeys(LITTER, b"of an earlier release"))
    films = write_tree(tmp_path / "films", dict.fromkeys(LITTER, b"x") | {"a.srt": b"1"})
    apply(tmp_path, **SLIDESHOW)
    assert files_on(machine) == ["a.png", "a.srt", "wrong.png"]

    good = (films / "a.png").read_bytes()
    (films / "wrong.png").unlink()
    add_picture(tmp_path, "new.png", "red")
    bad = ["a.png", "bus.url", "hall/it's $(cut).mp4", "talk.pptx"]
    write_tree(films, dict.fromkeys([*bad, "notes.txt"], DAMAGED))  # the notes are no film
    output = apply(tmp_path, **SLIDESHOW, code=1)
    assert [name for name in bad if name in output] == bad == rejected(tmp_path)
    assert "'bus.url' (only a shortcut" in output
    assert "wrong.png (backup kept)" in output
    assert files_on(machine) == ["a.png", "a.srt", "new.png", "notes.txt"]
    assert (machine.root / MEDIA.lstrip("/") / "a.png").read_bytes() == good

    state = f"pgrep -x mpv; find {MEDIA} -type f -printf '%P %i %C@\\n' | sort"
    running_player(machine)
    before = machine.run(state)
    assert before.count(".preflight-partial/") == 2
    write_tree(films, dict.fromkeys(LITTER, b"somebody has browsed the share"))
    assert changed_tasks(tmp_path, "apply", 1) == []
    assert (machine.run(state), rejected(tmp_path)) == (before, bad)
    assert (
        "$(cut).mp4" in run(tmp_path, "preflight slides --exit-code", 1).split("CANNOT SHOW", 1)[1]
    )

    for name in ("a.png", "new.png"):
        (films / name).unlink()
    assert "talk.pptx" in apply(tmp_path, **SLIDESHOW, code=1)
    assert machine.run(state) == before  # no slide would have remained
