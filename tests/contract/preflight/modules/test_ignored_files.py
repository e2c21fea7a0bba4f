"""A checkout deletes only the films that it has applied, and undoes no other's unnoticed."""

import json
import os
import shutil
import subprocess
from functools import partial

import pytest

from preflight.events.warning_gate import WarningGate
from preflight.interfaces.module import RunEnvironment
from preflight.interfaces.transfers import Transfers
from preflight.notes.folders import (
    FileHistory,
)
from preflight.sources.sync_memory import SyncMemory
from preflight.warnings.policy import WarningPolicy
from tests.support.folders import read_tree, write_tree
from tests.support.site import Site


@pytest.fixture(autouse=True)
def notes(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    return tmp_path / "state"


@pytest.fixture
def player(tmp_path):
    return tmp_path / "player"


GUARDS = ("folder_emptied", "older_version", "others_files_deleted")
BY_NAME = b"*.mp4\n*.log\n"


def clone(folder, *films, ignore=BY_NAME):
    """Make a new checkout in ``folder``, with a playlist and these films."""
    shutil.rmtree(folder, ignore_errors=True)
    write_tree(folder, {".gitignore": ignore, "films/list": b"", ".preflight/.gitignore": b"*"})
    write_tree(folder / "films", {name: name.encode() for name in films})
    subprocess.run(["git", "init", "-q", "--template=", folder], check=True)
    return folder


def share_notes(*sites, home):
    """Let checkouts log in to the same account of the local target."""
    home.mkdir()
    for site in sites:
        (site.folder / "home").symlink_to(home)


def files(folder):
    return {name for name, data in read_tree(folder).items() if data is not None}


@pytest.fixture(autouse=True)
def remarks(bench):
    """Collect the plain lines with the task's output. Without ``forbid``, the guards only warn."""
    forbid(bench)


def collect(bench, events, event):
    events.append(event)
    if getattr(event, "level", "") == "info":
        bench.lines.append(("info", event.summary))


@pytest.fixture
def sync(bench, player):
    async def run(checkout, *, remembers=True, old_review=False, dry_run=False, **params):
        memory = SyncMemory(checkout if remembers else None)
        bench.change_context(transfers=Transfers(memory=memory, has_old_review=old_review))
        bench.change_context(dry_run=dry_run)
        bench.lines.clear()
        task = {"src": f"{checkout}/films", "dest": str(player), "delete": True}
        await (bench.check if dry_run else bench.apply)("sync", **task | params)
        return files(player) - {"list"}

    return run


@pytest.fixture
def copy(bench, player):
    async def run(checkout, *names, dest=player, old_review=False, dry_run=False, **params):
        """Do what the runner does for a loop of ``file`` tasks."""
        transfers = Transfers(memory=SyncMemory(checkout), has_old_review=old_review)
        bench.change_context(transfers=transfers, dry_run=dry_run)
        bench.lines.clear()
        for name in names:
            task = {"src": f"{checkout}/films/{name}", "dest": f"{dest}/{name}"} | params
            check = await bench.check("file", **task)
            if check.needs_change and not dry_run:
                bench.change_context(checked_state=check.state)
                await bench.apply("file", **task)
        for pending in transfers.pending_notes.values():
            assert await pending.write(bench.target) == []

    return run


def forbid(bench, *warnings):
    """Make the warnings errors, and return the list that collects the task's events."""
    gate, events = WarningGate(), []
    gate.policy = WarningPolicy(dict.fromkeys(GUARDS, "warn") | dict.fromkeys(warnings, "error"))
    bench.change_context(
        run=RunEnvironment(warning_gate=gate), emit=partial(collect, bench, events)
    )
    return events


def test_checkout_may_take_back_its_own_version_after_losing_its_memory():
    history = FileHistory().then("first", "anna").then("second", "anna")
    assert not history.is_undone_by("first", "anna", None)
    assert history.is_undone_by("first", "ben", None)


async def test_file_brings_back_an_older_version_at_the_level_warn(copy, bench, tmp_path, player):
    anna, bob = clone(tmp_path / "anna"), clone(tmp_path / "bob", "a.mp4")
    write_tree(player, {"a.mp4": b"a.mp4"})
    await copy(write_tree(anna, {"films/a.mp4": b"exported again"}), "a.mp4")
    await copy(bob, "a.mp4", dry_run=True, old_review=True)
    assert not bench.lines
    for dry_run, left in (True, b"exported again"), (False, b"a.mp4"):
        await copy(bob, "a.mp4", dry_run=dry_run)
        assert "file brings back a version of a.mp4" in str(bench.lines)
        assert (player / "a.mp4").read_bytes() == left


async def test_error_of_git_deletes_nothing_in_doubt(sync, bench, tmp_path, player, monkeypatch):
    write_tree(player, {"a.mp4": b"", "old.html": b""})
    fresh = clone(tmp_path / "fresh")
    monkeypatch.setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
    monkeypatch.setenv("GIT_CONFIG_NOSYSTEM", "1")
    assert await sync(fresh) == {"a.mp4", "old.html"}
    assert "dubious ownership" in str(bench.lines)
    monkeypatch.delenv("GIT_TEST_ASSUME_DIFFERENT_OWNER")
    assert await sync(fresh) == {"a.mp4"}


@pytest.mark.parametrize(
    ("ignore", "theirs", "mine"),
    [(b"films/", "tour", "tour/a.mp4"), (BY_NAME, "tour/a.mp4", "tour")],
)
def test_kept_file_in_the_way_is_refused_before_any_change(tmp_path, player, ignore, theirs, mine):
    anna, bob = team(tmp_path, player, ignore=ignore)
    write_tree(bob.folder / "films", {theirs: b"the only copy"})
    bob.apply()
    before = read_tree(player)
    write_tree(anna.folder / "films", {mine: b"new", "list": b"edited"})
    refusal = " ".join(anna.apply(code=1).split())
    assert "use another name in films" in refusal
    assert "[others_files_deleted]" in refusal
    assert read_tree(player) == before
    (anna.folder / "films/tour").rename(anna.folder / "films/walk")
    anna.apply()
    assert files(player) == {"list", "a.mp4", theirs, mine.replace("tour", "walk")}


def test_review_names_the_films_that_a_clone_lacks_as_the_cause(tmp_path, player):
    mine = Site(clone(tmp_path / "mine", "a.mp4"))
    mine.playbook({"sync": {"src": "films", "dest": str(player)}})
    mine.run("check", "site.yml", "--save", "review.json")
    (mine.folder / "films/a.mp4").unlink()
    refusal = mine.run("apply", "--reviewed", "review.json", code=3)
    assert "the source films is missing files that it had in the review" in refusal


def team(tmp_path, player, **options):
    """Return two checkouts with the same film, and the default levels of all warnings."""
    sites = [Site(clone(tmp_path / name, "a.mp4", **options)) for name in ("anna", "bob")]
    share_notes(*sites, home=tmp_path / "home")
    for site in sites:
        site.playbook({"sync": {"src": "films", "dest": str(player), "delete": True}})
    return sites


def test_project_can_still_make_kept_files_an_error_or_hide_them(tmp_path, player):
    anna, bob = team(tmp_path, player)
    settings = json.loads(anna.read("preflight.yml"))
    anna.write(
        "preflight.yml", json.dumps(settings | {"warnings": {"ignored_files_kept": "error"}})
    )
    bob.write("films/b.mp4", "b")
    bob.apply()
    anna.write("films/list", "edited")
    assert "[ignored_files_kept]" in " ".join(anna.apply(code=1).split())
    assert (player / "list").read_text() == ""
    assert "delete leaves" not in anna.apply("--ignore-warning", "ignored_files_kept")


def test_a_retry_of_that_run_does_not_delete_a_later_film(tmp_path, player):
    anna, bob = team(tmp_path, player)
    for site in (anna, bob):
        site.playbook(
            {"name": "Online", "shell": {"script": f"test -e {tmp_path}/online"}},
            {"name": "Films", "sync": {"src": "films", "dest": str(player), "delete": True}},
            {"name": "Restart", "shell": {"script": "true"}, "on_change": ["Films"]},
        )
    anna.apply("--ignore-warning", "folder_emptied,others_files_deleted,checkout_outdated", code=1)
    (tmp_path / "online").touch()
    bob.write("films/b.mp4", "b")
    bob.apply()
    assert "a retry would undo" in anna.run("retry", code=3)
    assert files(player) == {"list", "a.mp4", "b.mp4"}


async def test_wholly_ignored_source_spares_the_films_of_both_kinds_of_note(
    sync, bench, tmp_path, player
):
    write_tree(player, {"b.mp4": b"b.mp4"})
    await sync(clone(tmp_path / "anna", "a.mp4"))
    await sync(clone(tmp_path / "bob", "b.mp4", ignore=b"films/"), delete=False)
    forbid(bench, "others_files_deleted")
    assert await sync(clone(tmp_path / "job", ignore=b"films/")) == {"a.mp4", "b.mp4"}
