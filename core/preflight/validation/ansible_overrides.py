"""Report Ansible's login variables on the command line. Only the inventory decides the login."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from preflight.errors import Problem
from preflight.plan.offline import OfflineRenderer
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.ansible_connection import field_of, is_connection_variable
from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Playbook
from preflight.validation.ansible_become import become_advice, changes_account, is_become_variable
from preflight.warnings import NamedWarning, Warn


def _overridden(
    project: Project, plans: Sequence[TargetPlan], overrides: Sequence[str]
) -> Iterator[tuple[str, TargetPlan]]:
    """Pair the name of each override with each target from an Ansible inventory."""
    for name in (text.partition("=")[0].strip() for text in overrides):
        for plan in plans:
            if name in plan.vars and plan.host.name in project.variables.ansible_hosts:
                yield name, plan


def other_endpoints(
    project: Project, plans: Sequence[TargetPlan], overrides: Sequence[str]
) -> list[Problem]:
    """Refuse another address or port, since the run would change the wrong machine."""
    found: dict[str, Problem] = {}
    for name, plan in _overridden(project, plans, overrides):
        host, field = plan.host, field_of(name, plan.host.transport)
        actual = {"address": host.address, "port": str(host.effective_port)}.get(field)
        if actual is None or name in found:
            continue
        renderer = OfflineRenderer(plan.vars, plan.names())
        if str(renderer.value(plan.vars[name], renderer.root).value).lower() != actual.lower():
            found[name] = Problem(
                f"{name} on the command line cannot redirect {host.name}, whose {field} is "
                f"{actual}: set it in the inventory instead"
            )
    return list(found.values())


def lost_overrides(
    playbook: Playbook, project: Project, plans: Sequence[TargetPlan], overrides: Sequence[str]
) -> Iterator[NamedWarning]:
    """Warn about the other variables for the login, and about those for root rights."""
    for name, plan in _overridden(project, plans, overrides):
        advice, field = "", field_of(name, plan.host.transport)
        if is_become_variable(name):
            advice = become_advice(name, plan.vars[name], playbook, [plan])
        elif field == "password":
            advice = "store it as a secret instead; see 'preflight help ansible_setting_lost'"
        elif is_connection_variable(name) and field not in ("address", "port"):
            advice = "set it in the inventory instead"
        if advice:
            text = f"{name} on the command line is not used to log in or to become root: {advice}"
            is_other_user = field == "username" and plan.vars[name] != plan.host.username
            is_certain = is_other_user or (is_become_variable(name) and changes_account(name, plan))
            yield Warn.ANSIBLE_SETTING_LOST.saying(text, is_advisory=not is_certain)
