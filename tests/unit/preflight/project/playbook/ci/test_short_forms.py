"""Single names without brackets, and lists of conditions."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from preflight.modules import BUILTINS
from preflight.project.playbook.model import TaskSpec
from preflight.templating.template import Scope, evaluate_condition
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


@pytest.mark.parametrize("key", ["when", "changed_when", "failed_when"])
@pytest.mark.parametrize(
    ("conditions", "expected"),
    [
        (["one == 1", "one < 2"], True),
        (["one or zero", "zero"], False),
        (["zero", "one if one else one"], False),
        (["missing is defined", "missing > 1"], False),
        (["word", "one"], False),
        (["{{ one }}", " {{ one == 1 }}\n", True, "yes"], True),
        (["one", "off"], False),
        (["one == 1 && zero == 0", "one > 0"], True),
        ([False], False),
    ],
)
def test_all_conditions_must_hold(
    tmp_path: Path, key: str, conditions: list[object], expected: bool
) -> None:
    condition = getattr(load(tmp_path, **{key: conditions}), key)
    scope = Scope(vars={"one": 1, "zero": 0, "word": "no"})
    assert evaluate_condition(condition, scope) is expected
