"""Refuse the names that cannot be variables, and find those that a variable shares with ours."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from preflight.errors import Problem
from preflight.parsing.nested import as_dict
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Playbook, actions_of
from preflight.project.playbook.roles import roles_around
from preflight.project.root import CONFIG_NAME
from preflight.templating.scope import SHARED_NAMES
from preflight.templating.template import UnknownKey

_RESERVED = frozenset(("vars", "preflight", "true", "false", "none", "True", "False", "None"))


def without_own_keys(
    problems: list[Problem], playbook: Playbook, project: Project, plans: Sequence[TargetPlan]
) -> list[Problem]:
    """Return the loader's ``problems`` without those that a variable may explain.

    The loader reports ``target.port2`` as unknown, but it may be a key of a variable ``target``.
    """
    if any(isinstance(problem.message, UnknownKey) for problem in problems):
        own = shared_names(playbook, plans).union(
            name
            for host in project.hosts
            for layer in project.variables.layers_of(host)
            for name in SHARED_NAMES
            if name in layer.values
        )
        problems = [each for each in problems if not UnknownKey.is_below(each.message, own)]
    return problems


def shared_names(playbook: Playbook, plans: Sequence[TargetPlan]) -> frozenset[str]:
    """Return those of ``env``, ``facts`` and ``target`` that the user defines somewhere."""
    layers = [playbook.vars, *(plan.vars for plan in plans)]
    names = {name for task in playbook.tasks for name in (task.register, task.loop_var)}
    for action in actions_of(playbook.tasks):
        names.update(action.inputs.known, action.inputs.given)
        layers += (layer for role in roles_around(action) for layer in role.layers)
    return frozenset(
        name for name in SHARED_NAMES if name in names or any(name in layer for layer in layers)
    )


def reserved_names(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan], overrides: Sequence[str]
) -> list[Problem]:
    """Return one problem for each place that defines a reserved name."""
    found = _reserved_names(playbook, project, plans, overrides)
    return list({str(problem): problem for problem in found}.values())


def _reserved_names(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan], overrides: Sequence[str]
) -> Iterator[Problem]:
    config = str(project.folder / CONFIG_NAME)
    for name in sorted(_RESERVED.intersection(project.vars)):
        yield Problem(_refusal(name), file=config)
    for plan in plans:
        for layer in project.variables.layers_of(plan.host):
            for name in sorted(_RESERVED.intersection(layer.values)):
                locate = layer.locations.get(name)
                message = _refusal(name)
                yield (
                    locate(message) if locate else Problem(f"{layer.name}: {message}", file=config)
                )
    for file in playbook.files:
        for name in sorted(_RESERVED.intersection(file.vars)):
            yield Problem(_refusal(name), file=str(file.path))
    for source in playbook.role_sources:
        for name in sorted(_RESERVED.intersection(as_dict(source.data))):
            yield source.problem(_refusal(name), (name,), key=True)
    for action in actions_of(playbook.tasks):
        for name in sorted(_RESERVED.intersection((*action.inputs.known, *action.inputs.given))):
            yield action.problem(_refusal(name, "an input"))
    for task in playbook.tasks:
        for name in sorted(_RESERVED.intersection((task.register, task.loop_var))):
            yield task.problem(_refusal(name))
    for text in overrides:
        if text.lstrip().startswith("vars."):
            continue  # unused_override refuses this, and says to leave out the prefix
        if (name := text.partition("=")[0].partition(".")[0].strip()) in _RESERVED:
            yield Problem(f"-e {name}: {_refusal(name)}")


def _refusal(name: str, kind: str = "a variable") -> str:
    return f"{name!r} is a built-in name, and cannot be {kind}: rename it"
