"""Report unknown modules and tags."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence

from preflight.errors import Problem
from preflight.modules import BUILTINS
from preflight.parsing.suggest import did_you_mean
from preflight.project.playbook.ansible import PREFLIGHT_2_HINTS, module_offer, needs_ansible
from preflight.project.playbook.model import Playbook, TaskSpec

ModuleKind = Callable[[str], str | None]
"""Returns ``builtin``, ``plugin`` or ``None`` for a module name."""

ExplainMissing = Callable[[str, str], str]
"""Explains why a module was not found, given its name and a spelling suggestion."""


def unknown_modules(
    playbook: Playbook, kind_of: ModuleKind, explain_missing: ExplainMissing
) -> list[Problem]:
    """Report tasks whose module is neither a built-in nor a plugin."""
    kinds = {task.module: kind_of(task.module) for task in playbook.tasks}
    problems: list[Problem] = []
    for task in playbook.tasks:
        if kinds[task.module] is None:
            others = [name for name, kind in kinds.items() if kind]
            hint = _source_hint(playbook, task) or _foreign_hint(task)
            hint = hint or did_you_mean(task.module, [*BUILTINS, *others])
            hint = explain_missing(task.module, hint)
            problems.append(task.problem(f"unknown module {task.module!r}{hint}"))
    return problems


def _source_hint(playbook: Playbook, task: TaskSpec) -> str:
    """Say what to add to ``preflight.yml``, if an action around the task names its plugin."""
    for action in task.actions:
        if source := playbook.action_plugins.get(action.ref, {}).get(task.module):
            entry = json.dumps({task.module: source}, ensure_ascii=False)
            return (
                f": the action {action.ref} needs this plugin, which would run on the controller "
                f"with your keys. If you trust its source, add to preflight.yml: plugins: {entry}"
            )
    return ""


def _foreign_hint(task: TaskSpec) -> str:
    """Say what to do about a module of Ansible or Preflight 2.0 that preflight does not have."""
    if hint := PREFLIGHT_2_HINTS.get(task.module):
        return f": {hint}"
    return f": {module_offer(task.module, task.params)}" if needs_ansible(task.module) else ""


def unknown_tags(
    playbook: Playbook, requested: Sequence[str], *, in_bundle: bool = False
) -> Iterator[Problem]:
    """Report tags that no task has; a mistyped one would skip everything or nothing."""
    defined = sorted({tag for task in playbook.tasks for tag in task.tags})
    for tag in requested:
        if tag not in defined:
            hint = did_you_mean(tag, defined) or f"; valid tags: {', '.join(defined) or 'none'}"
            if in_bundle:
                hint += "" if hint.endswith("?") else "."
                hint += (
                    " A bundle has only the tasks that stage selected. It has a task with the "
                    "tag never only if stage --tags named one of that task's tags."
                )
            where = "this bundle" if in_bundle else playbook.path
            yield Problem(f"no task of {where} has the tag {tag!r}{hint}")
