"""In a slideshow, a file that the real mpv cannot show holds back only itself."""

import json

import pytest

from preflight.history.target_history import summarize_runs
from preflight.records.run_folders import list_runs
from tests.e2e.debian13.full.test_kiosk_folders import (
    COPIES,
    add_picture,
    apply,
)
from tests.e2e.debian13.test_kiosk_media import init
from tests.support.debian13 import TIMEOUT_S, Debian13
from tests.support.folders import write_tree
from tests.support.readme import run
from tests.support.waiting import wait_until

pytestmark = [pytest.mark.xdist_group("debian13"), pytest.mark.timeout(5 * TIMEOUT_S)]

MEDIA = f"{COPIES}/media"
SLIDESHOW = {"media_folder": "films", "slideshow": True}
DAMAGED = bytes(20_000)
LITTER = ["Thumbs.db", "hall/desktop.ini", ".DS_Store", "._a.png", "~$talk.pptx", "ppt3F2A.tmp"]
LITTER += [".~lock.talk.odp#", "#recycle/old.png", "@eaDir/a.png/thumb.jpg"]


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
