"""The expensive tests of ``../test_ignored_files.py``."""

import shutil
from random import Random

import pytest

from tests.contract.preflight.modules.test_ignored_files import (
    ALL_BUT_EXCEPTIONS,
    BY_NAME,
    apply_bundle,
    clone,
    files,
    forbid,
    note_exchanges,
    share_notes,
    state_of,
    team,
)
from tests.contract.preflight.modules.test_ignored_files import copy as copy
from tests.contract.preflight.modules.test_ignored_files import notes as notes
from tests.contract.preflight.modules.test_ignored_files import player as player
from tests.contract.preflight.modules.test_ignored_files import remarks as remarks
from tests.contract.preflight.modules.test_ignored_files import sync as sync
from tests.contract.preflight.modules.test_ignored_files import upload as upload
from tests.support.folders import read_tree, write_tree
from tests.support.site import Site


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
