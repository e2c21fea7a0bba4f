"""The expensive tests of ``../test_remedies.py``."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.command import preflight


def write_project(folder, tasks):
    (folder / "preflight.yml").write_text("inventory: {hosts: [{name: a, transport: local}]}")
    (folder / "site.yml").write_text(json.dumps({"targets": "all", "tasks": tasks}))


@pytest.mark.skipif(not shutil.which("setpriv"), reason="needs setpriv")
def test_become_is_advised_only_for_the_targets_files(tmp_path):
    (tmp_path / "films").mkdir()
    (tmp_path / "films/a").touch(0)
    (tmp_path / "closed").mkdir(0o600)
    tasks = [
        {"sync": {"src": "films", "dest": f"{tmp_path}/1"}},
        {"file": {"src": "films/a", "dest": f"{tmp_path}/2"}},
        {"archive": {"src": "films/a", "dest": f"{tmp_path}/3"}},
        {"file": {"content": "a", "dest": f"{tmp_path}/closed/4"}},
    ]
    write_project(tmp_path, [{**task, "ignore_errors": True} for task in tasks])
    argv = [Path(sys.executable).with_name("preflight"), "apply", "site.yml", "--output", "json"]
    if os.getuid() == 0:
        argv = ["setpriv", "--bounding-set", "-dac_override,-dac_read_search", *argv]
    done = subprocess.run(argv, cwd=tmp_path, stdout=subprocess.PIPE, check=True)
    events = map(json.loads, done.stdout.splitlines())
    errors = [event["error"] for event in events if event.get("status") == "ignored"]
    assert ["on this computer" in error for error in errors] == [True, True, True, False], errors
    assert ["'become" in error for error in errors] == [False, False, False, True], errors


def test_idle_run_does_not_vouch_for_skipped_tags(tmp_path):
    write_project(tmp_path, [{"debug": {"msg": "a"}}, {"debug": {"msg": "b"}, "tags": ["slow"]}])
    done = preflight(tmp_path, "apply", "site.yml", "--skip-tags", "slow")
    assert "Nothing to do in the selected tasks" in done.out
