"""The expensive tests of ``../test_non_utf8.py``."""

from __future__ import annotations

import json
import os
import shutil
from pathlib import Path

from tests.e2e.cli.test_non_utf8 import SITE, call

PLUGINS = Path(__file__).parents[4] / "plugins"
INVALID_UTF8 = b"odd\xff"


def test_non_utf8_directory_and_playbook_names_work(tmp_path: Path) -> None:
    folder = os.path.join(os.fsencode(tmp_path), INVALID_UTF8)
    os.mkdir(folder)
    with open(os.path.join(folder, INVALID_UTF8 + b".yml"), "w") as file:
        file.write(SITE)
    result = call(folder, b"apply", INVALID_UTF8 + b".yml", b"--output", b"json")
    assert result.returncode == 0, result.stderr
    types = [json.loads(line)["type"] for line in result.stdout.splitlines()]
    assert (types[0], types[-1]) == ("run_started", "run_finished")
    (run,) = os.scandir(os.path.join(folder, b".preflight", b"runs"))
    with open(os.path.join(run.path, b"events.ndjson"), "rb") as record:
        assert record.read().splitlines() == result.stdout.splitlines()
    assert call(folder, b"apply", INVALID_UTF8 + b".yml").returncode == 0
    state = json.loads(call(folder, b"state", b"show", b"--output", b"json").stdout)
    assert state["localhost"][0]["playbook"] == r"odd\xff.yml"


def test_plugin_in_non_utf8_directory_works(tmp_path: Path) -> None:
    folder = Path(os.fsdecode(os.path.join(os.fsencode(tmp_path), INVALID_UTF8)))
    ignore = shutil.ignore_patterns("__pycache__")  # other tests write there concurrently
    shutil.copytree(PLUGINS, folder / "plugins", ignore=ignore)
    task = {"name": "Mark", "module": "marker_file", "params": {"path": str(tmp_path / "mark")}}
    (folder / "site.yml").write_text(json.dumps({"tasks": [task]}))
    assert call(os.fsencode(folder), b"apply", b"site.yml").returncode == 0
    assert (tmp_path / "mark").exists()
    assert call(os.fsencode(folder), b"plugin", b"info", b"marker_file").returncode == 0
    listed = call(os.fsencode(folder), b"plugin", b"list", b"--output", b"json")
    assert {entry["status"] for entry in json.loads(listed.stdout)["plugins"]} == {"ready"}
