"""Collect the variables that a role in ``roles`` finds in the other roles of its playbook file.

A file is what Ansible calls a play. As there, ``vars`` beat ``defaults``. Among equals, a role
beats the roles that it calls, and a later role an earlier one; but a role sees those that it calls
itself before all others. Whether a role runs does not matter, and it may have no tasks at all.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from preflight.project.playbook.action_file import ActionFile
from preflight.project.playbook.model import Role
from preflight.project.playbook.steps import Step
from preflight.templating import ansible_names


class OtherRoles:
    """The variables of the roles that a playbook's ``steps`` use, directly or through others."""

    def __init__(self, steps: Sequence[Step], actions: Mapping[str, ActionFile]) -> None:
        self._actions = actions
        self._exported: dict[str, Role] = {}
        by_file: dict[Path, list[Step]] = {}
        for step in steps:
            by_file.setdefault(step.spec.file, []).append(step)
        self._of_file = {file: self._used_by(steps) for file, steps in by_file.items()}

    def seen_by(self, ref: str, playbook_file: Path) -> dict[str, object]:
        """Return what the role ``ref`` gets from others. Its names and Ansible's are taken."""
        seen = _merged([self._of_file[playbook_file], self._exports(ref)])
        own = self._actions[ref].role or Role()
        taken = {*own.names, *ansible_names.NAMES, ansible_names.ALL_FACTS}
        variables = seen.defaults | seen.vars
        return {name: value for name, value in variables.items() if name not in taken}

    def _used_by(self, steps: Iterable[Step]) -> Role:
        return _merged(self._exports(step.uses) for step in steps if step.uses in self._actions)

    def _exports(self, ref: str) -> Role:
        """Return the variables of the roles that an action calls, and its own if it is a role."""
        if ref not in self._exported:
            self._exported[ref] = Role()  # ends a cycle, which the loader has reported
            action = self._actions[ref]
            own = action.role if action.role and action.in_roles else Role()
            self._exported[ref] = _merged([self._used_by(action.steps), own])
        return self._exported[ref]


def _merged(roles: Iterable[Role]) -> Role:
    merged = Role()
    for role in roles:
        merged.defaults.update(role.defaults)
        merged.vars.update(role.vars)
    return merged
