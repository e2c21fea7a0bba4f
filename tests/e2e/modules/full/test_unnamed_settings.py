"""The expensive tests of ``../test_unnamed_settings.py``."""

import os
import subprocess

import pytest

from tests.support.command import preflight
from tests.support.probe_plugin import events, probe, run, write


@pytest.mark.skipif(os.name != "posix" or os.geteuid() != 0, reason="needs root")
def test_check_shows_the_owner_that_a_home_gives_to_new_files(tmp_path):
    home = tmp_path / "home/screen"
    home.mkdir(parents=True)
    subprocess.run(["chown", "daemon:", home], check=True)
    (tmp_path / "preflight.yml").write_text("{}")
    (tmp_path / "media").mkdir()
    (tmp_path / "media/film").write_text("film")
    compare = f"CheckResult(True, changes=handle.compare('{home}/copied', 'media/film'))"
    tasks = {
        "file": {"file": {"dest": f"{home}/file", "content": "x", "mode": "0644"}},
        "line": {"file_line": {"path": f"{home}/line", "line": "x", "create": True}},
        "folder": {"directory": {"path": f"{home}/folder"}},
        "synced/film": {"sync": {"src": "media", "dest": f"{home}/synced"}},
        "copied": probe(
            compare, apply=f"handle.copy('{home}/copied', 'media/film') and ApplyResult()"
        ),
        "roots": {"file": {"dest": f"{home}/roots", "content": "x", "owner": "root"}},
    }
    write(tmp_path, *tasks.values())
    checked = events(run(tmp_path, "check", "--save", "review"), "task_finished")
    shown = [it["after"] for task in checked for it in task["changes"] if "(owner" in it["path"]]
    assert preflight(tmp_path, "apply", "--reviewed", "review").code == 0
    assert shown == [(home / name).owner() for name in tasks] == ["daemon"] * 5 + ["root"]
