"""A review and a state written by commit cc43ba4 still work.

seen.json comes from ``check --save``, and state.json from ``apply --skip-tags late`` with KEY.
The reviews of version 2 come from ``check --save`` of commit d2946b7, and that of version 3 from
commit 8d9817a. That of version 5 comes from commit 368f33d, with KEY, and that of version 6 from
commit 5ddf4e9.
"""

import json
import os
import shutil
from pathlib import Path

import pytest

from tests.support.site import Site
from tests.support.stub_programs import first_on_path, write_program

KEY = "a fixed key for this test only.."
PIN = "--secret-var", "pin=@pin.txt"


@pytest.fixture
def site(tmp_path):
    fixture = Path(__file__).with_name("review_and_state_cc43ba4")
    shutil.copytree(fixture, tmp_path, dirs_exist_ok=True)
    return Site(tmp_path)


def test_old_review_applies_with_a_warning(site):
    output = site.run("apply", "--reviewed", "seen.json")
    assert "does not cover script files, secrets" in output
    assert "9 changed" in output
    assert site.read("out/private") == "pin=example-pin"


@pytest.mark.parametrize("name", ["source.txt", "satisfied.txt", "out/b"])
def test_old_review_refuses_other_changes(site, name):
    site.write(name, "edited")
    assert "not-as-reviewed" in site.run("apply", "--reviewed", "seen.json", code=3)
    assert site.read(name) == "edited" != site.read("out/conf")


@pytest.mark.parametrize("edited", ["", "films/de/a", "out/b"])
def test_review_of_version_2_applies_and_refuses_other_changes(tmp_path, edited):
    shutil.copytree(Path(__file__).with_name("review_d2946b7"), tmp_path, dirs_exist_ok=True)
    site = Site(tmp_path)
    if edited:
        site.write(edited, "edited")
    output = site.run("apply", "--reviewed", "seen.json", code=3 if edited else 0)
    assert "does not cover conditions or the login" in output
    assert ("not-as-reviewed" if edited else "12 changed") in output


@pytest.mark.skipif(os.getuid() != 0, reason="needs root")
@pytest.mark.parametrize("edited", [False, True])
def test_review_of_version_2_creates_key_files(tmp_path, monkeypatch, edited):
    shutil.copytree(Path(__file__).with_name("key_review_d2946b7"), tmp_path, dirs_exist_ok=True)
    site = Site(tmp_path)
    # The review holds the path of each home, so that must be the same in every test folder.
    write_program(tmp_path / "bin/getent", 'echo "$2:x:1:1::/proc/self/cwd/$2:/bin/sh"')
    first_on_path(tmp_path / "bin", monkeypatch)
    (tmp_path / "nobody").mkdir()
    (tmp_path / "daemon").mkdir()
    if edited:
        site.write("nobody/.ssh/authorized_keys", "# mine\n")
    site.run("apply", "--reviewed", "seen.json", code=3 if edited else 0)
    anna, bo = site.read("anna.pub"), site.read("bo.pub")
    assert site.read("nobody/.ssh/authorized_keys") == ("# mine\n" if edited else anna)
    assert site.read("daemon/.ssh/authorized_keys") == (None if edited else anna + bo)


@pytest.mark.skipif(os.getuid() != 0, reason="the review binds the login, which was root")
def test_review_of_version_3_keeps_its_rules(tmp_path):
    shutil.copytree(Path(__file__).with_name("review_8d9817a"), tmp_path, dirs_exist_ok=True)
    site = Site(tmp_path)
    # It covers both edits and binds no health check, but never showed the edit after the command.
    output = site.run("apply", "--reviewed", "seen.json", code=3)
    assert site.read("conf") == "volume=5\nloop=yes\nother\n"
    assert "healthy" in output


@pytest.mark.skipif(os.getuid() != 0, reason="the review binds the login, which was root")
@pytest.mark.parametrize("edited", ["", "pin.txt", "out/player"])
def test_review_of_version_5_applies_whole_or_not_at_all(tmp_path, edited):
    shutil.copytree(Path(__file__).with_name("review_368f33d"), tmp_path, dirs_exist_ok=True)
    site = Site(tmp_path)
    site.write(".preflight/state/key", KEY)
    if edited:
        site.write(edited, "edited=no")
    output = site.run("apply", "--reviewed", "seen.json", code=3 if edited else 0)
    assert ("9 skipped" if edited else "9 changed") in output
    assert site.read("out/conf") == (None if edited else "volume=5\n")


@pytest.mark.skipif(os.getuid() != 0, reason="the review binds the login, which was root")
@pytest.mark.parametrize("edited", [False, True])
def test_review_of_version_6_binds_the_contents_of_a_removed_folder(tmp_path, edited):
    shutil.copytree(Path(__file__).with_name("review_5ddf4e9"), tmp_path, dirs_exist_ok=True)
    site, cache = Site(tmp_path), tmp_path / "out/cache"
    (cache / "seen").mkdir(parents=True)
    cache.chmod(0o755)
    if edited:
        site.write("out/cache/added", "")
    site.run("apply", "--reviewed", "seen.json", code=3 if edited else 0)
    assert cache.exists() == edited


def test_old_state_is_compared_and_its_due_handler_runs(site):
    site.write(".preflight/state/key", KEY)
    site.write(".preflight/state/here/site.yml.json", site.read("state.json"))
    site.write("out/conf", site.read("source.txt"))
    diff = "state", "diff", "site.yml", "--output", "json", *PIN
    assert [row["task"] for row in json.loads(site.run(*diff))] == ["restart"]
    site.apply(*PIN)
    assert site.read("out/restarted") == ""
    assert json.loads(site.run(*diff)) == []
