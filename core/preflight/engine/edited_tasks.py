"""Tell whether the tasks that a recorded run applied have been edited since, for ``retry``."""

from __future__ import annotations

from collections.abc import Mapping

from msgspec.structs import replace

from preflight import __version__
from preflight.engine.preparation import Prepared
from preflight.engine.run_config import module_inputs
from preflight.events import Basis
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.builtin_steps import BuiltinSteps
from preflight.project.playbook.scopes import Scopes
from preflight.run.inputs.task_basis import BasisDigests
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.templating.scope import Scope


async def is_edited(
    prepared: Prepared,
    plan: TargetPlan,
    bases: BasisDigests,
    applied: Mapping[str, Basis],
    version: str,
) -> bool:
    """Return whether a task, or what it reads, differs from when a recorded run ``applied`` it.

    If that run had another ``version``, the steps of built-in actions are left out.
    """
    playbook, scopes = prepared.playbook, Scopes(Scope(vars=plan.vars, target=plan.names()))
    if version != __version__:
        steps = BuiltinSteps.of(playbook.tasks)
        applied = {key: basis for key, basis in applied.items() if not steps.action_of(key)}
    today: dict[str, Basis] = {}
    for task in playbook.tasks:
        if recorded := applied.get(task.key):
            module = module_inputs(task.module, prepared.discovery, playbook.plugins)
            inputs = TaskInputs(task, scopes.of(task), module, playbook.path)
            basis = await bases.to_compare(inputs, plan.host, recorded)
            today[task.key] = replace(basis, login=recorded.login)  # a new address fixes nothing
    return today != applied
