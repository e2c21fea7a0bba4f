"""The expensive tests of ``../ci/test_expansion.py``."""

from __future__ import annotations

import contextlib
import json

import pytest
from hypothesis import given, settings

from preflight.errors import ConfigError
from tests.support.nested import nested
from tests.unit.preflight.project.playbook.ci.test_expansion import load

_KEYS = ["tasks", "name", "inputs", "a", "type", "default", "uses", "with", "shell", "cmd", "when"]
_VALUES = [None, True, 5, "x", "int", "inner", "{{ a }}", "{{", "secret:x", "a/../b", "x@y"]
_DOCUMENTS = nested(_VALUES, _KEYS, most=4)


@settings(max_examples=60)
@given(_DOCUMENTS, _DOCUMENTS)
def test_arbitrary_action_loads_or_raises_config_error(
    tmp_path_factory: pytest.TempPathFactory, action: object, argument: object
) -> None:
    folder = tmp_path_factory.mktemp("any")
    playbook = json.dumps({"tasks": [{"uses": "inner", "with": {"a": argument}}]})
    with contextlib.suppress(ConfigError):
        playbook = load(folder, playbook, inner=json.dumps(action))
        assert all(task.key.startswith("inner/") for task in playbook.tasks)
