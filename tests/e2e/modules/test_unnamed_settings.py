"""What a task does to a file's owner or mode without naming it."""

import json
import os
import subprocess

import pytest

from tests.support.command import preflight
from tests.support.probe_plugin import events, probe, run, write


@pytest.mark.tier("full")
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


@pytest.mark.parametrize("module", ["sync", "file"])
def test_no_advice_to_make_executable_what_a_later_task_does_not_want_so(tmp_path, module):
    (tmp_path / "preflight.yml").write_text("{}")
    (tmp_path / "src").mkdir()
    (tmp_path / "src/run.sh").write_text("#!/bin/sh\n")
    (tmp_path / "src/run.sh").chmod(0o755)
    name = "/run.sh" if module == "file" else ""
    tasks = [
        {module: {"src": f"src{name}", "dest": f"{tmp_path}/out{name}"}},
        {"file": {"dest": f"{tmp_path}/out/run.sh", "mode": "0644"}},
    ]
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
    assert run(tmp_path).code == 0
    again = run(tmp_path)
    assert [task["status"] for task in events(again, "task_finished")] == ["ok", "ok"]
    assert not events(again, "diagnostic")
