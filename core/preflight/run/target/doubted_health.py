"""Doubt a failed health check that may expect a change which the target has not got yet.

An edit reaches the checks of all targets at once, but reaches each target only in its wave. A check
is *trusted* on a target if it has the digest with which it last suited that target
(``TargetHistory.trusted_checks``). The fault of any other check is reported as ``unknown``.
"""

from __future__ import annotations

from collections.abc import Collection

from msgspec.structs import replace

from preflight.events import CheckOutcome, HealthChecked
from preflight.plan.planner import SERVICES_CHECK

_DOUBT = "it may expect a change that the machine is still missing"


def trusting_only(health: HealthChecked, digests: Collection[str]) -> HealthChecked:
    """Return the result in which a fault counts only if its check has one of ``digests``."""
    checks = [check if check.digest in digests else _doubted(check) for check in health.checks]
    doubted = [new for new, old in zip(checks, health.checks, strict=True) if new != old]
    if not doubted:
        return health
    decisive = next(filter(_is_fault, checks), doubted[0])
    return replace(
        health,
        checks=checks,
        verdict=decisive.verdict,
        reason=f"{decisive.name}: {decisive.message}",
        cause=decisive.message if _is_fault(decisive) else "",
    )


def _is_fault(check: CheckOutcome) -> bool:
    return check.verdict == "unhealthy" and not check.ignored


def _doubted(check: CheckOutcome) -> CheckOutcome:
    if not _is_fault(check) or check.key == SERVICES_CHECK.key:  # a crash expects no change
        return check
    items = [_doubted(item) for item in check.items]
    return replace(check, verdict="unknown", message=f"{check.message} ({_DOUBT})", items=items)
