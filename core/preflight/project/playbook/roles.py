"""Decide which variables a task sees inside an action that has a role's ``defaults`` or ``vars``.

As in Ansible, the later of these wins, and replaces a map as a whole:

1. in ``roles``, the variables of the playbook's other roles, which ``other_roles.py`` collects;
2. the ``defaults`` of the enclosing actions, outermost first;
3. the target's variables, which include those of the playbook;
4. the ``vars`` of the enclosing actions, outermost first;
5. ``-e``.

Inputs and registered results shadow them all, which is the renderer's job.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from msgspec.structs import replace

from preflight.errors import ConfigError
from preflight.project.playbook.model import Action, Playbook, Role, TaskSpec, action_chain
from preflight.project.variables import merge_into, parse_override


class Visible(NamedTuple):
    """The unrendered variables inside an action, and the names whose values come from a role.

    ``shared`` are those of ``from_roles`` that only another role defines. An action outside
    ``roles`` reads them only through the variables of the role that calls it.
    """

    vars: dict[str, object]
    from_roles: frozenset[str] = frozenset()
    shared: frozenset[str] = frozenset()


def roles_around(action: Action | None) -> list[Role]:
    """Return the roles of an action and of those that enclose it, outermost first."""
    return [level.role for level in action_chain(action) if level.role][::-1]


def visible_in(action: Action | None, variables: dict[str, object]) -> Visible:
    """Return what the tasks of ``action`` see on a target that has ``variables``."""
    roles = roles_around(action)
    if not roles:
        return Visible(variables)
    defaults = {name: value for role in roles for name, value in role.defaults.items()}
    fixed = {name: value for role in roles for name, value in role.vars.items()}
    overrides = [text for role in roles for text in role.overrides]
    # -e has reached ``variables`` without knowing the default, whose type and other keys count.
    only_overridden = {
        name for name, value in _overridden({}, overrides).items() if variables.get(name) == value
    }
    own = {
        name: value
        for name, value in defaults.items()
        if name not in variables or name in only_overridden
    }
    own |= fixed
    own = _overridden(own, [text for text in overrides if _name(text) in own])
    visible = variables | own
    others = next((role.shared for role in roles if role.shared), dict[str, object]())
    shared = frozenset(others).difference(visible)
    return Visible(others | visible, shared.union(own), shared)


def every_value(variables: dict[str, object], tasks: Iterable[TaskSpec]) -> dict[str, object]:
    """Return ``variables``, with a list of all possible values for each variable of a role.

    This serves to find what a variable may refer to, in whichever task.
    """
    values: dict[str, list[object]] = {}
    for role in {id(role): role for task in tasks for role in roles_around(task.action)}.values():
        for name, value in (item for layer in role.layers for item in layer.items()):
            values.setdefault(name, [variables.get(name)]).append(value)
    return variables | values if values else variables


def with_overrides(playbook: Playbook, overrides: Sequence[str]) -> Playbook:
    """Return the playbook with the ``-e`` of this run in the roles whose variables it sets."""
    valid: list[str] = []
    for text in overrides:
        with suppress(ConfigError):  # the planner reports it
            parse_override(text)
            valid.append(text)
    if not valid or not any(roles_around(task.action) for task in playbook.tasks):
        return playbook

    def overridden(role: Role) -> Role:
        names = role.names
        texts = [text for text in valid if _name(text) in names]
        return replace(role, overrides=[*role.overrides, *texts])

    return replace(playbook, tasks=_replace_roles(playbook.tasks, overridden))


def with_only(names: Iterable[str], tasks: Sequence[TaskSpec]) -> list[TaskSpec]:
    """Return the tasks with only the variables ``names`` left in their roles."""
    kept = set(names)

    def trimmed(role: Role) -> Role:
        return Role(
            defaults={name: value for name, value in role.defaults.items() if name in kept},
            vars={name: value for name, value in role.vars.items() if name in kept},
            overrides=[text for text in role.overrides if _name(text) in kept],
            shared={name: value for name, value in role.shared.items() if name in kept},
        )

    return _replace_roles(tasks, trimmed)


def _replace_roles(tasks: Sequence[TaskSpec], change: Callable[[Role], Role]) -> list[TaskSpec]:
    changed: dict[str, Action] = {}

    def rebuilt(action: Action | None) -> Action | None:
        if action is None or not roles_around(action):
            return action
        if action.key not in changed:
            role = action.role and change(action.role)
            changed[action.key] = replace(action, role=role, outer=rebuilt(action.outer))
        return changed[action.key]

    return [replace(task, action=rebuilt(task.action)) for task in tasks]


def _overridden(variables: Mapping[str, object], overrides: Iterable[str]) -> dict[str, object]:
    merged = dict(variables)
    for text in overrides:
        merge_into(merged, parse_override(text, merged))
    return merged


def _name(override: str) -> str:
    return override.partition("=")[0].strip().partition(".")[0]
