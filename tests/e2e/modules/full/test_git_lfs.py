"""The expensive tests of ``../test_git_lfs.py``."""

import re

from tests.e2e.modules.test_git_lfs import Clone, film, playing, start_lfs
from tests.e2e.modules.test_git_lfs import anna as anna
from tests.e2e.modules.test_git_lfs import pytestmark as pytestmark

ODD_NAME = "de/Wal's $HOME, [2] größer.mp4"


def test_three_clones_add_replace_retire_and_revert_films(tmp_path, anna):
    start_lfs(anna)
    films = {"whale.mp4": film("whale"), "shark.mp4": film("shark"), "list.m3u": b"1"}
    anna.push(films)
    ben, job = Clone(tmp_path, "ben"), Clone(tmp_path, "job", has_films=False)
    assert job.read("films/whale.mp4").startswith("version https://git-lfs")
    two = "-t", "p1,p2"
    anna.deploy(*two)
    job.run("check", "site.yml", "--exit-code", *two)

    # A job without films applies the review that a clone with films has saved.
    ben.push({"list.m3u": b"2"})
    ben.run("check", "site.yml", "--save", "seen.json", *two)
    job.pull()
    job.run("apply", "--reviewed", str(ben.folder / "seen.json"))
    films["list.m3u"] = b"2"
    assert playing(tmp_path, "p1") == films

    # For a new and a replaced film, it changes nothing until it has fetched exactly those.
    new = {ODD_NAME: film("odd"), "whale.mp4": film("second cut"), "list.m3u": b"3"}
    ben.push(new)
    job.pull()
    error = job.apply(*two, code=1)
    assert playing(tmp_path, "p1") == films
    job.shell(re.search(r'git lfs pull -I "\S+"', error)[0], may_fetch=True)
    assert job.read("films/shark.mp4").startswith("version https://git-lfs")
    job.deploy(*two)
    assert playing(tmp_path, "p2") == films | new

    job.shell("git rm -q films/shark.mp4")
    job.push()
    job.deploy(*two)
    assert "shark.mp4" not in playing(tmp_path, "p1")

    # A new player needs every film, and gets no pointer in place of one.
    anna.pull()
    anna.shell("git revert --no-edit HEAD HEAD~ >/dev/null && git push -q")
    fresh = Clone(tmp_path, "fresh", has_films=False)
    fresh.apply("-t", "p3", code=1)
    assert not (tmp_path / "p3").exists()
    anna.deploy()
    assert [playing(tmp_path, name) for name in ("p1", "p2", "p3")] == [films] * 3

    fresh.deploy()
    assert fresh.states() == {"in_order"}
    fresh.shell("git lfs pull", may_fetch=True)
    assert (fresh.folder / "films/whale.mp4").read_bytes() == films["whale.mp4"]
    assert fresh.states() == {"in_order"}
