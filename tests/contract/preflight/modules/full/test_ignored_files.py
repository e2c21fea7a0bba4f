"""The expensive tests of ``../test_ignored_files.py``."""

import json
import os
import re
import shutil
import subprocess
from random import Random
from zipfile import ZipFile

import pytest

from preflight import builtin_actions
from preflight.errors import ModuleError
from preflight.interfaces.module import RunEnvironment
from preflight.interfaces.transfers import Transfers
from preflight.modules.apps import records
from preflight.notes.folders import (
    REMOVED,
    FileHistory,
    FolderNote,
    Group,
    Keys,
    after_apply,
    name_key,
    read_folder_note,
    write_folder_note,
)
from preflight.sources import digests, git_ignored
from preflight.sources.sync_memory import BUNDLED_ORIGIN, SyncMemory
from tests.contract.preflight.modules.test_ignored_files import (
    BY_NAME,
    GUARDS,
    clone,
    files,
    forbid,
    share_notes,
    team,
)
from tests.contract.preflight.modules.test_ignored_files import copy as copy
from tests.contract.preflight.modules.test_ignored_files import notes as notes
from tests.contract.preflight.modules.test_ignored_files import player as player
from tests.contract.preflight.modules.test_ignored_files import remarks as remarks
from tests.contract.preflight.modules.test_ignored_files import sync as sync
from tests.support.folders import read_tree, write_tree
from tests.support.site import Site
from tests.support.stub_programs import write_program

ALL_BUT_EXCEPTIONS = b"/films/*\n!/films/list\n!*.html\n!/films/en/\n" + BY_NAME


@pytest.fixture
def upload(sync, copy, bench, tmp_path):
    async def run(module, checkout, version, players, *, on_purpose=False):
        """Apply a version of a.mp4 in a strict project. Return the players that hold it back."""
        write_tree(checkout, {"films/a.mp4": version.encode()})
        held_back = ""
        for name in players:
            events, dest = forbid(bench, "older_version"), tmp_path / name
            if on_purpose:
                gate = bench.ctx.run.warning_gate
                gate.policy = gate.policy.ignoring(["older_version"])
            if module == "sync":
                await sync(checkout, dest=str(dest))
            else:
                await copy(checkout, "a.mp4", dest=dest)
            is_warned = f"{module} does not bring back a version" in str(events)
            assert is_warned == ((dest / "a.mp4").read_text() != version)
            held_back += name if is_warned else ""
        return held_back

    return run


def note_exchanges(bench):
    return len([script for script in bench.target.scripts if "/notes" in script])


def apply_bundle(site, code=0):
    site.run("stage", "site.yml", "--bundle-output-dir", "out")
    (bundle,) = (site.folder / "out").glob("*.zip")
    return site.run("apply", "--bundle", str(bundle), "-t", "here", code=code)


def state_of(site):
    (target,) = json.loads(site.run("status", "--output", "json"))
    return target["state"]


@pytest.mark.parametrize(("seed", "is_strict"), [(0, False), (1, False), (0, True), (2, True)])
async def test_generated_histories(sync, bench, tmp_path, player, seed, is_strict):
    random, ignore = Random(seed), BY_NAME if seed == 0 else ALL_BUT_EXCEPTIONS
    checkouts = [clone(tmp_path / name, ignore=ignore) for name in "abc"]
    films, pages = ["1.mp4", "2.mp4", "en/3.mp4"], set()
    mine = {checkout: {} for checkout in checkouts}  # the content of each film
    applied = {checkout: {} for checkout in checkouts}
    playing, changed_by, seen = {}, {}, set()
    await sync(checkouts[0])
    for _ in range(25):
        checkout = random.choice(checkouts)
        if random.random() < 0.1:
            clone(checkout, ignore=ignore)
            applied[checkout] = {}
            changed_by = {film: by for film, by in changed_by.items() if by != checkout}
        source, own, had = checkout / "films", mine[checkout], applied[checkout]
        for film in films:
            if random.random() < 0.4:
                own[film] = random.choice([b"one", b"two", b"three", None, None])
        own = {film: data for film, data in own.items() if data}
        pages ^= {random.choice(["a.html", "en/b.html"])}
        shutil.rmtree(source)
        write_tree(source, own | {name: name.encode() for name in ("list", *pages)})
        if random.random() < 0.4:
            write_tree(player, {random.choice(["player.log", "cache/thumb.mp4"]): b""})

        known = {film for film in playing if had.get(film) == playing[film]}
        known |= {film for film, by in changed_by.items() if by == checkout}
        old = {film for film in own if own[film] != playing.get(film) and (film, own[film]) in seen}
        older, kept = old - known, playing.keys() - own.keys() - known
        loses_all = ignore != BY_NAME and not own and bool(playing.keys() - kept)
        strays = files(player) - {"list", "a.html", "en/b.html", *films}
        events = forbid(bench, *(["older_version"] if is_strict else []))
        if is_strict:
            kept_too = older & playing.keys()
            own = {film: own[film] for film in own.keys() - older}
        else:
            kept_too = set()
        is_check = random.random() < 0.2
        replaced = {film for film in own.keys() & playing.keys() if own[film] != playing[film]}
        if not is_check:
            before, playing = playing, {film: playing[film] for film in kept | kept_too} | own
            by_stick = {
                film: own[film] for film in sorted(own.keys() - old) if random.random() < 0.3
            }
            write_tree(player, by_stick)
            replaced -= by_stick.keys()
            changed_by |= {
                film: checkout for film in films if before.get(film) != playing.get(film)
            }
            applied[checkout] = own
            seen |= playing.items()

        saved_before = len(list(player.parent.glob("player.saved/*")))
        left = await sync(checkout, dry_run=is_check)
        assert {film: (player / film).read_bytes() for film in left & {*films}} == playing
        assert is_check or left == playing.keys() | pages
        assert ("delete leaves" in str(bench.lines)) == bool(kept)
        assert ("brings back" in str(bench.lines)) == bool(older and not is_strict)
        assert ("does not bring back" in str(events)) == bool(older and is_strict)
        assert ("none of its Git-ignored files left" in str(bench.lines)) == loses_all
        assert all(kind == "info" for kind, line in bench.lines if "delete leaves" in line)
        assert "others_files_deleted" not in str(bench.lines)
        saved_now = len(list(player.parent.glob("player.saved/*"))) > saved_before
        assert saved_now == bool(((kept and strays) or replaced - known) and not is_check)


@pytest.mark.parametrize("seed", [13, 16])  # these reach players that never had the version
async def test_generated_histories_of_a_fleet(upload, tmp_path, seed):
    """Each checkout applies its latest export to some players, and none gets one a second time."""
    random = Random(seed)
    checkouts = [clone(tmp_path / name) for name in "abc"]
    exported, played = {}, {name: [] for name in "123"}
    for step in range(16):
        checkout = random.choice(checkouts)
        if checkout not in exported or random.random() < 0.3:
            exported[checkout] = step
        version, players = exported[checkout], random.sample("123", random.randint(1, 3))
        held_back = await upload(random.choice(["sync", "file"]), checkout, str(version), players)
        assert held_back == "".join(name for name in players if version in played[name][:-1])
        for name in players:
            played[name] += [version] * (version not in played[name])


@pytest.mark.parametrize("seed", range(2))
async def test_generated_histories_of_a_wholly_ignored_folder(sync, bench, tmp_path, player, seed):
    random = Random(seed)
    checkouts = [clone(tmp_path / name, ignore=b"films/") for name in "abc"]
    write_tree(player, {"from-0.6.0.mp4": b""})
    applied_by, last = {}, {}
    for _ in range(20):
        checkout = random.choice(checkouts)
        if random.random() < 0.1:
            clone(checkout, ignore=b"films/")
            applied_by = {film: by - {checkout} for film, by in applied_by.items()}
            last.pop(checkout, None)
        own = {film for film in ("1.mp4", "2.mp4", "en/3.mp4") if random.random() < 0.6}
        shutil.rmtree(checkout / "films")
        write_tree(checkout / "films", dict.fromkeys([*own, "list"], b""))
        if random.random() < 0.4:
            write_tree(player, {"player.log": b""})
        delete, is_check, before = random.random() < 0.8, random.random() < 0.2, files(player)
        lost = {film for film in applied_by.keys() - own if checkout not in applied_by[film]}

        bench.target.reset_counts()
        left = await sync(checkout, dry_run=is_check, delete=delete)
        assert ("only another checkout" in str(bench.lines)) == bool(delete and lost)
        assert note_exchanges(bench) <= 2
        if not is_check:
            assert left == (own if delete else own | before - {"list"})
            if last.get(checkout) != own or files(player) != before:
                applied_by = {film: by for film, by in applied_by.items() if film in left}
                applied_by |= {film: {checkout, *applied_by.get(film, ())} for film in own}
            last[checkout] = own


@pytest.mark.parametrize("ignored", [[], ["others_files_deleted"]])
async def test_build_that_was_not_rebuilt_is_older(sync, bench, tmp_path, player, ignored):
    anna, bob = (clone(tmp_path / name, ignore=b"films/") for name in ("anna", "bob"))
    bench.change_context(ignored_warnings=ignored)

    def build(checkout, page):
        return write_tree(checkout, {"films/index.html": page, "films/id": checkout.name.encode()})

    async def is_warned(checkout, **options):
        bench.target.reset_counts()
        await sync(checkout, keep=["id"], **options)
        assert note_exchanges(bench) <= 2
        return "sync brings back an earlier state" in str(bench.lines)

    assert not await is_warned(build(anna, b"1"))
    assert not await is_warned(build(bob, b"2"))
    assert await is_warned(write_tree(anna, {"films/.DS_Store": b""}), dry_run=True)
    assert not await is_warned(anna, dry_run=True, delete=False)
    assert not await is_warned(build(anna, b"2"))
    for checkout in anna, bob:
        write_tree(player, {"player.log": b"", "index.html": b"damaged"})
        assert not await is_warned(checkout)
    assert not await is_warned(build(bob, b"3"))
    assert await is_warned(anna)
    assert await is_warned(bob, dry_run=True)
    assert not await is_warned(build(bob, b"3"))  # rebuilt, to the same content


def test_bundles_and_reviews_follow_the_rule(tmp_path, player):
    mine, fresh = Site(clone(tmp_path / "mine", "a.mp4", "b.mp4")), Site(clone(tmp_path / "fresh"))
    share_notes(mine, fresh, home=tmp_path / "home")
    for site in mine, fresh:
        site.playbook({"sync": {"src": "films", "dest": str(player), "delete": True}})

    def left_by_bundle(site):
        apply_bundle(site)
        return files(player) - {"list"}

    assert left_by_bundle(mine) == left_by_bundle(fresh) == {"a.mp4", "b.mp4"}
    (mine.folder / "films/a.mp4").unlink()
    assert left_by_bundle(mine) == {"b.mp4"}
    (mine.folder / "films/b.mp4").unlink()
    for site, left in (fresh, {"list", "b.mp4"}), (mine, {"list"}):
        site.write("films/list", site.folder.name)
        site.run("check", "site.yml", "--save", "review.json")
        site.run("apply", "--reviewed", "review.json")
        assert files(player) == left


def test_older_version_as_an_error_leaves_the_film_and_does_the_rest(tmp_path, player):
    anna, bob = team(tmp_path, player)
    anna.run("apply", "site.yml")
    anna.write("films/a.mp4", "by stick")
    write_tree(player, {"a.mp4": b"by stick"})
    assert "Nothing to do" in anna.run("apply", "site.yml", "--waves", "1,rest")
    bob.write("films/list", "a.mp4")
    for flags in (), ("--waves", "1,rest"):
        report = bob.run("apply", "site.yml", *flags, code=1)
        assert "older_version" in report
        assert "Failed on a warning that is an error.\n" in report
        assert report.endswith("; 1 error; exit 1\n")
        assert read_tree(player) == {"a.mp4": b"by stick", "list": b"a.mp4"}
        assert "up to date" not in report
        assert state_of(bob) == "failed"
    assert "sync does not bring back" in " ".join(bob.run("status").split())
    bob.run("check", "site.yml", "--save", "review.json", "--ignore-warning", "older_version")
    bob.run("apply", "--reviewed", "review.json")
    assert state_of(bob) == "in_order"
    assert (player / "a.mp4").read_bytes() == b"a.mp4"
    assert "does not bring back" in anna.run("check", "site.yml", code=1)
    assert state_of(anna) == "failed"
    anna.write("films/a.mp4", "a.mp4")
    anna.run("apply", "site.yml")
    assert state_of(anna) == "in_order"


def test_file_holds_back_a_trial_version_in_all_workers(tmp_path):
    anna, bob = team(tmp_path, tmp_path)
    for site in anna, bob:
        site.targets("p1", "p2")
        folder = f"{tmp_path}/{{{{ target.name }}}}"
        site.playbook(
            {"file": {"src": "films/a.mp4", "dest": f"{folder}/a.mp4"}},
            {"file": {"src": "films/list", "dest": f"{folder}/list"}},
        )
        site.write("films/a.mp4", site.folder.name)

    def on_players(name):
        return {(tmp_path / each / name).read_text() for each in ("p1", "p2")}

    anna.apply()
    bob.apply("--processes", "2")
    anna.write("films/list", "edited")
    assert "older_version" in anna.apply("--processes", "2", code=1)
    assert (on_players("a.mp4"), on_players("list")) == ({"bob"}, {"edited"})
    anna.run("check", "site.yml", "--save", "review.json", "--ignore-warning", "older_version")
    anna.run("apply", "--reviewed", "review.json")
    assert "older_version" not in anna.apply()
    assert "older_version" in bob.apply("--waves", "1,rest", code=1)
    assert on_players("a.mp4") == {"anna"}


def test_a_run_can_retire_a_colleagues_film_and_keep_its_own(tmp_path, player):
    anna, bob = team(tmp_path, player)
    bob.write("films/b.mp4", "b")
    bob.run("apply", "site.yml")
    for one in ("folder_emptied", "others_files_deleted"):
        output = " ".join(anna.run("apply", "site.yml", "--ignore-warning", one).split())
        assert "because another checkout has applied it" in output
    assert files(player) == {"list", "a.mp4", "b.mp4"}
    anna.run("apply", "site.yml", "--ignore-warning", "folder_emptied,others_files_deleted")
    assert files(player) == {"list", "a.mp4"}
    assert "does not bring back b.mp4" in bob.run("apply", "site.yml", code=1)


@pytest.mark.parametrize("ignored", [[], ["others_files_deleted"]])
def test_bundle_holds_back_a_build_that_was_not_rebuilt(tmp_path, player, ignored):
    anna, bob = team(tmp_path, player, ignore=b"films/")
    task = {"src": "films", "dest": str(player), "delete": True, "exclude": ["*.map"]}
    for site in anna, bob:
        site.playbook({"sync": task, "ignore_warnings": ignored})
        site.write("films/list", site.folder.name)
        site.write("films/app.map", "")
        site.run("apply", "site.yml")
    report = apply_bundle(anna, code=1)
    assert "does not bring back an earlier state" in report
    assert (player / "list").read_text() == "bob"
    bob.run("apply", "site.yml")
    anna.write("films/list", "rebuilt")
    apply_bundle(anna)
    assert (player / "list").read_text() == "rebuilt"


@pytest.mark.parametrize("module", ["sync", "file"])
async def test_version_is_older_only_where_it_was_replaced(upload, tmp_path, module):
    anna, ben = clone(tmp_path / "anna"), clone(tmp_path / "ben")
    assert await upload(module, anna, "trial", "1") == ""
    assert await upload(module, ben, "final", "12") == ""
    assert await upload(module, anna, "trial", "21") == "1"

    assert await upload(module, anna, "trial", "123", on_purpose=True) == ""
    assert await upload(module, anna, "trial", "123") == ""
    assert await upload(module, ben, "final", "123") == "12"


@pytest.mark.parametrize("module", ["sync", "file"])
async def test_current_cut_replaces_the_one_that_a_stale_laptop_gave_a_new_player(
    upload, tmp_path, module
):
    anna, stale = clone(tmp_path / "anna"), clone(tmp_path / "stale")
    await upload(module, anna, "current", "1")
    await upload(module, stale, "old", "2")
    assert await upload(module, anna, "current", "12") == ""


@pytest.mark.parametrize("module", ["sync", "file"])
async def test_old_version_that_a_colleague_notes_late_is_not_newer(upload, tmp_path, module):
    anna, ben = clone(tmp_path / "anna"), clone(tmp_path / "ben")
    write_tree(tmp_path, {"2/a.mp4": b"from 0.6.0"})
    await upload(module, anna, "old", "1")
    await upload(module, anna, "new", "1")
    await upload(module, ben, "from 0.6.0", "2")
    await upload(module, ben, "old", "3")
    assert await upload(module, anna, "new", "123") == ""


@pytest.mark.parametrize(("ignored", "kept"), [([], b"new"), (["older_version"], b"a.mp4")])
async def test_task_may_ignore_an_older_version_that_is_an_error(
    sync, bench, tmp_path, player, ignored, kept
):
    anna, ben = clone(tmp_path / "anna", "a.mp4"), clone(tmp_path / "ben")
    await sync(anna)
    write_tree(ben / "films", {"a.mp4": b"new"})
    await sync(ben)
    forbid(bench, "older_version")
    bench.change_context(ignored_warnings=ignored)
    await sync(anna)
    assert (player / "a.mp4").read_bytes() == kept


@pytest.mark.parametrize("dest", ["/var/lib/preflight-kiosk/site", "/opt/game"])
async def test_only_the_kiosks_build_is_known_to_be_older(
    sync, bench, tmp_path, player, monkeypatch, dest
):
    anna, ben = (clone(tmp_path / name, "a.mp4", ignore=b"/films/") for name in ("anna", "ben"))
    await sync(anna)
    write_tree(ben / "films", {"a.mp4": b"new"})
    await sync(ben)
    monkeypatch.setitem(
        builtin_actions._FOLDER_RULES, str(player), builtin_actions.folder_rules(dest)
    )
    events = forbid(bench)
    await sync(anna, dry_run=True, delete=False, build=True, app="browser")
    assert ("older_version" in str(events)) == ("kiosk" in dest)


async def test_fresh_clones_leave_only_the_last_build_of_a_site(
    sync, bench, tmp_path, player, monkeypatch
):
    rules = builtin_actions.folder_rules("/var/lib/preflight-kiosk/site")
    monkeypatch.setitem(builtin_actions._FOLDER_RULES, str(player), rules)
    monkeypatch.setattr(records, "POSIX_FOLDER", str(tmp_path / "etc"))
    write_program(tmp_path / "bin/preflight-app", "true")
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=":")
    events = forbid(bench)
    bench.change_context(run=RunEnvironment())  # the default levels

    async def deploy(checkout):
        await sync(checkout, src=f"{checkout}/dist", delete=False, build=True, app="browser")
        return files(player)

    for name in "abc":
        checkout = clone(tmp_path / name, ignore=b"dist/")
        write_tree(checkout / "dist", {"index.html": name.encode(), f"{name}.js": b""})
        assert await deploy(checkout) == {"index.html", f"{name}.js"}
    assert not events
    assert await deploy(tmp_path / "a") == {"index.html", "c.js"}
    assert [(event.level, event.code) for event in events] == [("error", "older_version")]


@pytest.mark.parametrize("ignore", [b"films/", b"/films/*"])
async def test_file_from_an_ignored_folder_is_older_until_it_is_written_again(
    copy, bench, tmp_path, player, ignore
):
    anna, ben = (clone(tmp_path / name, "a.mp4", ignore=ignore) for name in ("anna", "ben"))
    events = forbid(bench, "older_version")
    await copy(ben, "a.mp4")
    await copy(anna, "a.mp4")
    await copy(write_tree(ben, {"films/a.mp4": b"new"}), "a.mp4")
    await copy(anna, "a.mp4")
    assert "file does not bring back a version" in str(events)
    assert (player / "a.mp4").read_bytes() == b"new"

    events.clear()
    os.utime(anna / "films/a.mp4", (1, 1))  # built again after a revert
    await copy(anna, "a.mp4")
    assert (player / "a.mp4").read_bytes() == b"a.mp4"
    await copy(write_tree(clone(tmp_path / "ci", ignore=ignore), {"films/a.mp4": b"new"}), "a.mp4")
    assert ((player / "a.mp4").read_bytes(), events) == (b"new", [])


@pytest.mark.parametrize(("ignore", "is_noted"), [(b"*.log", False), (b"list\n*.mp4", True)])
async def test_file_notes_nothing_that_git_has(copy, bench, tmp_path, ignore, is_noted):
    await copy(clone(tmp_path / "mine", "a.mp4", ignore=ignore), "a.mp4")
    assert bool(note_exchanges(bench)) == is_noted


async def test_loop_of_files_shares_git_and_the_note(copy, bench, tmp_path, monkeypatch):
    names = ["a.mp4", "b.mp4", "c.mp4", "d.mp4"]
    mine, calls, git = clone(tmp_path / "mine", *names), [], git_ignored._git
    monkeypatch.setattr(git_ignored, "_git", lambda *args: calls.append(args) or git(*args))
    await copy(mine, *names)
    assert (len(calls), note_exchanges(bench)) == (1, 3)
    bench.target.reset_counts()
    await copy(mine, *names)
    assert bench.target.exec_count == len(names)
    calls.clear()
    await copy(mine, *names, dry_run=True)
    assert not calls


@pytest.mark.parametrize("has_note", [False, True])
@pytest.mark.parametrize("ignore", [b"*.mp4", b"films/"])
async def test_delete_leaves_the_film_of_a_file_task_to_those_who_applied_it(
    sync, copy, bench, tmp_path, player, has_note, ignore
):
    anna, bob = (clone(tmp_path / name, "a.mp4", "b.mp4") for name in ("anna", "bob"))
    fresh = clone(tmp_path / "fresh", ignore=ignore)
    events = forbid(bench, "others_files_deleted", "folder_emptied")
    if has_note:
        await sync(fresh)
    await copy(anna, "a.mp4", "b.mp4")
    await copy(bob, "b.mp4")  # which is in place
    assert await sync(fresh) == {"a.mp4", "b.mp4"}
    for checkout, left in (bob, {"a.mp4"}), (anna, set()):
        shutil.rmtree(checkout / "films")
        write_tree(checkout, {".gitignore": ignore, "films/list": b""})
        assert await sync(checkout) == left
    assert {event.code for event in events} == {"ignored_files_kept"}


async def test_note_of_a_file_task_says_nothing_about_other_files(sync, copy, tmp_path, player):
    write_tree(player, {"from-0.6.0.mp4": b"", "old.html": b""})
    await copy(clone(tmp_path / "mine", "a.mp4"), "a.mp4")
    for _ in range(2):
        assert await sync(clone(tmp_path / "fresh")) == {"a.mp4", "from-0.6.0.mp4"}


async def test_file_shares_the_note_of_a_wholly_ignored_folder(sync, upload, bench, tmp_path):
    anna, ben = clone(tmp_path / "anna"), clone(tmp_path / "ben")
    await upload("file", anna, "old", ["player"])
    await sync(clone(tmp_path / "ci", "1.js", ignore=b"films/"), delete=False)
    await upload("file", ben, "new", ["player"])
    forbid(bench, "others_files_deleted")
    assert await sync(clone(tmp_path / "ci", "2.js", ignore=b"films/")) == {"a.mp4", "1.js", "2.js"}
    assert await upload("file", anna, "old", ["player"]) == "player"


async def test_dropping_an_old_copy_does_not_delete_it_when_it_returns(sync, tmp_path):
    anna, bob = (clone(tmp_path / name, "a.mp4") for name in ("anna", "bob"))
    await sync(bob)
    await sync(anna)
    await sync(write_tree(anna, {"films/a.mp4": b"exported again"}))
    (bob / "films/a.mp4").unlink()
    await sync(bob)
    await sync(write_tree(anna, {"films/a.mp4": b"a.mp4"}))
    assert await sync(bob) == {"a.mp4"}


@pytest.mark.parametrize("tracked", [[], ["de.html", "en.html"]])
@pytest.mark.parametrize("films", [["a.mp4"], ["a.mp4", "b.mp4"]])
def test_losing_all_films_beside_a_playlist_can_stop_the_task(tmp_path, player, films, tracked):
    mine = Site(clone(tmp_path / "mine", *films, *tracked, ignore=ALL_BUT_EXCEPTIONS))
    mine.playbook({"sync": {"src": "films", "dest": str(player), "delete": True}})
    mine.run("apply", "site.yml")
    for film in mine.folder.glob("films/*.mp4"):
        film.unlink()
    mine.run("apply", "site.yml", code=1)
    assert files(player) == {"list", *films, *tracked}
    mine.run("apply", "site.yml", "--ignore-warning", "folder_emptied")
    assert files(player) == {"list", *tracked}


@pytest.mark.parametrize("strays", [["npm.log"], ["a.log", "b.log", "c.log"]])
async def test_removing_files_ignored_by_name_empties_nothing(sync, bench, tmp_path, strays):
    mine = clone(tmp_path / "mine", "index.html", *strays)
    assert await sync(mine) == {"index.html", *strays}
    for name in strays:
        (mine / "films" / name).unlink()
    assert await sync(mine) == {"index.html"}
    assert "folder_emptied" not in str(bench.lines)


@pytest.mark.parametrize("ignore", [BY_NAME, b"films/"])
async def test_copied_project_folder_is_another_checkout(sync, bench, tmp_path, ignore):
    anna = clone(tmp_path / "anna", "a.mp4", "b.mp4", ignore=ignore)
    forbid(bench, "others_files_deleted")
    await sync(anna)
    cleo = shutil.copytree(anna, tmp_path / "cleo")
    await sync(write_tree(cleo, {"films/c.mp4": b"new"}))
    assert await sync(anna) == {"a.mp4", "b.mp4", "c.mp4"}
    (cleo / "films/b.mp4").unlink()
    assert await sync(cleo) == {"a.mp4", "c.mp4"}


@pytest.mark.parametrize("ignore", [BY_NAME, b"films/"])
async def test_moved_project_folder_removes_its_films(sync, bench, tmp_path, ignore):
    forbid(bench, "others_files_deleted")
    await sync(clone(tmp_path / "old", "a.mp4", "b.mp4", ignore=ignore))
    moved = (tmp_path / "old").rename(tmp_path / "new")
    if ignore != BY_NAME:  # only the target knows the names in such a folder
        await sync(moved)
    (moved / "films/b.mp4").unlink()
    assert await sync(moved) == {"a.mp4"}


def saved_files(player):
    saved = read_tree(player.with_name("player.saved"))
    return {name.partition("/")[2]: data for name, data in saved.items() if data is not None}


@pytest.mark.parametrize("ignore", [BY_NAME + b"*.js\n", b"films/"], ids=["by name", "whole"])
async def test_only_a_colleagues_replaced_film_is_saved(sync, bench, tmp_path, player, ignore):
    built = ("index.html", "app.js")
    anna, bob = (clone(tmp_path / name, "a.mp4", *built, ignore=ignore) for name in ("anna", "bob"))
    await sync(anna)
    for cut in b"first cut", b"his second cut":
        await sync(write_tree(bob, {"films/a.mp4": cut, "films/app.js": cut}))
        assert (player / "a.mp4").read_bytes() == cut
        assert saved_files(player) == {"a.mp4": b"a.mp4"}

    # Without room for a copy, the film is replaced all the same.
    os.truncate(player / "a.mp4", 2 * shutil.disk_usage(player).total)
    await sync(write_tree(anna, {"films/a.mp4": b"third cut"}))
    assert (player / "a.mp4").read_bytes() == b"third cut"
    assert saved_files(player) == {"a.mp4": b"a.mp4"}


def test_review_does_not_bind_the_saving_of_a_replaced_film(tmp_path, player):
    anna, bob = team(tmp_path, player)
    bob.write("films/a.mp4", "new cut")
    write_tree(player, {"a.mp4": b"a.mp4", "list": b""})
    bob.run("check", "site.yml", "--save", "review.json")  # as yet, nothing is to be saved
    anna.apply()
    write_tree(tmp_path, {"player.saved/2020-01-01T000000Z/expired.mp4": b""})
    report = " ".join(bob.run("apply", "--reviewed", "review.json").split())
    assert "player.saved (another checkout's version of a.mp4)" in report, report
    assert saved_files(player) == {"a.mp4": b"a.mp4"}


async def test_clone_sets_aside_what_nobody_has_applied(sync, bench, tmp_path, player):
    mine, job = clone(tmp_path / "mine", "a.mp4", "old.html"), clone(tmp_path / "job")
    await sync(mine)
    unknown = {"by hand.mp4": b"the only copy", "logs/player.log": b"started"}
    write_tree(player, unknown)
    assert await sync(job, dry_run=True) == {"a.mp4", "old.html", *unknown}
    check = await bench.check("sync", src=f"{job}/films", dest=str(player), delete=True)
    moved = {change.path: change.moved_to for change in check.changes if change.moved_to}
    assert moved == {f"{player}/{name}": f"{player}.saved" for name in unknown}
    assert not player.with_name("player.saved").exists()
    assert await sync(job) == {"a.mp4"}
    assert saved_files(player) == unknown

    write_tree(player, {"later.log": b""})
    assert await sync(mine) == {"a.mp4", "old.html"}
    assert saved_files(player) == unknown  # who has all the films mirrors them


async def test_clone_sets_aside_a_cache_that_the_player_turns_over(sync, bench, tmp_path, player):
    await sync(clone(tmp_path / "mine", "a.mp4"))
    write_tree(player, {f"cache/{number}.log": b"cached" for number in range(3)})
    put_parts = bench.target.put_parts

    async def put_while_playing(folder, parts, *, become):
        await put_parts(folder, parts, become=become)
        (player / "cache/1.log").rename(player / "cache/3.log")

    bench.target.put_parts = put_while_playing
    assert await sync(clone(tmp_path / "job", "new.html")) == {"a.mp4", "new.html", "cache/3.log"}
    assert saved_files(player) == {"cache/0.log": b"cached", "cache/2.log": b"cached"}


async def test_file_stays_if_saving_it_fails(sync, tmp_path, player, monkeypatch):
    await sync(clone(tmp_path / "mine", "a.mp4"))
    write_tree(player, {"by hand.mp4": b"the only copy"})
    (tmp_path / "bin").mkdir()
    for tool in ("ln", "cp"):
        (tmp_path / "bin" / tool).symlink_to(shutil.which("false"))
    monkeypatch.setenv("PATH", str(tmp_path / "bin"), prepend=":")
    with pytest.raises(ModuleError, match="cannot update"):
        await sync(clone(tmp_path / "job"))
    assert (player / "by hand.mp4").read_bytes() == b"the only copy"


async def test_clone_leaves_what_it_cannot_set_aside(sync, bench, tmp_path, player):
    await sync(clone(tmp_path / "mine", "a.mp4"))
    with (player / "by hand.mp4").open("wb") as sparse:
        sparse.truncate(2 * shutil.disk_usage(player).total)
    job = clone(tmp_path / "job", "index.html")
    task = {"src": f"{job}/films", "dest": str(player), "delete": True}
    bench.change_context(transfers=Transfers(memory=SyncMemory(job)))
    await bench.apply("sync", **task)
    assert sorted(os.listdir(player)) == ["a.mp4", "by hand.mp4", "index.html", "list"]
    assert "delete leaves a.mp4 in" in str(bench.lines)
    assert re.search(r"delete leaves by hand.mp4 in \S+ because \S+ cannot take", str(bench.lines))


async def test_film_that_leaves_git_and_returns(sync, tmp_path):
    mine, fresh = clone(tmp_path / "mine", "a.mp4"), clone(tmp_path / "fresh")
    track = ["git", "-C", mine, "add", "-f", "films/a.mp4"]
    subprocess.run(track, check=True)
    await sync(mine)
    subprocess.run(["git", "-C", mine, "rm", "-q", "--cached", "films/a.mp4"], check=True)
    await sync(mine)
    assert await sync(fresh) == {"a.mp4"}
    subprocess.run(track, check=True)
    await sync(mine)
    assert await sync(fresh) == set()


async def test_version_that_was_there_before_the_note_counts_as_older(
    sync, bench, tmp_path, player
):
    anna, bob = clone(tmp_path / "anna"), clone(tmp_path / "bob", "a.mp4")
    write_tree(player, {"a.mp4": b"a.mp4"})
    write_tree(anna, {"films/a.mp4": b"exported again"})
    await sync(anna)
    await sync(bob, delete=False)
    assert "brings back a version of a.mp4" in str(bench.lines)
    assert (player / "a.mp4").read_bytes() == b"a.mp4"


async def test_only_a_removed_film_is_to_be_removed_from_the_source(sync, bench, tmp_path):
    anna, bob = (clone(tmp_path / name, "a.mp4", "b.mp4") for name in ("anna", "bob"))
    await sync(bob)
    (bob / "films/b.mp4").unlink()
    await sync(write_tree(bob, {"films/a.mp4": b"exported again"}))
    await sync(anna, dry_run=True)
    replaced, removed = (str(line) for line in bench.lines if "brings back" in str(line))
    assert "a.mp4 that another checkout has replaced" in replaced
    assert "preflight fetch" in replaced
    assert "move" not in replaced.replace(str(tmp_path), "")
    assert "b.mp4, which another checkout has removed" in removed
    assert "move your copy out" in removed


async def test_note_is_bounded(bench):
    history = FileHistory()
    for version in range(15):
        history = history.then(str(version), "anna")
    assert history.former == tuple(map(str, range(13, 3, -1)))
    note = {"film": history} | {str(n): history.then(REMOVED, "anna") for n in range(2000)}
    assert await write_folder_note(bench.target, "/films", FolderNote(histories=note))
    stored = (await read_folder_note(bench.target, "/films")).histories
    assert stored == {key: note[key] for key in ("film", *map(str, range(1000, 2000)))}


@pytest.mark.parametrize("ignore", [b"*.mp4", b"films/"])
async def test_unchanged_apply_only_lists_the_folder(sync, bench, tmp_path, ignore):
    mine = clone(tmp_path / "mine", "a.mp4", ignore=ignore)
    await sync(mine)
    bench.target.reset_counts()
    await sync(mine)
    assert note_exchanges(bench) == 0


async def test_folder_without_a_note_keeps_what_may_be_a_film(sync, tmp_path, player):
    write_tree(player, {"a.mp4": b"a.mp4", "b.mp4": b"b.mp4", "old.html": b""})
    fresh, mine = clone(tmp_path / "fresh"), clone(tmp_path / "mine", "a.mp4")
    assert await sync(fresh) == {"a.mp4", "b.mp4"}
    write_tree(player, {"player.log": b""})
    assert await sync(mine) == {"a.mp4", "b.mp4"}
    (mine / "films/a.mp4").unlink()
    assert await sync(mine) == {"b.mp4"}
    assert await sync(fresh, old_review=True) == set()  # which has shown the deletion


@pytest.mark.parametrize("who", ["uploader", "clone at the same path", "other clone"])
async def test_films_that_an_earlier_release_uploaded(sync, tmp_path, notes, monkeypatch, who):
    monkeypatch.setattr(digests, "TIMESTAMP_RESOLUTION_S", -1)
    mine, other = clone(tmp_path / "mine"), clone(tmp_path / "other")
    film = write_tree(mine, {"films/a.mp4": bytes(70_000)}) / "films/a.mp4"
    await sync(mine, remembers=False)
    shutil.rmtree(notes)
    film.unlink()
    if who == "clone at the same path":
        clone(mine)
    left = await sync(other if who == "other clone" else mine)
    assert left == (set() if who == "uploader" else {"a.mp4"})


async def test_strict_team_with_a_wholly_ignored_folder_loses_no_film(
    sync, bench, tmp_path, player
):
    anna = clone(tmp_path / "anna", "a.mp4", "b.mp4", ignore=b"films/")
    bob = clone(tmp_path / "bob", "c.mp4", ignore=b"films/")
    for checkout in anna, bob, anna, bob:
        forbid(bench, "older_version", "others_files_deleted")
        write_tree(player, {"player.log": b""})
        assert await sync(checkout) - {"c.mp4"} == {"a.mp4", "b.mp4"}
    assert "delete leaves a.mp4, b.mp4 in" in str(bench.lines)
    (anna / "films/b.mp4").unlink()
    assert await sync(anna) == {"a.mp4", "c.mp4"}


@pytest.mark.parametrize("ignored", [[], ["others_files_deleted"]])
async def test_strict_team_leaves_a_newer_build_whole(sync, bench, tmp_path, player, ignored):
    anna, bob = (clone(tmp_path / name, f"{name}.js", ignore=b"films/") for name in ("anna", "bob"))
    events = forbid(bench, "older_version", "others_files_deleted")
    bench.change_context(ignored_warnings=ignored)
    await sync(write_tree(anna, {"films/index.html": b"anna.js"}))
    await sync(write_tree(bob, {"films/index.html": b"bob.js"}))
    newer = read_tree(player)
    assert "anna.js" not in newer
    for _ in range(2):
        await sync(anna)
        assert read_tree(player) == newer
    assert "sync does not bring back an earlier state" in str(events)
    await sync(write_tree(anna, {"films/index.html": b"built again"}))
    assert (player / "index.html").read_bytes() == b"built again"


@pytest.mark.parametrize("page", ["index.html", "en/index.html"])
async def test_build_of_a_site_keeps_only_the_recordings_of_others(sync, bench, tmp_path, page):
    forbid(bench, *GUARDS)
    recordings, rest = {"tour.MP4", "en/guide.mp3", "tour.de.vtt"}, {"offer.html", "mp4", "a.jpg"}
    await sync(clone(tmp_path / "first", page, *recordings, *rest, ignore=b"films/"))
    left = await sync(clone(tmp_path / "second", page, ignore=b"films/"))
    assert left == {page, *recordings, *(() if page == "index.html" else rest)}


async def test_colleagues_file_that_a_site_withdraws_is_saved(sync, bench, tmp_path, player):
    forbid(bench, *GUARDS)
    anna = clone(tmp_path / "anna", "index.html", "own.html", ignore=b"films/")
    await sync(anna)
    await sync(clone(tmp_path / "bob", "index.html", "own.html", "a.pdf", ignore=b"films/"))
    old = write_tree(tmp_path / "player.saved", {"2020-01-01T000000Z/old.pdf": b""})
    (anna / "films/own.html").unlink()
    write_tree(player, {"player.log": b""})
    assert await sync(anna) == {"index.html"}
    assert saved_files(player) == {"a.pdf": b"a.pdf"}
    assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d{6}Z", *os.listdir(old))


@pytest.mark.parametrize("ignore", [BY_NAME, b"films/"])
def test_colleagues_video_is_saved_if_flags_delete_it(tmp_path, player, ignore):
    anna, bob = team(tmp_path, player, ignore=ignore)
    bob.write("films/b.mp4", "the only copy")
    bob.apply()
    report = anna.apply("--ignore-warning", "folder_emptied,others_files_deleted")
    assert files(player) == {"list", "a.mp4"}
    assert saved_files(player) == {"b.mp4": b"the only copy"}
    assert f"moved to {player}.saved" in " ".join(report.split())


@pytest.mark.parametrize("history", ["deleted", "never committed", "ignored since"])
async def test_fresh_clone_empties_a_folder_only_if_a_commit_has(
    sync, bench, tmp_path, player, history
):
    def commit():
        identity = "-c", "user.name=a", "-c", "user.email=a@example.org"
        for args in ["add", "-A"], [*identity, "commit", "-qm", "edit", "--allow-empty"]:
            subprocess.run(["git", *args], cwd=job, check=True)

    events, pages = forbid(bench, *GUARDS), {"films/en/offer.html": b"", "films/é.html": b""}
    await sync(write_tree(clone(tmp_path / "anna"), pages))
    job = clone(tmp_path / "job")
    write_tree(job, {} if history == "never committed" else pages)
    commit()
    shutil.rmtree(job / "films")
    write_tree(job, {"films/.gitkeep": b""})
    commit()
    if history == "ignored since":
        write_tree(job, {".gitignore": b"*.html"})
    (player / "list").unlink()
    await sync(job, dry_run=True)
    assert [event.code for event in events] == ([] if history == "deleted" else ["folder_emptied"])


async def test_stale_build_does_not_delete_a_colleagues_new_page(sync, bench, tmp_path):
    events = forbid(bench, *GUARDS)
    anna = clone(tmp_path / "anna", "index.html", "tour/en/a.html", ignore=b"films/")
    bob = clone(tmp_path / "bob", "index.html", "tour/en/a.html", "new.html", ignore=b"films/")
    await sync(anna)
    await sync(bob)
    assert "new.html" in await sync(anna)
    assert [event.code for event in events] == ["older_version"]
    await sync(clone(tmp_path / "ci", "index.html", "tour", ignore=b"films/"))
    assert await sync(anna) == {"index.html", "tour"}


@pytest.mark.parametrize("ignore", [BY_NAME, b"films/"])
def test_verbose_check_lists_each_kept_file(tmp_path, player, ignore):
    anna, bob = team(tmp_path, player, ignore=ignore)
    names = [f"{number:03}.mp4" for number in range(300)]
    write_tree(bob.folder / "films", dict.fromkeys(names, b""))
    bob.apply()
    assert re.findall(r"kept: (\S+)", anna.run("check", "site.yml", "-v")) == names


async def test_build_output_is_mirrored_by_fresh_clones(sync, bench, tmp_path):
    await sync(clone(tmp_path / "mine", "app-0.js", ignore=b"films/"))
    bench.change_context(ignored_warnings=["others_files_deleted"])
    for build, exchanges in ("app-1.js", 2), ("app-2.js", 2), ("app-2.js", 0):
        bench.target.reset_counts()
        assert await sync(clone(tmp_path / "ci", build, ignore=b"films/")) == {build}
        assert note_exchanges(bench) == exchanges
        assert "another checkout" not in str(bench.lines)


async def test_own_bundle_does_not_make_a_build_older(sync, bench, tmp_path):
    mine = clone(tmp_path / "mine", "app-1.js", ignore=b"films/")
    await sync(mine)
    origin = SyncMemory(mine).origin_to_bundle(mine / "films", ["list"], even_if_whole=True)
    bundle = write_tree(tmp_path / "bundle", {f"films/{BUNDLED_ORIGIN}": origin, "films/2.js": b""})
    assert "app-1.js" not in await sync(bundle, remembers=False)
    assert await sync(mine) == {"app-1.js"}
    assert "another checkout" not in str(bench.lines)


async def test_folder_that_git_has_only_in_one_checkout(sync, bench, tmp_path):
    anna, bob = clone(tmp_path / "anna", "a.mp4"), clone(tmp_path / "bob", "b.mp4")
    (bob / "films/list").unlink()
    await sync(anna)
    await sync(bob, delete=False)
    assert await sync(anna) == {"a.mp4", "b.mp4"}
    await sync(bob, dry_run=True)
    assert "delete removes a.mp4 from" in str(bench.lines)


async def test_note_of_a_large_build_is_small(bench, notes):
    source = Keys.of(name_key(f"{n}.js") for n in range(30_000))
    groups = after_apply(after_apply([], "anna", source, Keys(b"")), "bob", source, Keys(b""))
    assert await write_folder_note(bench.target, "/site", FolderNote(groups=groups))
    assert (await read_folder_note(bench.target, "/site")).groups == [
        Group(("anna", "bob"), source)
    ]
    assert sum(note.stat().st_size for note in notes.rglob("*.json")) < 161_000


async def test_task_of_the_guide(sync, tmp_path):
    mine, fresh = clone(tmp_path / "mine"), clone(tmp_path / "fresh")
    for checkout in mine, fresh:
        (checkout / "films/list").rename(checkout / "films/.gitkeep")
    assert await sync(mine, exclude=[".gitkeep"]) == set()
    write_tree(mine, {"films/a.mp4": b""})
    await sync(mine, exclude=[".gitkeep"], delete=False)
    assert await sync(fresh, exclude=[".gitkeep"]) == {"a.mp4"}
    (mine / "films/a.mp4").unlink()
    assert await sync(mine, exclude=[".gitkeep"]) == set()


def test_bundle_of_a_build_does_not_name_its_checkout(tmp_path, player):
    ci = Site(clone(tmp_path / "ci", "app.js", ignore=b"films/"))
    task = {"src": "films", "dest": str(player), "delete": True}
    ci.playbook({"sync": task, "ignore_warnings": ["others_files_deleted"]})
    apply_bundle(ci)
    assert files(player) == {"list", "app.js"}
    with ZipFile(next((ci.folder / "out").glob("*.zip"))) as bundle:
        assert BUNDLED_ORIGIN not in str(bundle.namelist())


def test_advice_for_an_older_version_keeps_the_colleagues_change(tmp_path, player):
    anna, bob = team(tmp_path, player)
    anna.apply()
    bob.apply()
    anna.write("films/a.mp4", "second cut")
    anna.write("films/b.mp4", "b")
    anna.apply()
    assert "get theirs, as with preflight fetch" in bob.apply(code=1)
    bob.run("fetch", "-t", "here", f"{player}/*.mp4")
    for film in (bob.folder / "fetched").rglob("*.mp4"):
        film.replace(bob.folder / "films" / film.name)
    bob.apply()
    assert read_tree(player) == {"a.mp4": b"second cut", "b.mp4": b"b", "list": b""}

    (anna.folder / "films/a.mp4").unlink()
    anna.apply()
    assert "move your copy out of the source" in bob.apply(code=1)
    (bob.folder / "films/a.mp4").unlink()
    bob.apply()
    assert (read_tree(player), state_of(bob)) == ({"b.mp4": b"b", "list": b""}, "in_order")


def test_default_that_a_file_task_overwrites_is_no_older_version(tmp_path, player):
    anna, bob = team(tmp_path, player)
    for site in anna, bob:
        site.write("own.mp4", "own")
        site.playbook(
            {"sync": {"src": "films", "dest": str(player)}},
            {"file": {"src": "own.mp4", "dest": f"{player}/a.mp4"}},
        )
        assert "older_version" not in site.apply()


def test_only_a_run_can_empty_the_folder_for_everybody(tmp_path, player):
    anna, bob = team(tmp_path, player)
    both = "folder_emptied,others_files_deleted"
    bob.write("films/b.mp4", "b")
    bob.run("apply", "site.yml")
    anna.run("apply", "site.yml")
    (anna.folder / "films/a.mp4").unlink()
    settings = json.loads((anna.folder / "preflight.yml").read_text())
    settings["warnings"] = dict.fromkeys(both.split(","), "ignore")
    anna.write("preflight.yml", json.dumps(settings))
    output = anna.run("apply", "site.yml")
    assert output.count("delete leaves b.mp4") == 1
    assert "warning" not in output.replace(str(tmp_path), "")
    assert files(player) == {"list", "b.mp4"}
    anna.run("check", "site.yml", "--save", "review.json", "--ignore-warning", both)
    anna.run("apply", "--reviewed", "review.json")
    assert files(player) == {"list"}
    assert "does not bring back a.mp4, b.mp4" in bob.run("apply", "site.yml", code=1)
    assert files(player) == {"list"}


def test_wholly_ignored_films_of_a_colleague_can_be_protected(tmp_path, player):
    anna, bob = team(tmp_path, player, ignore=b"films/")
    apply_bundle(anna)
    (anna.folder / "films/a.mp4").rename(anna.folder / "films/b.mp4")
    apply_bundle(anna)
    warning = " ".join(bob.run("apply", "site.yml").split())
    assert "for a build's output, see 'preflight help others_files_deleted'" in warning
    assert "--ignore-warning" not in warning
    assert state_of(bob) == "in_order"
    assert "delete leaves b.mp4" in apply_bundle(bob)
    assert files(player) == {"list", "a.mp4", "b.mp4"}
    bob.run("apply", "site.yml", "--ignore-warning", "others_files_deleted")
    assert files(player) == {"list", "a.mp4"}
    assert "delete leaves a.mp4" in anna.run("check", "site.yml")


async def test_checkout_does_not_delete_a_colleagues_version_of_its_film(sync, tmp_path, player):
    anna, bob = clone(tmp_path / "anna", "a.mp4"), clone(tmp_path / "bob")
    await sync(anna)
    await sync(write_tree(bob, {"films/a.mp4": b"new cut"}))
    (anna / "films/a.mp4").unlink()
    await sync(anna)
    assert read_tree(player) == {"list": b"", "a.mp4": b"new cut"}


async def test_film_that_moved_to_lfs_is_set_aside_with_an_unknown_one(sync, tmp_path, player):
    await sync(clone(tmp_path / "anna", "a.mp4", "b.mp4"))
    job = clone(tmp_path / "job", ignore=BY_NAME + b"!b.mp4\n")
    write_tree(job, {".gitattributes": b"b.mp4 filter=lfs\n"})
    write_tree(player, {"by hand.mp4": b"the only copy"})
    assert await sync(job) == {"a.mp4"}
    assert saved_files(player) == {"b.mp4": b"b.mp4", "by hand.mp4": b"the only copy"}


def test_report_does_not_call_a_held_back_change_ok(tmp_path, player):
    anna, bob = team(tmp_path, player, ignore=b"films/")
    for site in anna, bob:
        site.write("films/list", site.folder.name)
        site.run("apply", "site.yml")
    report = anna.run("apply", "site.yml", code=1)
    assert re.search(r"\[1/1\] .* held back", report)
    assert "targets 1 with a change held back; tasks 1 held back; 1 error; exit 1" in report
