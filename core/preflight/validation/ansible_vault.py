"""Warn about variables whose value is still encrypted with Ansible Vault.

preflight cannot decrypt such a value, so the user must override it. There is no warning once a
definition of higher precedence does that for every target. ``engine/preparation.py`` calls
:func:`encrypted_variables`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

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
from preflight.project.inventory.ansible_connection import is_connection_variable
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Playbook
from preflight.project.variables import value_at
from preflight.validation.ansible_become import is_become_variable
from preflight.warnings import NamedWarning, Warn


def encrypted_variables(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan]
) -> list[NamedWarning]:
    """Warn once about each such value that at least one target would need to read."""
    problems = [*_in_inventory(project, plans), *_in_roles(playbook, plans)]
    return [Warn.ANSIBLE_VAULT.about(problem, is_advisory=True) for problem in problems]


def _in_inventory(project: Project, plans: Sequence[TargetPlan]) -> list[Problem]:
    """Report each encrypted value once for each layer, such as a file, that defines it."""
    names = [name for name in sorted(project.variables.encrypted) if not _has_own_warning(name)]
    if not names:
        return []
    found: dict[tuple[str, tuple[str, ...]], Problem] = {}
    for plan in plans:
        layers = project.variables.layers_of(plan.host)
        for layer in layers:
            values = {name: layer.values[name] for name in names if name in layer.values}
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
