"""Decide whether a mistake in a variable concerns the tasks that a run has selected."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec.structs import replace

from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.used_vars import reads_variable
from preflight.warnings import NamedWarning


def about_variable(
    warning: NamedWarning, name: str, playbook: Playbook, plans: Sequence[TargetPlan], *, key: str
) -> NamedWarning:
    """Return a warning about the playbook's variable ``name``, located at ``key``.

    It can refuse the run only if a selected task reads that value, and does not ignore the warning.
    """
    value = playbook.vars[name]
    # A map is merged with others, so it may be in use without being equal.
    using = (plan for plan in plans if isinstance(value, dict) or plan.vars.get(name) == value)

    def is_read(plan: TargetPlan) -> bool:
        tasks = [task for task in plan.tasks_of_run if warning.name not in task.ignored_warnings]
        return reads_variable(replace(playbook, tasks=tasks), plan.vars, name)

    located = playbook.warning(warning, key)
    if not located.is_advisory:  # most targets share one list of tasks
        located.is_advisory = not any(map(is_read, {id(p.tasks): p for p in using}.values()))
    return located
