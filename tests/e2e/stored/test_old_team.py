"""What 0.7.0 to 0.19.0 noted of two checkouts still keeps one from undoing the other's work.

Each commit wrote the targets' ``notes``, and anna's ``.preflight/synced``, in three applies from
the second commit of PROJECT. Never regenerate them, and do not edit the project.

1. anna gave hall the films a.mp4 ("one") and b.mp4, and a website that Git ignores as a whole.
2. anna gave lab another a.mp4 ("trial").
3. bo gave hall a third a.mp4 ("two").
"""

import hashlib
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.folders import read_tree, write_tree
from tests.support.isolation import is_isolated
from tests.support.releases import COMMITS, NEWEST_COMMIT, OLDEST_COMMIT
from tests.support.site import Site

PROJECT = Path(__file__).with_name("team_0c8820c") / "project"
NOTES = "home/.local/state/preflight-tui/notes"
FIRST_COMMIT_AT, SECOND_COMMIT_AT = 1_700_000_000, 1_700_086_400
FILMS = {"a.mp4": b"two", "b.mp4": b"bee", "playlist": b"a.mp4\n"}
WEBSITE = {"index.html": b"index", "old.js": b"old"}
STRICT = "warnings: {newer_commit: error, older_version: error, others_files_deleted: error}\n"


def annas_folder(stored):
    return Path("/run", stored.name.replace("_", "-"), "anna")


def file_name(part, path):
    """Return the name that the releases give to the note or the memory of a folder on hall."""
    key = str(path) if part == "notes" else ("hall", str(path))
    digest = hashlib.sha256(ascii(key).encode()).hexdigest()
    return f"folder-{digest[:16]}.json" if part == "notes" else f"{digest[:32]}.json"


class Checkout(Site):
    """A clone at the first commit, without films. The target hall is as the applies left it."""

    def __init__(self, folder, stored):
        self.stored = stored
        self.folder = shutil.copytree(PROJECT, folder)
        self.write(".gitignore", "*.mp4\n/dist/\n/machines\n")
        self.git("init", "-b", "main")
        self.git("add", ".")
        self.commit(FIRST_COMMIT_AT)
        self.write("preflight.yml", self.read("preflight.yml") + STRICT)
        self.films = write_tree(folder / "machines/hall/films", FILMS)
        self.website = write_tree(folder / "machines/hall/website", WEBSITE)
        self.restore("notes", NOTES)

    def restore(self, part, folder):
        """Copy stored files, and give those about hall's folders the names for today's paths."""
        copy = shutil.copytree(self.stored / part, self.folder / folder)
        for path in (self.films, self.website):
            old = file_name(part, annas_folder(self.stored).parent / path.relative_to(self.folder))
            (copy / old).rename(copy / file_name(part, path.resolve()))

    def git(self, *args, **variables):
        env = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1", **variables}
        command = ["git", "-c", "user.name=a", "-c", "user.email=a@example.org", *args]
        subprocess.run(command, cwd=self.folder, env=env, check=True, capture_output=True)

    def commit(self, at):
        """The fixed dates give a commit the hash that it has in the notes."""
        dates = dict.fromkeys(("GIT_AUTHOR_DATE", "GIT_COMMITTER_DATE"), f"{at} +0000")
        self.git("commit", "--allow-empty", "-m", "work", **dates)

    def pull(self):
        self.commit(SECOND_COMMIT_AT)

    def restore_memory(self):
        self.restore("synced", ".preflight/synced")

    def sync(self, tag, code=0):
        return self.apply("-t", "hall", "--tags", tag, code=code)


@pytest.fixture(params=COMMITS.values())
def stored(request):
    return Path(__file__).with_name(f"team_{request.param}")


@pytest.fixture
def clone(tmp_path, stored):
    clone = Checkout(tmp_path / "clone", stored)
    clone.pull()
    return clone


def test_change_note_stops_an_older_checkout_until_it_pulls(tmp_path, stored):
    clone = Checkout(tmp_path / "clone", stored)
    write_tree(clone.folder / "films", {"c.mp4": b"sea"})
    assert "bo has applied site.yml from commit 6d0503e" in clone.sync("films", code=1)
    clone.pull()
    assert "newer_commit" not in clone.sync("films")


def test_folder_note_tells_the_films_of_others_from_a_log(clone):
    write_tree(clone.films, {"log.mp4": b""})
    assert "another checkout has applied them" in clone.sync("films")
    assert read_tree(clone.films) == FILMS


def test_folder_note_holds_back_a_replaced_version(clone):
    clone.write("films/a.mp4", "one")
    assert "older_version" in clone.sync("films", code=1)
    assert read_tree(clone.films) == FILMS


def test_folder_note_protects_a_folder_that_git_ignores_as_a_whole(clone):
    clone.write("dist/page.html", "new")  # without an index.html, the source is no build
    write_tree(clone.website, {"player.log": b""})
    assert "delete leaves index.html, old.js" in clone.sync("website")
    assert read_tree(clone.website) == WEBSITE | {"page.html": b"new"}


def test_memory_lets_a_checkout_delete_the_film_that_it_has_applied(clone):
    clone.restore_memory()
    clone.write("films/a.mp4", "two")
    clone.sync("films")
    assert read_tree(clone.films).keys() == {"a.mp4", "playlist"}


@pytest.mark.full_except(OLDEST_COMMIT, NEWEST_COMMIT)
def test_dates_in_note_and_memory_no_longer_decide(clone):
    clone.restore_memory()
    write_tree(clone.folder / "films", {"a.mp4": b"trial", "b.mp4": b"bee"})
    clone.sync("films")
    assert read_tree(clone.films)["a.mp4"] == b"trial"


@pytest.mark.skipif(not is_isolated(), reason="a checkout's ID covers its path, which was in /run")
def test_checkout_keeps_its_id_and_deletes_its_own_old_build(request, stored):
    anna = Checkout(annas_folder(stored), stored)
    request.addfinalizer(lambda: shutil.rmtree(anna.folder.parent))
    anna.pull()
    anna.restore_memory()
    anna.write("dist/index.html", "new")
    anna.sync("website")
    assert read_tree(anna.website) == {"index.html": b"new"}
