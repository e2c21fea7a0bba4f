"""The two answers that home and ``status`` give: does a target work, and is it up to date?

They are independent. An edit of a playbook changes only the second, and a machine that is switched
off changes only the first. :mod:`.state` folds both into one word, for scripts and alerts.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from enum import StrEnum
from typing import TYPE_CHECKING

from preflight.history.findings import EDITS, Cause
from preflight.status.state import cannot_check, has_failed, is_pending, is_watched_by_a_rollout

if TYPE_CHECKING:
    from preflight.status.targets import TargetStatus


class Condition(StrEnum):
    """Whether a target works. The most urgent comes first."""

    UNHEALTHY = "unhealthy"
    APP_DOWN = "app_down"  # no health check has failed, but its launcher reports a problem
    NO_LOGIN = "no_login"
    OFFLINE = "offline"
    UNKNOWN = "unknown"  # its health checks could not tell
    NOT_SEEN = "not_seen"
    ONLINE = "online"  # it answers, and no health check has run
    CLOSED = "closed"  # it is dark because of its screen_hours, and nothing else is wrong
    HEALTHY = "healthy"
    OUT_OF_SERVICE = "out_of_service"

    @property
    def word(self) -> str:
        return self.value.replace("_", " ")

    @property
    def is_down(self) -> bool:
        return self in (self.UNHEALTHY, self.APP_DOWN, self.NO_LOGIN, self.OFFLINE)


class Configuration(StrEnum):
    """Whether a target is as its playbooks describe. The most urgent comes first."""

    FAILED = "failed"
    PAUSED = "paused"
    RUNNING = "running"
    NEWER = "newer"  # it has a commit that this checkout lacks
    BEHIND = "behind"  # an apply did not reach it
    PENDING = "pending"
    UNKNOWN = "unknown"
    EDITED = "edited"  # a task, or something that it uses, has changed since it last ran
    UNCHECKED = "unchecked"
    LOADING = "loading"
    UP_TO_DATE = "up_to_date"
    LEFT_OUT = "left_out"  # it is out of service

    @property
    def needs_apply(self) -> bool:
        return self in (self.BEHIND, self.PENDING)

    @property
    def needs_check(self) -> bool:
        return self in (self.UNKNOWN, self.EDITED, self.UNCHECKED)

    @property
    def word(self) -> str:
        """What people read. It says what to do, and the reason has the detail."""
        if self.needs_apply:
            return "to apply"
        if self.needs_check:
            return "to check"
        return self.value.replace("_", " ")


def condition_of(status: TargetStatus) -> Condition:
    """Return what the last contact, health checks and apps say of a target."""
    if status.host.out_of_service:
        return Condition.OUT_OF_SERVICE
    if status.reachable is False:
        return Condition.OFFLINE if status.contact == "down" else Condition.NO_LOGIN
    health = status.measured_health
    if health is not None and health.verdict == "unhealthy":
        return Condition.UNHEALTHY
    if status.app_that_is_down is not None:
        return Condition.APP_DOWN
    if health is not None:
        return Condition.CLOSED if health.is_closed else Condition(health.verdict)
    return Condition.ONLINE if status.reachable else Condition.NOT_SEEN


def _has_cause(*causes: Cause) -> Callable[[TargetStatus], bool]:
    return lambda status: any(each.cause in causes for each in status.uncertainties)


def _needs_check(status: TargetStatus) -> bool:
    """A refused login is about the other answer."""
    has_playbook = status.assessment is not None and status.assessment.playbooks
    causes = {each.cause for each in status.uncertainties}
    return not has_playbook or bool(causes - {Cause.NO_LOGIN})


# The first rule that holds gives the answer.
_RULES: Sequence[tuple[Configuration, Callable[[TargetStatus], bool]]] = (
    (Configuration.PAUSED, lambda status: status.active_run_waits is not None),
    (Configuration.BEHIND, lambda status: status.is_awaited_by_apply),
    (Configuration.RUNNING, lambda status: bool(status.active_run)),
    (Configuration.LEFT_OUT, lambda status: bool(status.host.out_of_service)),
    (Configuration.FAILED, has_failed),
    (Configuration.LOADING, lambda status: status.assessment is None),
    (Configuration.RUNNING, is_watched_by_a_rollout),
    (Configuration.NEWER, _has_cause(Cause.NEWER_COMMIT)),
    (Configuration.PENDING, is_pending),
    (Configuration.BEHIND, _has_cause(Cause.MISSED)),
    (Configuration.UNKNOWN, cannot_check),
    (Configuration.EDITED, _has_cause(*EDITS)),
    (Configuration.UNCHECKED, _needs_check),
)


def configuration_of(status: TargetStatus) -> Configuration:
    """Return how a target compares with today's playbooks, whether or not it works."""
    return next((answer for answer, holds in _RULES if holds(status)), Configuration.UP_TO_DATE)
