"""Warn about variables whose value is still encrypted with Ansible Vault.

preflight cannot decrypt such a value, so the user must override it. There is no warning once a
definition of higher precedence does that for every target, or if no task could read the value. A
plugin that runs Ansible reads it there, and not through preflight. ``engine/preparation.py`` calls
:func:`encrypted_variables` and :func:`without_unread_files`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from preflight.errors import Problem
from preflight.parsing.ansible_vault import (
    ENCRYPTED,
    VAULT_ADVICE,
    encrypted_message,
    encrypted_paths,
    is_encrypted,
)
from preflight.parsing.nested import as_dict
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.inventory.ansible_connection import is_connection_variable
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Playbook
from preflight.project.playbook.used_vars import mentioned_names
from preflight.project.variables import value_at
from preflight.validation.ansible_become import is_become_variable
from preflight.warnings import NamedWarning, Warn


def encrypted_variables(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan], reads: TaskReads
) -> list[NamedWarning]:
    """Warn once about each such value that at least one target would need to read."""
    problems = [*_in_inventory(project, plans, reads), *_in_roles(playbook, plans)]
    return [Warn.ANSIBLE_VAULT.about(problem, is_advisory=True) for problem in problems]


def without_unread_files(
    warnings: Iterable[NamedWarning],
    playbook: Playbook,
    project: Project,
    plans: Sequence[TargetPlan],
    reads: TaskReads,
    overrides: Sequence[str],
) -> list[NamedWarning]:
    """Leave out the error about an encrypted file, if no task could read a variable from it.

    The names in such a file are unknown, so any variable counts that no stronger place defines.
    """
    given = {text.partition("=")[0] for text in overrides}

    def may_read(plan: TargetPlan) -> bool:
        stronger: set[str] = set()
        for layer in project.variables.layers_of(plan.host):
            stronger = set() if layer.is_encrypted else stronger | layer.values.keys()
        stronger |= given.union(*(file.vars for file in playbook.files if not file.targets))
        # Maps are merged key by key, so the file may still add to one.
        settled = {name for name in stronger if not isinstance(plan.vars.get(name), dict)}
        names = _names_read(plan, reads)
        return names is None or bool(names - settled)

    def applies(warning: NamedWarning) -> bool:
        if warning.name is not Warn.ANSIBLE_VAULT or warning.is_advisory:
            return True
        concerned = (it for it in plans if warning.subject.includes(it.host.name, it.host.groups))
        return any(map(may_read, concerned))

    return list(filter(applies, warnings))


def _names_read(plan: TargetPlan, reads: TaskReads) -> set[str] | None:
    """Return the variables that a target's tasks may read, or ``None`` if that could be any."""
    names: set[str] = set()
    values = reads.with_role_values(plan.vars)
    for task in plan.selected_tasks:
        found = mentioned_names(values, reads.texts(task, plan))
        is_known = reads.on_target(task, plan).is_complete
        if found is None or not is_known or "hostvars" in found:
            return None
        names |= found.difference(task.reads.values(), ("facts", "target"))
    return names


def _in_inventory(project: Project, plans: Sequence[TargetPlan], reads: TaskReads) -> list[Problem]:
    """Report each encrypted value once for each layer, such as a file, that defines it."""
    names = [name for name in sorted(project.variables.encrypted) if not _has_own_warning(name)]
    if not names:
        return []
    found: dict[tuple[str, tuple[str, ...]], Problem] = {}
    for plan in plans:
        layers, read = project.variables.layers_of(plan.host), _names_read(plan, reads)
        wanted = [name for name in names if read is None or name in read]
        for layer in layers:
            values = {name: layer.values[name] for name in wanted if name in layer.values}
            for path in encrypted_paths(values):
                if (layer.name, path) in found or _is_overridden(path, project, plan):
                    continue
                # The last layer that defines the variable wins.
                definitions = (value_at(other.values, path) for other in reversed(layers))
                strongest = next(value for value in definitions if value is not None)
                if is_encrypted(strongest):
                    locate = layer.locations[path[0]]
                    found[layer.name, path] = locate(encrypted_message(".".join(path)))
    return list(found.values())


def _has_own_warning(name: str) -> bool:
    return is_connection_variable(name) or is_become_variable(name)


def _is_overridden(path: tuple[str, ...], project: Project, plan: TargetPlan) -> bool:
    """Return whether a target has another value. One from the project's ``vars`` is weaker."""
    value = value_at(plan.vars, path)
    is_from_project = value is not None and value == value_at(project.vars, path)
    return path[0] in plan.vars and value != ENCRYPTED and not is_from_project


def _in_roles(playbook: Playbook, plans: Sequence[TargetPlan]) -> Iterator[Problem]:
    """Report the encrypted values of roles. A target's variable overrides only a default."""
    for source in playbook.role_sources:
        has_defaults = source in playbook.default_sources
        advice = VAULT_ADVICE if has_defaults else f"move it to defaults/, {VAULT_ADVICE}"
        for path in encrypted_paths(as_dict(source.data)):
            if not has_defaults or any(path[0] not in plan.vars for plan in plans):
                yield source.problem(encrypted_message(".".join(path), advice), path, key=True)
