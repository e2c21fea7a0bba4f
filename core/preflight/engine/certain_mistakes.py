"""Decide which of the inventory's doubtful values are certain mistakes in this playbook.

The inventory is read without a playbook, so it can only give advisory warnings about such values.
Here they become errors: if a task reads the misread value, if a selected host would be reached with
another login, or if ``-t`` has the ambiguous name.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from preflight.engine.project_warnings import ssh_config_may_set
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.ansible_connection import field_of
from preflight.project.inventory.loader import parse_selection, split_selectors
from preflight.validation.misread_values import hosts_that_read
from preflight.warnings import NamedWarning, Warn

if TYPE_CHECKING:
    from preflight.engine.preparation import Prepared


def confirmed(prepared: Prepared, warnings: Iterable[NamedWarning]) -> Iterator[NamedWarning]:
    """Yield ``warnings``, of which the certain mistakes are no longer advisory."""
    for warning in warnings:
        subject = warning.subject
        hosts: list[str] = []
        if warning.name is Warn.MISREAD_VALUE and subject.variable:
            hosts = hosts_that_read(subject, prepared.playbook, prepared.plans, prepared.templates)
        elif warning.name is Warn.ANSIBLE_SETTING_LOST and subject.variable:
            name = subject.variable[0]
            hosts = [plan.host.name for plan in prepared.plans if _loses_login(plan, name)]
        elif warning.name is Warn.HOST_NAMED_LIKE_GROUP and _is_selector(prepared, subject.value):
            # The mistake is in the flag, so it stops a one-off command too.
            warning = Warn.HOST_NAMED_LIKE_GROUP.saying(f"the host {warning.text}")
        yield warning.concerning(hosts).with_advisory(False) if hosts else warning


def _loses_login(plan: TargetPlan, variable: str) -> bool:
    """Return whether a variable is all that gives a host its address, its port or its user."""
    host, value = plan.host, plan.vars.get(variable)
    field = field_of(variable.lower(), host.transport)
    if value in (None, ""):
        return False
    is_lost = {
        "address": host.address == host.name and value != host.name,
        "port": not host.port and str(value) != str(host.effective_port),
        "username": not host.username,
    }
    return is_lost.get(field, False) and not ssh_config_may_set(field, host)


def _is_selector(prepared: Prepared, name: object) -> bool:
    request = prepared.request
    if request.retry is not None:  # it continues on the machines of the earlier run
        return False
    selectors = split_selectors(request.targets)
    return name in selectors or name in parse_selection(prepared.project, selectors).excluded
