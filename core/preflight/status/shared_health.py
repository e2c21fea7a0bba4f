"""Find the health verdicts that later runs of other playbooks have superseded.

A verdict belongs to a playbook, but playbooks share checks through imports. Two have the *same
check* on a target if both get it from the same place in one file, and give the same values to the
variables that it uses. A verdict is superseded once every one of its checks has passed again.

Only a healthy verdict shows that a check has passed, because a run stops at the first that fails.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence

from preflight.history.target_history import TargetHistory
from preflight.plan.planner import SERVICES_CHECK
from preflight.status.playbooks import LoadedPlaybook, masked_scopes


async def superseded_health(
    target: str, history: TargetHistory, playbooks: Sequence[LoadedPlaybook]
) -> list[str]:
    """Return the names of the playbooks whose verdict on a target no longer counts."""
    judged = [playbook for playbook in playbooks if playbook.name in history.health]
    if len(judged) < 2:
        return []
    checks = {playbook.name: await _identities(playbook, target) for playbook in judged}
    passed_at: dict[Hashable, str] = {}
    for name, identities in checks.items():
        health = history.last_healthy.get(name, history.health[name])  # an older cache has none
        if health.verdict == "healthy" and not health.is_closed:
            for key in identities.keys() & set(health.check_keys or ()):
                passed_at[identities[key]] = max(health.at, passed_at.get(identities[key], ""))
    superseded: list[str] = []
    for name, identities in checks.items():
        health = history.health[name]
        # A check that has left the playbook since the verdict has no identity, so it never passes.
        keys = {*identities, *(health.check_keys or ())}
        if keys and all(passed_at.get(identities.get(key), "") > health.at for key in keys):
            superseded.append(name)
    return superseded


async def _identities(playbook: LoadedPlaybook, target: str) -> dict[str, Hashable]:
    """Map the key of each health check to a value that is equal for the same check."""
    plan = playbook.plans[target]
    scopes = masked_scopes(plan)
    identities: dict[str, Hashable] = {}
    for check in plan.health:
        basis = await playbook.bases.of(playbook.inputs(check, scopes.of(check)), plan.host, {})
        identities[check.key] = playbook.locations[check.key], basis.task, basis.variables
    if plan.service_tasks:
        from preflight.plan.watched_services import watched_services  # many have no service

        units = frozenset((each.unit, each.user) for each in watched_services(plan))
        identities[SERVICES_CHECK.key] = units or playbook.name
    return identities
