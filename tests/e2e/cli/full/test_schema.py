"""The expensive tests of ``../test_schema.py``."""

from __future__ import annotations

import json
from typing import Any

import pytest
import yaml

from preflight.modules import BUILTINS
from tests.e2e.cli.test_schema import KEYS, kind_of
from tests.e2e.cli.test_schema import pytestmark as pytestmark
from tests.e2e.cli.test_schema import schemas as schemas
from tests.support.pages import PAGES, blocks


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
