"""Warnings about tasks that mean something else in Ansible."""

import pytest

from preflight.modules import BUILTINS
from preflight.project.playbook.model import TaskSpec

HANDLER = {"on_change": ["Setting"]}


@pytest.mark.parametrize(
    ("module", "params", "keys", "warning"),
    [
        ("reboot", {}, HANDLER, "write condition: always"),
        ("reboot", {}, {"when": "r.changed", "reads": {"a": "r"}}, "write condition: always"),
        ("reboot", {"condition": "if_needed"}, HANDLER, ""),
        ("reboot", {}, {"when": "facts.cpus > 1"}, ""),
        ("service", {"name": "a", "state": "running"}, HANDLER, "write restarted"),
        ("service", {"name": "a", "state": "running", "startup_type": "automatic"}, HANDLER, ""),
    ],
)
def test_warning(module, params, keys, warning):
    task = TaskSpec(key="task", name="Task", module=module, params=params, **keys)
    assert [warning in each.text for each in BUILTINS[module].lint(task)] == [True] * bool(warning)
