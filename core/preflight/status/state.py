"""The one state of a target, for scripts and alerts. People get the two :mod:`.answers`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from enum import StrEnum
from typing import TYPE_CHECKING

from preflight.errors import Reason
from preflight.history.findings import Cause

if TYPE_CHECKING:
    from preflight.status.targets import TargetStatus


class State(StrEnum):
    """The most important thing to know about a target. The worst comes first."""

    OFFLINE = "offline"
    NO_LOGIN = "no_login"
    UNHEALTHY = "unhealthy"
    FAILED = "failed"
    PAUSED = "paused"  # its rollout waits for the operator
    RUNNING = "running"
    PENDING = "pending"  # an apply would change something, or a restart is due
    UNKNOWN = "unknown"  # a check has tried, and cannot tell
    UNCHECKED = "unchecked"  # a check would tell
    LOADING = "loading"  # the playbooks have not been read yet
    IN_ORDER = "in_order"
    OUT_OF_SERVICE = "out_of_service"

    @property
    def word(self) -> str:
        return "up to date" if self is State.IN_ORDER else self.value.replace("_", " ")


def has_failed(status: TargetStatus) -> bool:
    """A task has failed or a run has died, and the target has not been found up to date since."""
    assessment, result = status.assessment, status.last_unrefused_result
    if assessment is not None:
        if assessment.has_nothing_pending:
            return False
        if any(uncertainty.is_failure for uncertainty in assessment.uncertainties):
            return True
    if result is None or result.reason in (Reason.UNHEALTHY, Reason.HEALTH_UNKNOWN):
        return False
    return result.status in ("failed", "unfinished") and not result.was_left_alone


def is_watched_by_a_rollout(status: TargetStatus) -> bool:
    return status.assessment is not None and any(status.assessment.in_rollout.values())


def is_pending(status: TargetStatus) -> bool:
    return bool(status.needs_apply or status.history.restart_cause)


def cannot_check(status: TargetStatus) -> bool:
    causes = {each.cause for each in status.uncertainties}
    return bool(causes & {Cause.INVALID, Cause.NEWER_COMMIT, Cause.REFUSED, Cause.FAILED})


# The first rule that holds gives the state.
_RULES: Sequence[tuple[State, Callable[[TargetStatus], bool]]] = (
    (State.OUT_OF_SERVICE, lambda status: bool(status.host.out_of_service)),
    (State.OFFLINE, lambda status: status.contact == "down"),
    (State.NO_LOGIN, lambda status: status.contact == "no_login"),
    (State.UNHEALTHY, lambda status: status.verdict == "unhealthy"),
    (State.PAUSED, lambda status: status.active_run_waits is not None),
    (State.RUNNING, lambda status: bool(status.active_run)),
    (State.FAILED, has_failed),
    (State.LOADING, lambda status: status.assessment is None),
    (State.RUNNING, is_watched_by_a_rollout),
    (State.PENDING, is_pending),
    (State.UNKNOWN, lambda status: cannot_check(status) or status.verdict == "unknown"),
    (State.UNCHECKED, lambda status: status.pending is None or status.contact is None),
)


def state_of(status: TargetStatus) -> State:
    """Return a target's state. ``IN_ORDER`` means reachable, nothing pending and not unhealthy."""
    return next((state for state, holds in _RULES if holds(status)), State.IN_ORDER)
