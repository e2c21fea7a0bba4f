"""The printed JSON Schemas agree with ``validate``."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
import yaml
from jsonschema import Draft7Validator

from preflight.modules import BUILTINS
from preflight.project.actions import builtin_actions, find_action
from preflight.project.playbook.inlined_scripts import read_action_source
from tests.support.command import preflight
from tests.support.pages import PAGES, blocks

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


def test_examples_in_the_manual_are_valid(schemas: dict[str, Any]) -> None:
    seen = []
    for page in PAGES:
        for text in blocks(page, "yaml"):
            document = yaml.safe_load(text)
            kind = kind_of(document)
            if kind:
                seen.append(kind)
                assert not [entry.message for entry in schemas[kind].iter_errors(document)], text
    assert set(seen) == set(KEYS.values())


@pytest.mark.parametrize(
    "task",
    [
        "{file: {dest: /a, contnt: x}}",
        "{file: {content: x}}",
        "{uses: preflight/linux-ap}",
        "{uses: preflight/linux-app}",
        "{uses: preflight/linux-app, with: {name: a, comand: b}}",
        "{uses: preflight/linux-app, with: {name: a, state: runing}}",
        "{uses: preflight/linux-app, with: {name: [a]}}",
        "{service: {name: a, state: runing}}",
        "{shell: {cmd: a}, timeout: never}",
        "{shell: {cmd: a}, notify: [b]}",
        "{shell: {cmd: a}, become: {usr: b}}",
    ],
)
def test_invalid_task_is_rejected(schemas: dict[str, Any], task: str) -> None:
    right = {"tasks": [{"shell": {"cmd": "{{ a }}"}, "retries": 2}]}
    assert schemas["playbook"].is_valid(right)
    assert not schemas["playbook"].is_valid({"tasks": [yaml.safe_load(task)]})


def test_keys_are_explained(schemas: dict[str, Any]) -> None:
    tasks = schemas["playbook"].schema["properties"]["tasks"]["items"]["properties"]
    assert "ids or names of tasks" in tasks["on_change"]["description"]
    assert "the unit" in tasks["service"]["properties"]["name"]["description"].lower()
    assert (
        tasks["service"]["description"]
        == "Starts, stops and enables a systemd unit or a Windows service."
    )
    assert [name for name in BUILTINS if not tasks[name]["description"].endswith(".")] == []
    become = next(entry for entry in tasks["become"]["anyOf"] if "properties" in entry)
    assert "that sudo asks for" in become["properties"]["password"]["description"]
    undocumented = [
        f"{name}.{param}"
        for name, entry in tasks.items()
        for param, schema in entry.get("properties", {}).items()
        if "description" not in schema
    ]
    assert undocumented == []


def test_patterns_are_valid_in_javascript(schemas: dict[str, Any]) -> None:
    """JavaScript has no inline ``(?i)`` flag and rejects needless escapes."""
    printed = json.dumps(schemas["playbook"].schema)
    assert "(?i)" not in printed
    assert r"\\\"" not in printed
    task = {"registry": {"path": r"hklm:\Software\X", "values": [{"name": "a", "type": "DWord"}]}}
    assert schemas["playbook"].is_valid({"tasks": [task]})
    task["registry"]["path"] = r"Software\X"
    assert not schemas["playbook"].is_valid({"tasks": [task]})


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
