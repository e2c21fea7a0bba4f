"""The one mark of a machine, for the list, the wall and their order.

It folds the two answers of :mod:`preflight.status.answers` and the latest screenshot into one.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from preflight.status.answers import Condition, Configuration, condition_of, configuration_of
from preflight_tui.views.status.fleet import CONDITION_LOOKS, format_age
from preflight_tui.views.text.clock import parse_timestamp

if TYPE_CHECKING:
    from preflight.records.gallery import Screenshot
    from preflight.status.targets import TargetStatus

PICTURE_WORDS = _BLANK, _BLOCKED, _NO_PICTURE = "blank", "blocked", "no image"
_FRESH_S = 60


class Verdict(NamedTuple):
    """The lowest ``rank`` comes first on the wall."""

    rank: int
    symbol: str
    word: str
    style: str


def verdict_of(status: TargetStatus, shot: Screenshot | None) -> Verdict:
    """Return the machine's problem, or else that of its picture, or else that it works."""
    condition, configuration = condition_of(status), configuration_of(status)
    symbol, style = CONDITION_LOOKS[condition]
    if condition is Condition.OUT_OF_SERVICE:
        return Verdict(5, symbol, condition.word, style)
    if condition.is_down:
        return Verdict(0 if status.reachable else 2, symbol, condition.word, style)
    if configuration is Configuration.FAILED:
        return Verdict(0, "✗", configuration.word, "error")
    if shot and shot.flat_colour:
        return Verdict(1, "!", _BLANK, "warning")
    if shot and shot.error and condition is not Condition.CLOSED:
        # As on a server, so the machine keeps its symbol.
        return Verdict(3, symbol, _BLOCKED if shot.is_blocked else _NO_PICTURE, "muted")
    if configuration in (Configuration.RUNNING, Configuration.PAUSED):
        return Verdict(4, "◕", configuration.word, "muted")
    return Verdict(4, symbol, condition.word, style)


def stale_since(status: TargetStatus, now: float) -> str:
    """Return when a machine's health was found, or nothing if it is fresh or not shown."""
    condition = condition_of(status)
    verdict = "healthy" if condition is Condition.CLOSED else condition
    times = [health.at for health in status.measured_verdicts if health.verdict == verdict]
    if condition is Condition.APP_DOWN and status.apps:
        times = [status.apps.asked_at]
    # One playbook can prove a machine unhealthy, but it takes all to prove it healthy.
    at = max(times, default="") if condition.is_down else min(times, default="")
    return at if is_old(at, now) else ""


def is_old(at: str, now: float, refreshes: int = 1) -> bool:
    """Whether a finding is older than that many refreshes should take."""
    return bool(at) and now - parse_timestamp(at) >= _FRESH_S * refreshes


def overdue_since(status: TargetStatus, now: float) -> str:
    """Return the time of a row's oldest finding that is too old to be called live, if any."""
    if status.host.out_of_service:  # nothing refreshes it
        return ""
    patience = 3 if condition_of(status).is_down else 1  # for timeouts and retries
    findings = stale_since(status, now), status.sighting.checked_at
    return min((at for at in findings if is_old(at, now, patience)), default="")


def is_picture_old(status: TargetStatus, shot: Screenshot) -> bool:
    """Whether a picture may contradict the verdict beside it, which was found later."""
    found_at = status.sighting.checked_at
    agrees = condition_of(status).is_down == bool(shot.flat_colour)
    slack_s = _FRESH_S if agrees else 0
    return bool(found_at) and parse_timestamp(found_at) - parse_timestamp(shot.taken_at) > slack_s


def with_age(verdict: Verdict, status: TargetStatus, now: float) -> Verdict:
    """Add the age to a mark that rests on stale health, which then no longer looks reassuring."""
    word, at = condition_of(status).word, stale_since(status, now)
    if not at or verdict.word not in (word, _BLOCKED, _NO_PICTURE):
        return verdict
    style = "muted" if verdict.style == "ok" else verdict.style
    return verdict._replace(word=f"{word} {format_age(at, now)}", style=style)
