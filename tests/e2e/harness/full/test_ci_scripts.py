"""The expensive tests of ``../test_ci_scripts.py``."""

import re
import shutil

import pytest

from tests.e2e.harness.test_ci_scripts import pytestmark as pytestmark
from tests.e2e.harness.test_ci_scripts import run as run
from tests.support.folders import write_tree
from tests.support.preloaded import ROOT


def test_parts_cover_each_test_file_once(run, tmp_path):
    files = [file.relative_to(ROOT).as_posix() for file in ROOT.glob("tests/**/test_*.py")]
    files.append("tests/new/full/test_new.py")
    write_tree(tmp_path, dict.fromkeys(files, b"def test(): pass") | {"pytest.ini": b""})
    in_tiers = [file for file in files if not file.startswith("tests/static/")]
    done = run(".ci/full")
    assert done.returncode == 0, done.stdout + done.stderr
    assert sorted(re.findall(r"(?m)^(tests/\S+): 1$", done.stdout)) == sorted(in_tiers)
    scripts = ["install-tools", "install-labs", "static", "latest", "oldest"]
    assert re.findall(r"(?m)^ran (\S+)", done.stdout) == scripts


@pytest.mark.skipif(not shutil.which("shellcheck"), reason="shellcheck is not installed")
def test_shellcheck_finds_new_scripts_by_name_or_first_line(run, tmp_path):
    scripts = {"a b/new.sh": b"rm $1\n", "tool": b"#!/usr/bin/env bash\nrm $1\n"}
    write_tree(tmp_path, scripts | {"notes": b"Try:\n#!/bin/sh\nrm $1\n"})
    run("git", "init")
    run("git", "add", "tool")
    done = run(".ci/lint-shell")
    assert done.returncode != 0
    assert set(re.findall(r"(?m)^In (.+) line", done.stdout)) == set(scripts)


@pytest.mark.skipif(not shutil.which("shellcheck"), reason="shellcheck is not installed")
def test_shellcheck_sees_the_launcher_as_a_whole(run, tmp_path):
    parts = "core/preflight/launchers/linux-desktop/preflight-app"
    write_tree(tmp_path, {f"{parts}/1.sh": b"name=a\n", f"{parts}/2.sh": b'echo "$name"\n'})
    run("git", "init")
    assert run(".ci/lint-shell").returncode == 0
    write_tree(tmp_path, {f"{parts}/3.sh": b'echo "$typo"\n'})
    done = run(".ci/lint-shell")
    assert done.returncode != 0
    assert "line 3" in done.stdout


@pytest.mark.skipif(not shutil.which("luacheck"), reason="luacheck is not installed")
def test_luacheck_finds_new_files_and_knows_mpv(run, tmp_path):
    old, typo = "core/preflight/builtin_actions/linux-kiosk/player.lua", b"mp.command(comand)\n"
    write_tree(tmp_path, {old: typo, "good.lua": b'mp.command("stop")\n'})
    run("git", "init")
    assert run(".ci/lint-lua").returncode == 0
    write_tree(tmp_path, {"a b/new.lua": typo})
    done = run(".ci/lint-lua")
    assert done.returncode != 0
    assert "a b/new.lua:1:12" in done.stdout
