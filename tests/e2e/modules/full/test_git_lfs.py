"""A team keeps its films in the real Git LFS, with a folder as the store, as the guide says."""

import json
import re
import shutil
import subprocess
from random import Random

import pytest

from tests.support.command import environment
from tests.support.folders import read_tree, write_tree
from tests.support.pages import blocks
from tests.support.site import Site

pytestmark = pytest.mark.skipif(not shutil.which("git-lfs"), reason="git-lfs is not installed")

GUIDE = "docs/guides/transfers.md"
STRICT = ["folder_emptied", "lfs_pointer", "older_version", "others_files_deleted"]


def film(name):
    return Random(name).randbytes(100_000)


def from_guide(word):
    (commands,) = (block for block in blocks(GUIDE, "sh") if word in block)
    return commands


class Clone(Site):
    def __init__(self, team, name, *, has_films=True):
        self.folder, self._team, self._has_films = team, team, has_films
        self.shell(f"git clone -q origin.git {name} && mkdir {name}/.preflight")
        self.folder = team / name
        (self.folder / "home").symlink_to(team / "home")  # all log in to the same account

    def shell(self, script, *, may_fetch=False):
        skips = {} if self._has_films or may_fetch else {"GIT_LFS_SKIP_SMUDGE": "1"}
        env = environment(self._team, GIT_CONFIG_NOSYSTEM="1", **skips)
        script = script.replace("/mnt/nas", f"{self._team}/nas")
        subprocess.run(["sh", "-ec", script], cwd=self.folder, env=env, check=True)

    def push(self, films=None):
        write_tree(self.folder / "films", films or {})
        self.shell("git add -A && git commit -qm work --allow-empty && git push -q origin HEAD")

    def pull(self):
        self.shell("git pull -q")

    def deploy(self, *flags):
        output = self.apply(*flags).replace(str(self._team), "")
        assert "warning" not in output
        assert "delete leaves" not in output

    def states(self):
        return {row["state"] for row in json.loads(self.run("status", "--output", "json"))}


@pytest.fixture
def anna(tmp_path):
    identity = b"[user]\nname = A\nemail = a@example.org\n[init]\ndefaultBranch = main\n"
    write_tree(tmp_path, {"home/.gitconfig": identity, "nas": None})
    subprocess.run(
        ["git", "init", "-q", "--bare", "-b", "main", tmp_path / "origin.git"], check=True
    )
    anna = Clone(tmp_path, "anna")
    anna.targets("p1", "p2", "p3")
    settings = json.loads(anna.read("preflight.yml"))
    anna.write("preflight.yml", json.dumps(settings | {"warnings": dict.fromkeys(STRICT, "error")}))
    anna.write(".gitignore", "/home\n/*.json\n")
    dest = f"{tmp_path}/{{{{ target.name }}}}"
    anna.playbook({"sync": {"src": "films", "dest": dest, "delete": True, "backup": True}})
    return anna


def start_lfs(clone):
    clone.shell(from_guide("git lfs track") + from_guide("lfs.url"))


def playing(team, name):
    return {name: data for name, data in read_tree(team / name).items() if data is not None}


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


def test_job_retires_a_film_that_git_used_to_ignore(tmp_path, anna):
    own = anna.read(".gitignore")
    anna.write(".gitignore", f"{own}/films/*\n!/films/list.m3u\n")
    films = {"whale.mp4": film("whale"), "shark.mp4": film("shark"), "list.m3u": b"1"}
    anna.push(films)
    anna.deploy("-t", "p1")

    anna.write(".gitignore", own)
    start_lfs(anna)
    anna.push()
    job = Clone(tmp_path, "job", has_films=False)
    job.shell("git rm -q films/shark.mp4")
    job.push()
    job.deploy("-t", "p1")
    assert playing(tmp_path, "p1").keys() == {"whale.mp4", "list.m3u"}
    assert list(playing(tmp_path, "p1.saved").values()) == [films["shark.mp4"]]
