"""The credentials with which a run may look at other hosts: see ``notes/identity.py``."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from msgspec.structs import replace

from preflight.interfaces.target import Target
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project
from preflight.secrets.hosts import resolve_credentials
from preflight.secrets.vault import Vault
from preflight.targets import make_target


def second_login_hosts(project: Project, plans: Sequence[TargetPlan]) -> dict[str, Host]:
    """Return the hosts by name. Only those of the run itself may accept a new host key."""
    selected = {plan.host.name: plan.host for plan in plans}
    return {
        host.name: replace(selected.get(host.name) or _with_known_key(host), vars={})
        for host in project.hosts
    }


def silent_target(hosts: Mapping[str, Host], vault: Vault, name: str) -> Target | None:
    """Return a target that asks for no password or key. Raises :class:`PreflightError`."""
    if name not in hosts:
        return None
    return make_target(resolve_credentials(hosts[name], vault.without_prompts().find))


def _with_known_key(host: Host) -> Host:
    return host if host.host_key_policy == "insecure" else replace(host, host_key_policy="strict")
