"""The earlier halts that a run has met, and the rollout to offer after them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from msgspec.structs import replace

from preflight.errors import Reason
from preflight.events import (
    Diagnostic,
    Event,
    HaltNotice,
    RunFinished,
    RunStarted,
    TargetFinished,
    TaskFinished,
)
from preflight.events.old_records import OldHalts
from preflight.history.halts import describe_halt
from preflight.project.rollout import RolloutOptions
from preflight.warnings import Warn
from preflight_tui.views.text.sanitize import one_line

OPEN_HALT_HEADING = "A halt is open: an earlier rollout stopped at"
CLOSED_HALT_HEADING = "The halt is now closed at"
ONE_FIRST = RolloutOptions(waves="1,rest")
"""Stands in for the waves of a halt whose note does not have them."""
_RELEVANCE = ("held", "broken", "unproven", "edited")


def noted_rollout(halts: Sequence[HaltNotice]) -> RolloutOptions | None:
    """Return the flags of the rollout that halted, if known."""
    for halt in _by_relevance(reversed(halts)):
        if halt.flags is not None:
            value = dict(zip(halt.flags[::2], halt.flags[1::2], strict=False)).get
            return RolloutOptions(
                waves=value("--waves"), soak=value("--soak"), max_failed=value("--max-failed")
            )
    return None


def halt_lines(halts: Iterable[HaltNotice]) -> list[str]:
    """Describe each halt once, with the tasks that it concerns on any machine."""
    merged: dict[tuple[str, str], HaltNotice] = {}
    for halt in _by_relevance(halts):
        key = _key(halt)
        first = merged.setdefault(key, halt)
        if first.kind == halt.kind:
            merged[key] = replace(first, tasks=first.tasks | halt.tasks)
    return [*dict.fromkeys(one_line(describe_halt(halt)) for halt in merged.values())]


def _key(halt: HaltNotice) -> tuple[str, str]:
    return halt.broke, halt.applied.run_id


def _by_relevance(halts: Iterable[HaltNotice]) -> list[HaltNotice]:
    return sorted(halts, key=lambda halt: _RELEVANCE.index(halt.kind))


class OpenHalts:
    """An event sink. A rollout's own halt is not among them."""

    def __init__(self) -> None:
        self._by_target: dict[str, list[HaltNotice]] = {}
        self._has_waves = self._is_apply = self._is_rollout = False
        self._has_warned = False
        self.has_refused = False
        """Whether a plain apply was refused because of a halt, as its retry would be."""
        self._stopped_at: set[str] = set()
        self._offline: set[str] = set()
        self._gone_on: dict[str, bool] = {}  # by the halted run, if a machine has waited in it
        self._last_pass = ""
        self._after_rollout: list[HaltNotice] | None = None
        self._selected_tasks: set[str] = set()
        self.closed_at: list[str] = []
        """The machines whose halts this rollout has closed."""
        self._old = OldHalts()

    def __call__(self, event: Event) -> None:
        self._old(event)
        if isinstance(event, RunStarted):
            self._has_waves = bool(event.rollout or event.rollout_of_apply)
            self._is_apply = event.mode == "apply"
            self._is_rollout = event.rollout is not None
        elif isinstance(event, TaskFinished) and event.reason != Reason.TAG_FILTERED:
            self._selected_tasks.add(event.task)
        elif isinstance(event, TargetFinished):
            if halts := [halt for halt in event.halts if halt.kind != "edited"]:
                self._by_target[event.target] = halts
            if noted := event.noted_halts:
                self._last_pass = max(self._last_pass, noted.passed_at)
                for run, has_gone_on in noted.gone_on.items():
                    self._gone_on[run] = has_gone_on or self._gone_on.get(run, False)
            if event.status == "unreachable":
                self._offline.add(event.target)
            # A rollout may have repaired the machine since the others were checked.
            still_open = (h for h in event.halts if h.kind == "broken" or not self._is_rollout)
            self._stopped_at.update(halt.broke for halt in still_open)
        elif isinstance(event, RunFinished) and event.open_halts is not None:
            self._after_rollout = [h for h in event.open_halts if h.applied.run_id != event.run_id]
            # The event also lists the halts that another checkout had closed already.
            met = {h.broke for halts in self._by_target.values() for h in halts if h.is_open}
            closed = met.intersection(halt.broke for halt in event.closed_halts)
            self.closed_at = sorted(closed.difference(halt.broke for halt in event.open_halts))
        elif isinstance(event, Diagnostic) and event.code == Warn.ROLLOUT_STOPPED:
            self._has_warned = not self._has_waves
            self.has_refused |= self._is_apply and bool(event.target) and event.level == "error"
            if event.target:  # the playbook's waves, if any, change all machines at once
                self._has_waves = self._is_rollout = False

    @property
    def stopped_at(self) -> list[str]:
        if notices := self.notices:
            return sorted({halt.broke for halt in notices})
        return self._old.stopped_at

    @property
    def notices(self) -> list[HaltNotice]:
        if self._after_rollout is not None:
            return self._after_rollout
        halts = (h for name in sorted(self._by_target) for h in self._by_target[name] if h.is_open)
        unrepaired = self._stopped_at | self._offline
        return [halt for halt in halts if halt.broke in unrepaired and not self._is_over(halt)]

    @property
    def lacks_a_task(self) -> bool:
        """Whether the run has left out a task that changed a machine with an open halt."""
        return any(not self._selected_tasks.issuperset(halt.tasks) for halt in self.notices)

    def _is_over(self, halt: HaltNotice) -> bool:
        """Return whether the others have gone on. If none was waiting, a later pass shows it."""
        if halt.kind == "held" and not self._has_waves:  # a plain apply still heeds the entry
            return False
        has_later_pass = self._last_pass > halt.applied.at
        return self._gone_on.get(halt.applied.run_id, has_later_pass)

    @property
    def to_begin_with(self) -> set[str]:
        """The machines with an open halt. Empty in a rollout, whose own halt says how to go on."""
        return set() if self._is_rollout else set(self.stopped_at)

    def lines(self) -> list[str]:
        return halt_lines(self.notices)

    def rollout(self, recorded: RolloutOptions | None = None) -> RolloutOptions:
        """Return the flags for the next apply. Those ``recorded`` here count if none are noted."""
        if self._is_rollout:  # it is repeated with its own flags
            return RolloutOptions()
        if (noted := noted_rollout(self.notices)) is not None:
            return noted
        has_halt = self.notices or self.stopped_at or self._has_warned
        if recorded and recorded != RolloutOptions() and has_halt:
            return recorded
        return ONE_FIRST if has_halt and not self._has_waves else RolloutOptions()
