"""Keep a refusal to what it concerns.

A warning that is an error refuses a run only if the run includes the task or the host that has the
mistake. Otherwise the run shows it as a warning. A finder does nothing for this but say where the
mistake is: it locates its warning at the task or in the task's file, or it names the hosts with
:meth:`NamedWarning.concerning`. ``validate`` does not narrow its errors in this way.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING

from preflight.errors import ConfigError, Problem
from preflight.project.playbook.model import Action, TaskSpec, actions_of
from preflight.warnings import NamedWarning

if TYPE_CHECKING:
    from preflight.engine.preparation import Prepared

_INSIDE_A_TASK = re.compile(r"/(tasks|health)/\d+/")


def narrowed_to_run(prepared: Prepared, warnings: Iterable[NamedWarning]) -> list[NamedWarning]:
    """Return ``warnings``, of which those that do not concern this run can no longer refuse it."""
    scope, policy = _Scope(prepared), prepared.warning_policy
    return [
        warning.with_advisory(True)
        if policy.is_error(warning.name) and not warning.is_advisory and not scope.has(warning)
        else warning
        for warning in warnings
    ]


def refusal_of_run(prepared: Prepared, problems: Iterable[Problem]) -> ConfigError:
    """Return the error for ``problems``, with the project's warnings, which may explain them."""
    warnings = narrowed_to_run(prepared, prepared.project_warnings())
    return prepared.warning_policy.refusal(problems, warnings)


class _Scope:
    """The hosts and the steps of a run. A *step* is a task, or one use of an action."""

    def __init__(self, prepared: Prepared) -> None:
        self._prepared = prepared
        tasks = prepared.playbook.tasks
        self._steps: list[TaskSpec | Action] = [*tasks, *actions_of(tasks)]

    def has(self, warning: NamedWarning) -> bool:
        """Return whether the mistake is in a part of the project that this run uses."""
        hosts = (plan.host for plan in self._prepared.plans)
        if warning.subject.owners is not None and not any(
            warning.subject.includes(host.name, host.groups) for host in hosts
        ):
            return False
        if steps := self._steps_with(warning):
            return any(step.key in self._selected_keys for step in steps)
        is_about_a_file = bool(warning.file)  # and not about a flag or another run
        return not (is_about_a_file and self._only_investigates())

    def _only_investigates(self) -> bool:
        """A one-off command and the health checks must work while somebody repairs the project."""
        return self._prepared.request.health == "only" or self._prepared.is_command

    @cached_property
    def _selected_keys(self) -> set[str]:
        # The plans of hosts with the same tasks share their lists.
        plans = {(id(plan.tasks), id(plan.health)): plan for plan in self._prepared.plans}
        tasks = [task for plan in plans.values() for task in plan.selected_tasks]
        return {step.key for step in (*tasks, *actions_of(tasks))}

    def _steps_with(self, warning: NamedWarning) -> Sequence[TaskSpec | Action]:
        """Return the steps that have the mistake, or nothing if it lies outside all steps."""
        if not warning.file:
            return [step for step in self._steps if step.name in warning.tasks]
        in_file = [step for step in self._steps if str(step.file) == warning.file]
        if not in_file:
            return self._steps_that_read(Path(warning.file))
        line = warning.line
        if _INSIDE_A_TASK.match(warning.pointer):
            line = max((step.line for step in in_file if step.line <= line), default=0)
        there = [step for step in in_file if step.line == line]
        return [step for step in there if step.name in warning.tasks] or there

    def _steps_that_read(self, path: Path) -> Sequence[TaskSpec | Action]:
        """Return the steps that render a template, or whose action has a file of variables."""
        reads = self._prepared.reads
        return [
            step
            for step in self._steps
            if (isinstance(step, TaskSpec) and any(file.path == path for file in reads.files(step)))
            or (
                any(step.actions)
                and any(path.is_relative_to(step.file.parent / it) for it in ("defaults", "vars"))
            )
        ]
