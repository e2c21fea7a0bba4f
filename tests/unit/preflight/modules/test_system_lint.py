"""Warnings about tasks that mean something else in Ansible."""

from pathlib import Path

import pytest

from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.validation.lint import lint_playbook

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
    earlier = TaskSpec(key="a", name="Setting", module="shell", params={"cmd": "true"})
    playbook = Playbook(name="p", path=Path("p.yml"), vars={}, tasks=[earlier, task])
    found = lint_playbook(playbook, own_facts=(), secrets=())
    assert [warning in each.text for each in found] == [True] * bool(warning)
