"""What a run did to each machine, in the same words for the report, Markdown, JUnit and console.

Where home and ``status`` know the same state, the word is theirs.
Every machine is counted once. Piped event lines, the last line and JSON keep the engine's statuses.
"""

from __future__ import annotations

from typing import NamedTuple

from preflight.events import (
    CancelRequested,
    Event,
    HealthChecked,
    RunFinished,
    RunStarted,
    TargetFinished,
    TaskFinished,
    TaskStarted,
)
from preflight.status.answers import Condition, Configuration
from preflight_tui.views.results.problems import LEFTOVERS, NOTICES, Kind, Problems
from preflight_tui.views.results.script_run import is_command
from preflight_tui.views.rollout.waves import Waves


class Outcome(NamedTuple):
    """A word, its style, and that of the progress bar, which stays empty without one."""

    word: str
    style: str
    bar_style: str


FAILED = Outcome(Configuration.FAILED.word, "error", "error")
UNHEALTHY = Outcome(Condition.UNHEALTHY.word, "error", "error")
OFFLINE = Outcome(Condition.OFFLINE.word, "error", "error")
NO_LOGIN = Outcome(f"with {Condition.NO_LOGIN.word}", "error", "error")
REFUSED = Outcome("refused", "error", "error")
UNKNOWN = Outcome("in an unknown state", "error", "error")
HEALTH_UNKNOWN = Outcome("of unknown health", "warning", "warning")
NOT_AS_REVIEWED = Outcome("not as reviewed", "warning", "warning")
LEFT_ALONE = Outcome("left alone", "warning", "warning")  # for a newer commit, or an open halt
NOT_APPROVED = Outcome("not approved", "warning", "warning")
OPEN_HALT = Outcome("with an open halt", "warning", "warning")  # in a check
CANCELLED = Outcome("cancelled", "cancelled", "cancelled")
CHANGED = Outcome("changed", "would", "would")
WOULD_CHANGE = Outcome("would change", "would", "would")
SUCCEEDED = Outcome("succeeded", "ok", "ok")  # whether a command changed anything is not known
HEALTHY = Outcome(Condition.HEALTHY.word, "ok", "ok")
UP_TO_DATE = Outcome(Configuration.UP_TO_DATE.word, "ok", "ok")
OK = Outcome("ok", "ok", "ok")  # any of the five above, where only a run's totals are known
UNCHANGED = Outcome("unchanged", "muted", "muted")  # a task could not be checked, or held back
LEFT_AS_BEFORE = Outcome("left as before", "muted", "muted")
NO_VERDICT = Outcome("without a health result", "muted", "muted")
RUNNING_NOW = Outcome(Configuration.RUNNING.word, "checking", "checking")
WAITING = Outcome("waiting", "muted", "")
NOT_STARTED = Outcome("not started", "muted", "")

# A machine is counted under the first of these problems that it has.
_FAILURES = {
    Kind.FAILED: FAILED,
    Kind.REFUSED: REFUSED,
    Kind.NOT_AS_REVIEWED: NOT_AS_REVIEWED,
    Kind.LEFT_ALONE: LEFT_ALONE,
    Kind.NO_LOGIN: NO_LOGIN,
    Kind.OFFLINE: OFFLINE,
    Kind.UNHEALTHY: UNHEALTHY,
    Kind.HEALTH_UNKNOWN: HEALTH_UNKNOWN,
}
_GOOD = (WOULD_CHANGE, CHANGED, SUCCEEDED, HEALTHY, UP_TO_DATE)
_BAD = (*_FAILURES.values(), UNKNOWN, CANCELLED, NOT_APPROVED, OPEN_HALT)
_NEITHER = (UNCHANGED, LEFT_AS_BEFORE, NO_VERDICT, RUNNING_NOW, WAITING, NOT_STARTED)

GOOD_FIRST = (*_GOOD, *_BAD, *_NEITHER)
"""The order in a sentence."""
WORST_FIRST = (*_BAD, *_GOOD, *_NEITHER)
"""The order in a line whose end may be cut off."""


class Shortfall(NamedTuple):
    """Machines that did not get through all their tasks, and why. ``reason`` is not sanitized."""

    machines: list[str]
    reason: str
    is_failure: bool = False
    """Whether a task or its check ran, and failed."""


class Outcomes:
    """An event sink that classifies machines. ``problems`` and ``waves`` get the same events."""

    def __init__(self, problems: Problems, waves: Waves) -> None:
        self._problems = problems
        self._waves = waves
        self._is_check = False
        self._is_health_only = False
        self._begun: set[str] = set()
        self._changed: set[str] = set()
        self._cancelled_paths: set[str] = set()
        self.is_command = False
        """Whether this is a run of ``exec``, of which we cannot tell what it changes."""
        self.statuses: dict[str, str] = {}
        """The engine's status of each machine that has finished."""
        self.healthy: set[str] = set()
        self.held_back: set[str] = set()
        """The machines on which a change was held back."""

    def __call__(self, event: Event) -> None:
        match event:
            case TaskStarted():
                self._begun.add(event.target)
            case TaskFinished():
                if event.status == "changed" or event.partly_applied:
                    self._changed.add(event.target)
                if event.held_back:
                    self.held_back.add(event.target)
            case TargetFinished():
                self.statuses[event.target] = event.status
            case HealthChecked(phase="after" | "soak"):
                is_healthy = event.verdict == "healthy"
                (self.healthy.add if is_healthy else self.healthy.discard)(event.target)
            case CancelRequested():
                self._cancelled_paths.add(event.path)
            case RunStarted():
                self._is_check, self._is_health_only = event.mode == "check", event.health_only
                self.is_command = is_command(event)
            case _:
                pass

    def of(self, machine: str) -> Outcome:
        """Return the outcome of a machine that is no longer waiting or running."""
        kinds = self._problems.kinds_of(machine)
        for kind, outcome in _FAILURES.items():
            if kind in kinds:
                return outcome
        if self.statuses.get(machine) != "ok":
            if kinds.intersection(LEFTOVERS):
                return UNKNOWN
            if machine in self._waves.untouched:
                return NOT_STARTED
            has_begun = machine in self._begun or self._is_health_only
            return CANCELLED if has_begun or machine in self._cancelled_paths else NOT_STARTED
        if self._is_health_only:
            return HEALTHY if machine in self.healthy else NO_VERDICT
        if self.is_command:
            return SUCCEEDED
        if machine in self._waves.passed_earlier:
            return LEFT_AS_BEFORE
        if machine in self._changed:
            return WOULD_CHANGE if self._is_check else CHANGED
        if self._is_check and machine in self._problems.halts.stopped_at:
            return OPEN_HALT
        if Kind.NOT_APPROVED in kinds:
            return NOT_APPROVED
        return UNCHANGED if Kind.UNDECIDED in kinds or machine in self.held_back else UP_TO_DATE

    def machines(self) -> dict[Outcome, list[str]]:
        """Return the finished machines by their outcome, the good outcomes first."""
        found: dict[Outcome, list[str]] = {outcome: [] for outcome in GOOD_FIRST}
        for machine in sorted(self.statuses):
            found[self.of(machine)].append(machine)
        return {outcome: machines for outcome, machines in found.items() if machines}

    def shortfalls(self) -> list[Shortfall]:
        """List the causes, the largest group first, and then what a cancel or a halt stopped."""
        found = [
            Shortfall(
                sorted(cause.texts),
                problem.saying(cause.shared_text),
                is_failure=problem.kind is Kind.FAILED,
            )
            for problem in self._problems.all()
            if problem.kind not in NOTICES
            for cause in problem.causes
        ]
        found.sort(key=lambda shortfall: -len(shortfall.machines))
        machines = self.machines()
        stopped = (outcome for outcome in (CANCELLED, NOT_STARTED) if outcome in machines)
        halt = ", because the rollout halted" if self._waves.is_halted else ""
        return found + [Shortfall(machines[outcome], outcome.word + halt) for outcome in stopped]


def counted_outcomes(finished: RunFinished) -> dict[Outcome, int]:
    """Word the totals of a run whose events are not at hand, as for "9 ok, 1 offline"."""
    totals = finished.targets
    counts = {
        OK: totals.ok,
        FAILED: totals.failed - finished.left_alone - finished.unhealthy,
        UNHEALTHY: finished.unhealthy,
        REFUSED: totals.refused,
        LEFT_ALONE: finished.left_alone,
        NO_LOGIN: finished.no_login,
        OFFLINE: totals.unreachable - finished.no_login,
        CANCELLED: totals.cancelled,
        NOT_STARTED: totals.not_started,
    }
    return {outcome: count for outcome, count in counts.items() if count}
