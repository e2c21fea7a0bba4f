"""Single names without brackets, and lists of conditions."""

from __future__ import annotations

import json
from pathlib import Path

from preflight.modules import BUILTINS
from preflight.project.playbook.model import TaskSpec
from tests.support.playbooks import load_playbook


def load(folder: Path, **keys: object) -> TaskSpec:
    tasks = [{"name": "a, b", "shell": {"cmd": "x"}}, {"shell": {"cmd": "x"}, **keys}]
    (folder / "play.yml").write_text(json.dumps({"tasks": tasks}))
    return load_playbook(folder / "play.yml", builtins=BUILTINS, find_action=Path).tasks[1]


def test_single_names(tmp_path: Path) -> None:
    assert load(tmp_path, tags="web").tags == ["web"]
    assert load(tmp_path, tags="web, db").tags == ["web", "db"]
    assert load(tmp_path, depends_on="a, b").depends_on == ["a-b"]
    assert load(tmp_path, on_change="a, b").on_change == ["a-b"]
