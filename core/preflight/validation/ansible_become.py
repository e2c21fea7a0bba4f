"""Warn about an inventory's ``ansible_become`` variables until their replacement is set.

The inventory may still serve Ansible, so the variables themselves can stay.
"""

from __future__ import annotations

from collections.abc import Sequence

from preflight.plan.planner import TargetPlan
from preflight.project.actions import BUILTIN_PREFIX
from preflight.project.inventory.loader import Project
from preflight.project.playbook.ad_hoc import PASSWORD_VARIABLE
from preflight.project.playbook.ansible import is_off
from preflight.project.playbook.model import Playbook
from preflight.warnings import NamedWarning, Warn

_PREFIXES = ("ansible_become", "ansible_sudo")
_PASSWORDS = ("ansible_become_pass", "ansible_sudo_pass")


def is_become_variable(name: str) -> bool:
    """Return whether Ansible uses a variable to get root rights."""
    return name.startswith(_PREFIXES)


def lost_become(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan]
) -> list[NamedWarning]:
    """Warn once about each such variable that nothing replaces."""
    if playbook.tasks and all(task.module == "ansible" for task in playbook.tasks):
        return []  # Ansible reads these variables itself
    found: dict[str, NamedWarning] = {}
    for layer in project.variables.foreign:
        for name, locate in layer.locations.items():
            if name in found or not is_become_variable(name):
                continue
            if advice := become_advice(name, layer.values[name], playbook, plans):
                problem = locate(f"{name} is not carried over: {advice}")
                hosts = [plan.host.name for plan in plans if changes_account(name, plan)]
                warning = Warn.ANSIBLE_SETTING_LOST.about(problem, is_advisory=not hosts)
                found[name] = warning.concerning(hosts)
    return list(found.values())


def changes_account(name: str, plan: TargetPlan) -> bool:
    """Return whether Ansible would run a target's tasks as another account for this variable."""
    value = plan.vars.get(name)
    if name.endswith("_user"):  # without become, Ansible does not use it either
        return value not in (None, "root") and any(task.become is not None for task in plan.tasks)
    return name in _PREFIXES and value is not None and not is_off(value)


def become_advice(name: str, value: object, playbook: Playbook, plans: Sequence[TargetPlan]) -> str:
    """Return what replaces a variable, or "" if that is set already."""
    if name.startswith(_PASSWORDS):
        is_set = any(PASSWORD_VARIABLE in plan.vars for plan in plans)
        return "" if is_set else f"set {PASSWORD_VARIABLE}"
    own = [
        task.become
        for task in playbook.tasks
        if task.become is not None
        and not any(action.ref.startswith(BUILTIN_PREFIX) for action in task.actions)
    ]
    if name.endswith("_user") and value != "root":
        is_set = any(become.get("user") for become in own)
        return "" if is_set else "set become with that user in the playbook"
    is_set = playbook.has_become or playbook.declines_become or own or is_off(value)
    return "" if is_set else "set become in the playbook, to true or to false"
