"""What release 0.8.0 stored for its new features still holds: shared roles, Git LFS and backups.

Commit 76811d0 wrote these files in a copy of ``project``, as root and with KEY. Never regenerate
them, and do not edit the project.

- ``sign.json`` and ``pointer.json``, reviews of version 8: ``check NAME.yml --save NAME.json``
- ``format-7.zip``: ``stage sign.yml``
- ``player.saved`` and ``folder-note.json``: ``apply films.yml``, which left the player with FILMS.
  It replaced a.mp4 ("one"), and no checkout had old.mp4.
"""

import hashlib
import json
import os
import platform
import shutil
import subprocess
from datetime import datetime, timedelta
from pathlib import Path

import pytest

from preflight.notes.folders import note_key
from tests.support.command import RunningCommand
from tests.support.folders import read_tree, write_tree
from tests.support.site import Site

STORED = Path(__file__).with_name("exhibit_76811d0")
KEY = "a fixed key for this test only.."
SIGN = {"logo": b"logo\n", "sign": b"welcome to C:\\new\n"}
FILMS = {"a.mp4": b"two", "old.mp4": b"last copy", "playlist": b"a.mp4\n"}

as_root = pytest.mark.skipif(os.getuid() != 0, reason="the digests cover the login, which was root")


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    shutil.copytree(STORED / "project", tmp_path, dirs_exist_ok=True)
    for review in "sign.json", "pointer.json":
        shutil.copy(STORED / review, tmp_path)
    site.write(".preflight/state/key", KEY)
    write_tree(tmp_path / "player", FILMS)
    return site


def pointer_to(film):
    oid = hashlib.sha256(film).hexdigest()
    return f"version https://git-lfs.github.com/spec/v1\noid sha256:{oid}\nsize {len(film)}\n"


@as_root
def test_review_binds_a_variable_of_another_role(site):
    site.edit("roles/base/defaults/main.yml", "welcome", "edited")
    assert "not-as-reviewed" in site.run("apply", "--reviewed", "sign.json", code=3)
    site.edit("roles/base/defaults/main.yml", "edited", "welcome")
    site.run("apply", "--reviewed", "sign.json")
    assert read_tree(site.folder / "out") == SIGN


@as_root
@pytest.mark.parametrize("source", [pointer_to(b"film"), "film"], ids=["pointer", "film"])
def test_review_of_a_pointer_binds_its_film(site, source):
    write_tree(site.folder, {"out/intro.mov": b"film", "intro.mov": b"another film"})
    assert "not-as-reviewed" in site.run("apply", "--reviewed", "pointer.json", code=3)
    site.write("intro.mov", source)
    site.run("apply", "--reviewed", "pointer.json")
    assert read_tree(site.folder / "out") == {"intro.mov": b"film", "title": b"Intro"}


@pytest.mark.skipif(
    (platform.system(), platform.machine()) != ("Linux", "x86_64"), reason="staged for linux/amd64"
)
def test_bundle_applies_without_its_project(tmp_path):
    bundle = shutil.copy(STORED / "format-7.zip", tmp_path)
    Site(tmp_path).run("apply", "--bundle", bundle, "-t", "here")
    assert read_tree(tmp_path / "out") == SIGN


@pytest.mark.parametrize(("days", "versions"), [(29, {"one", "two"}), (31, {"two"})])
def test_backup_is_kept_for_30_days(site, days, versions):
    saved = shutil.copytree(STORED / "player.saved", site.folder / "player.saved")
    (backup,) = saved.iterdir()
    now = datetime.strptime(backup.name, "%Y-%m-%dT%H%M%S%z") + timedelta(days)
    site.write("films/a.mp4", "three")
    clock = f"import time; time.time = lambda: {now.timestamp()}"
    with RunningCommand(site.folder, ["apply", "films.yml"], prelude=clock) as command:
        assert command.end().code == 0
    assert {film.read_text() for film in saved.glob("*/a.mp4")} == versions


def test_apply_without_a_change_rewrites_the_folder_note_once_for_release_0_7(site):
    subprocess.run(["git", "init", "-q", "--template=", site.folder], check=True)
    site.write(".gitignore", "*.mp4")
    stored = (STORED / "folder-note.json").read_text()
    name = f"folder-{note_key(str(site.folder.resolve() / 'player'))}.json"
    note = site.write(f"home/.local/state/preflight-tui/notes/{name}", stored)
    site.run("check", "films.yml")
    assert note.read_text() == stored

    site.run("apply", "films.yml")
    histories = json.loads(stored)["single_files"]
    assert json.loads(note.read_text()) == {"version": 1, "files": histories}
    written_at = note.stat().st_mtime_ns
    site.run("apply", "films.yml")
    assert (note.stat().st_mtime_ns, read_tree(site.folder / "player")) == (written_at, FILMS)
