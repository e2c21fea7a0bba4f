"""The printed JSON Schemas agree with ``validate``."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
import yaml
from jsonschema import Draft7Validator

from preflight.project.actions import builtin_actions, find_action
from preflight.project.playbook.inlined_scripts import read_action_source
from tests.support.command import preflight

pytestmark = pytest.mark.xdist_group("schemas")  # print them once

KEYS = {"tasks": "playbook", "inputs": "action", "inventory": "config"}


@pytest.fixture(scope="module")
def schemas(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Any]:
    folder = tmp_path_factory.mktemp("schemas")
    printed = {kind: preflight(folder, "schema", kind) for kind in KEYS.values()}
    assert [entry.code for entry in printed.values()] == [0, 0, 0]
    return {kind: Draft7Validator(json.loads(entry.out)) for kind, entry in printed.items()}


def kind_of(document: object) -> str:
    keys = document if isinstance(document, dict) else {}
    return next((KEYS[key] for key in ("inputs", "inventory", "tasks") if key in keys), "")


def test_correct_calls_of_actions_are_valid(schemas: dict[str, Any]) -> None:
    example = Path(__file__).parents[3] / "docs" / "example"
    files = [*example.rglob("*.yml"), *(find_action(name, example) for name in builtin_actions())]
    for file in files:
        document = yaml.safe_load(file.read_text(encoding="utf-8"))
        if file.name == "action.yml":
            document = read_action_source(file).data
        if kind := "action" if file.name == "action.yml" else kind_of(document):
            assert not [entry.message for entry in schemas[kind].iter_errors(document)], file
    tasks = [
        {"uses": "media/player", "with": {"any": [1]}},
        {"uses": "example.org/a/b@v1"},
        {"uses": "preflight/linux-app", "with": {"name": 1, "state": "{{ state }}"}},
    ]
    assert schemas["playbook"].is_valid({"tasks": tasks})
