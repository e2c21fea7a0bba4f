"""Rule 5: read from the events of past rollouts which targets the next one begins with."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable

import msgspec

from preflight.errors import Reason
from preflight.events import (
    Basis,
    Event,
    HealthChecked,
    RolloutChanged,
    RolloutPlanned,
    RunFinished,
    RunStarted,
    TargetFinished,
    TargetJudged,
    TaskFinished,
    TaskStarted,
    WaveChanged,
)
from preflight.interfaces.transfers import CONNECTION_LOST


def failed_checks(health: HealthChecked | None) -> set[tuple[str, ...]]:
    """Identify each check and loop item that did not pass."""
    if health is None:
        return set()
    if health.verdict == "unknown" and not health.checks:
        return {("connection",)}
    return {
        (check.key, each.key, each.verdict)
        for check in health.checks
        for each in (check, *check.items)
        if each.verdict != "healthy" and not check.ignored
    }


class RolloutOutcome(msgspec.Struct):
    """What a run's events say about its rollout, however the run ended.

    ``unproven`` holds the targets that it ``changed``, but that passed no wave. One that was broken
    before (``prior_faults.py``), and fails no additional check, counts as neither.
    """

    changed: set[str] = set()
    unproven: set[str] = set()
    queued: set[str] = set()
    called: set[str] = set()
    failed_but_healthy: set[str] = set()
    failed: set[str] = set()
    not_approved: dict[str, set[str]] = {}  # the tasks that a review has left out, by target
    applied: dict[str, dict[str, Basis]] = {}  # by target and task
    halt: RolloutChanged | None = None
    is_overtaken: bool = False  # another run has changed a target since this one did
    _in_waves: bool = False
    _has_soak: bool = False
    _spared: set[str] = set()  # they may need a change that they have not got
    _changed_earlier: set[str] = set()  # by an earlier run
    _in_round: set[str] = set()  # changed since the last round began, without a failed task
    _before: dict[str, HealthChecked] = {}
    _latest: dict[str, HealthChecked] = {}
    _disconnected: set[str] = set()  # a task has failed by losing the connection

    @property
    def is_cut_short(self) -> bool:
        """Whether it halted, or ended before a target that it called was judged for good."""
        return self.halt is not None or bool((self.unproven & self.called) - self.failed)

    @property
    def unhealthy(self) -> set[str]:
        """The targets that it changed or watched, and left unhealthy."""
        checked = self.unproven & self.called & self._latest.keys()
        return {name for name in checked if self._latest[name].verdict == "unhealthy"}

    @property
    def in_soak(self) -> set[str]:
        """The targets that it changed, and that have neither failed nor passed their soak."""
        changed = self._in_round & self.unproven if self._has_soak else set[str]()
        return {name for name in changed if not self.has_broken(name)}

    @property
    def stopped_at(self) -> set[str]:
        """The targets at which it has opened a halt, by stopping before it reached all others."""
        if not (self.is_cut_short and self._spared):
            return set()
        return {name for name in self.applied if self.has_broken(name)} | (
            self.in_soak & self.applied.keys()
        )

    def has_broken(self, target: str) -> bool:
        return target in self.unhealthy or self.went_silent(target)

    def went_silent(self, target: str) -> bool:
        """Return whether a target failed because nothing more could be learned about it.

        One that is switched off after its soak has passed, so it has not failed.
        """
        if target not in self.unproven or target not in self.failed:
            return False
        if (health := self._latest.get(target)) is not None:
            return health.verdict == "unknown"
        return target in self._disconnected

    def update(self, event: Event) -> None:
        self._follow_rounds(event)
        match event:
            case RunStarted() if event.rollout is not None:
                self._in_waves = True
                for wave in event.rollout.waves:
                    if wave.kind == "resumed":
                        self.unproven.update(set(wave.targets) - set(wave.passed))
                        self.changed.update(wave.targets)
                self._changed_earlier.update(self.changed)
            case RolloutPlanned():
                self.queued.update(name for wave in event.waves for name in wave.targets)
                if event.waves and event.waves[0].kind == "resumed":  # perhaps by their notes
                    for name in event.waves[0].targets:
                        self._before.pop(name, None)
            case HealthChecked(phase="before") if event.target not in self.unproven:
                self._before[event.target] = event
            case HealthChecked():
                self._latest[event.target] = event
                self.is_overtaken |= bool(event.changed_by)
            case TaskStarted(phase="apply") if self._in_waves:
                for names in (self.called, self.changed, self.unproven):
                    names.add(event.target)
                if event.basis is not None:
                    self.applied.setdefault(event.target, {})[event.task] = event.basis
            case TargetFinished(status="not_started", reason=Reason.HALTED):
                # It may have begun its turn with commands that changed nothing.
                self.applied.pop(event.target, None)
                if event.target not in self._changed_earlier:
                    for names in (self.changed, self.unproven):
                        names.discard(event.target)
            case TaskFinished(status="failed") if event.reason in CONNECTION_LOST:
                self._disconnected.add(event.target)
            case TargetJudged() if event.judgement != "proving" and event.target in self.changed:
                self._judge(event)
            case WaveChanged(state="running"):
                self.called.update(event.targets)
            case WaveChanged(state="passed"):
                self.unproven.difference_update(event.targets)
            case RolloutChanged(state="halted"):
                self.halt = event
            case _:
                pass

    def _follow_rounds(self, event: Event) -> None:
        match event:
            case RunStarted() if event.rollout is not None:
                self._has_soak = event.rollout.soak_ms > 0
                self._spared.update(event.targets)
            case RolloutPlanned():
                self._spared.difference_update(event.in_order)
            case WaveChanged(state="running"):
                self._in_round.clear()
                self._spared.difference_update(event.targets)
            case TaskStarted(phase="apply"):
                self._in_round.add(event.target)
            case TaskFinished(reason=Reason.NOT_APPROVED):
                self.not_approved.setdefault(event.target, set()).add(event.task)
            case TaskFinished(reason=Reason.HALTED) | TargetFinished(status="not_started"):
                self._spared.add(event.target)
            case TargetFinished() if event.counts.failed:
                self._in_round.discard(event.target)
            case _:
                pass

    def _judge(self, event: TargetJudged) -> None:
        target = event.target
        faults = failed_checks(self._latest.get(target))
        before = None if event.awaited_change else self._before.get(target)
        if faults and faults <= failed_checks(before):
            self.unproven.discard(target)
            self.changed.discard(target)
        elif event.judgement != "inconclusive":
            self.unproven.add(target)
            self.failed.add(target)
            if not faults and not self.went_silent(target):
                self.failed_but_healthy.add(target)


def follow_rollout(events: Iterable[Event], unproven: Iterable[str] = ()) -> RolloutOutcome:
    """Return the outcome of a run, given the targets that were ``unproven`` before it."""
    outcome = RolloutOutcome(set(unproven))
    for event in events:
        outcome.update(event)
    return outcome


class PastApply(msgspec.Struct, frozen=True):
    """An apply of the playbook. It ``is_partial`` if it may have had other tasks."""

    started: RunStarted
    finished: RunFinished | None
    is_partial: bool
    events: Iterable[Event]
    tags: frozenset[str] = frozenset()  # with a ! before those that it skipped


def targets_to_resume(applies: Iterable[PastApply], targets: Collection[str]) -> set[str]:
    """Return the ``targets`` that a stopped rollout broke, or left in their soak.

    ``applies`` are the newest first. A later apply to such a target takes over. So does one that
    has gone on without it, to all the targets that were left waiting. Other tags may have
    left out the bad change, so an apply with those does not count as going on.
    """
    undecided, resumed = set(targets), set[str]()
    reached: defaultdict[frozenset[str], set[str]] = defaultdict(set)  # by the applies' tags
    for past in applies:
        in_waves, end = past.started.rollout is not None, past.finished
        is_read = in_waves and (past.is_partial or not end or end.status != "ok")
        outcome = follow_rollout(past.events if is_read else ())
        is_narrow = past.tags or (in_waves and past.is_partial)
        covered = outcome.called if is_narrow else set(past.started.targets)
        waiting = outcome.queued - outcome.changed
        if end and end.status != "cancelled" and not outcome.is_cut_short:
            covered = covered - (outcome.unproven - outcome.called)  # offline or refused
            reached[past.tags].update(covered if end.tasks.changed else ())
        elif not (waiting and waiting <= reached[frozenset()] | reached[past.tags]):
            resumed |= (outcome.unproven - outcome.failed_but_healthy) & undecided
        undecided -= covered
        if not undecided:
            break
    return resumed
