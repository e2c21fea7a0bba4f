"""Tell a target that was broken before its change from one whose checks only await that change.

A check that expects version 2 fails on every target that still has version 1. Such a fault must not
keep a halt from opening if the check still fails after the change.
"""

from __future__ import annotations

from collections.abc import Iterable

from preflight.events import HealthChecked
from preflight.run.rollout.members import Member
from preflight.run.rollout.outcome import failed_checks


def may_await_change(member: Member, members: Iterable[Member]) -> bool:
    """Return whether a member has failed its first check, but is not known to have been broken."""
    found, health = member.first_check, member.health_before
    if health is None or not health.checks or found.earlier.broken_at:
        return False
    faults = {fault[:2] for fault in failed_checks(health)}
    if not faults or any(check in found.trusted_checks for check, _ in faults):
        return False
    # A target that has had one of these tasks may pass because of it, and so shows nothing.
    tasks = _needed_tasks(member)
    return not any(
        faults & _passed_checks(other.health_before) and tasks <= _needed_tasks(other)
        for other in members
        if other.health_before
    )


def _needed_tasks(member: Member) -> set[str]:
    return {change.task for change in member.first_check.needs}


def _passed_checks(health: HealthChecked) -> set[tuple[str, str]]:
    return {
        (check.key, each.key)
        for check in health.checks
        for each in (check, *check.items)
        if each.verdict == "healthy"
    }
