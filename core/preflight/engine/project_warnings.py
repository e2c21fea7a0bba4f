"""Complete a project's warnings with what depends on the playbook, the flags and ``ssh_config``.

The inventory is read without a playbook, so its warnings about doubtful values are only advisory.
:func:`confirmed` makes them errors if a task reads the misread value, if a selected host would be
reached with another login, or if ``-t`` has the ambiguous name.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from preflight.errors import TargetUnreachable
from preflight.plan.planner import TargetPlan
from preflight.plan.task_reads import TaskReads
from preflight.project.inventory.ansible_connection import field_of
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, parse_selection, split_selectors
from preflight.request import Request
from preflight.validation.misread_values import hosts_that_read
from preflight.warnings import NamedWarning, Warn


def confirmed(
    warnings: Iterable[NamedWarning],
    request: Request,
    project: Project,
    plans: Sequence[TargetPlan],
    reads: TaskReads,
) -> Iterator[NamedWarning]:
    """Yield ``warnings``, of which the certain mistakes are no longer advisory."""
    for warning in warnings:
        subject = warning.subject
        hosts: list[str] = []
        if warning.name is Warn.MISREAD_VALUE and subject.variable:
            hosts = hosts_that_read(subject, plans, reads)
        elif warning.name is Warn.ANSIBLE_SETTING_LOST and subject.variable:
            name = subject.variable[0]
            hosts = [plan.host.name for plan in plans if _loses_login(plan, name)]
        elif warning.name is Warn.HOST_NAMED_LIKE_GROUP and _is_selector(
            subject.value, request, project
        ):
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
    return is_lost.get(field, False) and not _ssh_config_may_set(field, host)


def _is_selector(name: object, request: Request, project: Project) -> bool:
    if request.retry is not None:  # it continues on the machines of the earlier run
        return False
    selectors = split_selectors(request.targets)
    return name in selectors or name in parse_selection(project, selectors).excluded


def _ssh_config_may_set(field: str, host: Host) -> bool:
    """Return whether the user's ``ssh_config`` gives a host its address, port or user name."""
    if host.transport != "ssh" or not host.ssh_config:
        return False
    from preflight.targets.ssh.config import read_settings  # would slow every start

    address = host.address or host.name
    try:
        settings = read_settings(address, username=host.username, port=host.port or 0)
    except TargetUnreachable:  # as for "Match exec", whose command runs only for a connection
        return True
    if field == "port":
        return settings.port not in (0, 22)
    if field == "username":
        return bool(settings.username)
    return settings.address.lower() not in ("", address.lower())
