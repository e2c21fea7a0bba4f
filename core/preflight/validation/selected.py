"""Decide whether a mistake in a variable concerns the tasks that a run has selected."""

from __future__ import annotations

from collections.abc import Sequence

from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.playbook.model import Playbook
from preflight.warnings import NamedWarning


def about_variable(
    warning: NamedWarning, name: str, playbook: Playbook, plans: Sequence[TargetPlan], *, key: str
) -> NamedWarning:
    """Return a warning about the playbook's variable ``name``, located at ``key``.

    It can refuse the run only if a selected task reads that value, and does not ignore the warning.
    """
    value, reads = playbook.vars[name], TaskReads(playbook)
    # A map is merged with others, so it may be in use without being equal.
    using = (plan for plan in plans if isinstance(value, dict) or plan.vars.get(name) == value)

    def is_read(plan: TargetPlan) -> bool:
        tasks = [task for task in plan.tasks_of_run if warning.name not in task.ignored_warnings]
        return reads.reads_variable(name, plan.vars, tasks, plan)

    located = playbook.warning(warning, key)
    if not located.is_advisory:  # most targets read the same texts
        located.is_advisory = not any(map(is_read, {reads.kind_of(p): p for p in using}.values()))
    return located
