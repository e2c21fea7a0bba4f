"""The scripts in .ci/ leave out no test and no shell script. They run in a small copy."""

import os
import re
import shlex
import shutil
import subprocess
import sys

import pytest
import yaml

from tests.support.folders import write_tree
from tests.support.preloaded import ROOT
from tests.support.stub_programs import write_program

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the scripts need Linux")


@pytest.fixture
def run(tmp_path):
    """Run a script without the installation, and with a pytest that only collects."""
    shutil.copytree(ROOT / ".ci", tmp_path / ".ci")
    for name in ("install-tools", "install-labs", "static", "latest", "oldest"):
        write_program(tmp_path / ".ci" / name, f"echo ran {name}")
    options = "-p tests.support.tiers --import-mode=importlib --assert=plain --collect-only -qq"
    write_program(tmp_path / "uv", f'shift; {shlex.quote(sys.executable)} -Pm "$@" {options}')
    env = os.environ | {
        "PATH": f"{tmp_path}:{os.environ['PATH']}",
        "PYTHONPATH": str(ROOT),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }

    def run(*command):
        return subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True)

    return run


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


@pytest.mark.parametrize(
    ("failing", "output"),
    [
        ("nothing", "The static checks passed."),
        ("static", "ran static"),
        ("labs", "ran labs"),
        ("--strict-tiers", "ran run pytest -n 0 --collect-only"),
        ("--slice", "ran run pytest --tier ci --slice 1a2b3c4"),
    ],
)
def test_run_fails_with_any_of_its_steps_and_shows_its_output(run, tmp_path, failing, output):
    step = f'echo "ran $1"; case "$1" in *{failing}*) exit 1 ;; esac'
    write_program(tmp_path / ".ci/static", f"set -- static; {step}")
    write_program(tmp_path / ".ci/install-labs", f"set -- labs; {step}")
    write_program(tmp_path / "uv", f'set -- "$*"; {step}')
    write_program(tmp_path / "git", "echo 1a2b3c4")
    done = run(".ci/run")
    assert done.returncode == (0 if failing == "nothing" else 1)
    assert output in done.stdout
    assert "uv run pytest --slice 1a2b3c4" in done.stdout


def test_failed_part_fails_the_run_but_does_not_stop_it(run, tmp_path):
    write_program(tmp_path / "uv", "exit 1")
    done = run(".ci/full", "kiosk", "oldest")
    assert (done.returncode, done.stderr) == (1, "failed: kiosk\n")
    assert "ran oldest" in done.stdout


def test_unknown_part_is_refused_before_anything_runs(run):
    done = run(".ci/full", "static", "kisok")
    assert (done.returncode, done.stdout) == (2, "")
    assert "unknown part 'kisok'" in done.stderr


def test_workflow_runs_every_part(run):
    jobs = yaml.safe_load((ROOT / ".github/workflows/ci.yml").read_text("utf-8"))["jobs"]
    assert jobs["full"]["strategy"]["matrix"]["part"] == run(".ci/full", "--list").stdout.split()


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
