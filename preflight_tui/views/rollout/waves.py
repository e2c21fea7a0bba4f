"""The state of a rollout in waves, and its text.

The log, the report and the console's Waves screen all read :class:`Waves`. The rollout itself is in
``preflight/run/rollout/``. Its events arrive in this order:

1. ``RunStarted`` has the requested ``plan``. The rollout then checks every target, which this file
   calls *looking*.
2. ``RolloutPlanned`` has the real waves, and the targets that need none because they are offline or
   *in order*, which means that they have nothing to change.
3. ``WaveChanged`` says that a wave runs, soaks or has passed. ``TargetJudged`` says whether one
   target's result proves the change safe.
4. ``RolloutChanged`` says that the rollout is paused, asks the operator, goes on or has halted.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from preflight.errors import Reason
from preflight.events import (
    Event,
    HealthChecked,
    PlannedWave,
    RolloutChanged,
    RolloutPlan,
    RolloutPlanned,
    RunStarted,
    TargetFinished,
    TargetJudged,
    TaskFinished,
    WaveChanged,
)
from preflight.run.rollout.outcome import RolloutOutcome
from preflight_tui.views.text.clock import format_duration, format_stopwatch, parse_timestamp
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import join_names, pluralize

_MAX_NAMES = 8
_JUDGEMENTS = {
    "proving": ("✓", "ok"),
    "inconclusive": ("-", "muted"),
    "failed": ("✗", "error"),
    "unknown": ("?", "warning"),
}
VERDICT_STYLES = {"healthy": "ok", "unhealthy": "error", "unknown": "warning"}


class Wave(msgspec.Struct):
    """A wave: its entry in ``--waves``, and the state that its latest event reported."""

    name: str
    state: str = "waiting"


class EarlierTrouble(NamedTuple):
    heading: str
    targets: list[str]
    advice: str


class Waves:
    """The waves of a run, built from its events. ``plan`` is ``None`` for a run without them."""

    def __init__(self) -> None:
        self.plan: RolloutPlan | None = None
        self.planned: RolloutPlanned | None = None  # records of 0.4.0 have none
        self.waves: list[Wave] = []
        self.wave_of: dict[str, int] = {}  # in the order in which the targets joined
        self.passed_earlier: set[str] = set()  # a retry does not check their tasks
        self._held_back: set[str] = set()  # not up to date, although they may need no wave
        self.current = 0
        self._split = ""  # why the current round has only a part of its wave
        self.status = RolloutChanged(state="running", wave=1)
        self.judgements: dict[str, TargetJudged] = {}
        self.before: dict[str, HealthChecked] = {}  # each target's health before its change
        self.after: dict[str, HealthChecked] = {}  # and after it, or during the soak
        self.untouched: dict[str, None] = {}  # the targets that a halt left out, in order
        self.has_stopped_tasks = False  # the halt kept a change from a target that had begun
        self.outcome = RolloutOutcome()
        self.changed = False  # set by each event that affects the text
        self._soak_ends_at = 0.0
        self._broken: set[str] = set()  # by an earlier rollout, as their notes say

    def update(self, event: Event) -> None:
        """Apply one event."""
        if isinstance(event, RunStarted) and event.rollout is not None:
            self.plan = event.rollout
            self.passed_earlier = {name for wave in self.plan.waves for name in wave.passed}
            self._set_waves(self.plan.waves)
        if self.plan is None:
            return
        self.outcome.update(event)
        if isinstance(event, TargetFinished):
            self._broken.update(halt.broke for halt in event.halts if halt.kind == "broken")
        match event:
            case RolloutPlanned():
                self.planned = event
                begun = [wave for wave in self.waves if wave.state != "waiting"]  # a head start
                self._set_waves(event.waves)
                self.waves[: len(begun)] = begun
            case WaveChanged():
                self.current = event.wave - 1
                while len(self.waves) < event.wave:
                    self.waves.append(Wave(event.name))
                self.waves[self.current] = Wave(event.name, event.state)
                if event.state != "soaking":
                    self._split = event.split
                if event.state == "running":
                    for target in event.targets:
                        self.wave_of.pop(target, None)
                        self.judgements.pop(target, None)
                        self.wave_of[target] = self.current
                if event.state == "soaking":
                    self._soak_ends_at = parse_timestamp(event.ts) + self.plan.soak_ms / 1000
            case TargetJudged():
                self.judgements[event.target] = event
            case RolloutChanged():
                self.status = event
            case HealthChecked():
                verdicts = self.before if event.phase == "before" else self.after
                earlier = verdicts.get(event.target)
                if not (earlier and earlier.verdict == event.verdict == "healthy"):  # no picture
                    verdicts[event.target] = event
            case TaskFinished() if event.reason == Reason.HALTED:
                self.has_stopped_tasks = True
            case TaskFinished() if event.held_back:
                self._held_back.add(event.target)
            case TargetFinished() if event.reason == Reason.HALTED:
                self.untouched[event.target] = None
            case _:
                return
        self.changed = True

    def _set_waves(self, waves: Sequence[PlannedWave]) -> None:
        self.waves = [Wave(wave.name) for wave in waves]
        self.wave_of = {name: index for index, wave in enumerate(waves) for name in wave.targets}

    @property
    def is_looking(self) -> bool:
        """Whether the waves are not formed yet."""
        return self.planned is None and all(wave.state == "waiting" for wave in self.waves)

    @property
    def is_soaking(self) -> bool:
        return self.current < len(self.waves) and self.waves[self.current].state == "soaking"

    def describe(self) -> str:
        """Return the plan, as far as it is known."""
        if self.plan is None or self.is_looking:
            return f"checking {pluralize(len(self.wave_of), 'target')}"
        if (planned := self.planned) is None:
            return describe_entries(self.plan, [wave.name for wave in self.plan.waves])
        count = sum(len(wave.targets) for wave in planned.waves)
        text = "nothing to change"
        if count:
            text = f"{count} to change in {pluralize(len(planned.waves), 'wave')}"
        passed_earlier = self.passed_earlier.intersection(planned.in_order)
        held_back = self._held_back.intersection(planned.in_order) - passed_earlier
        in_order = set(planned.in_order) - passed_earlier - held_back
        verdicts = [self.after[name].verdict for name in in_order if name in self.after]
        unwell = verdicts.count("unhealthy") + verdicts.count("unknown")
        others = {
            "up to date": len(in_order) - unwell,
            "up to date but not passing a health check": unwell,
            "finished in an earlier run": len(passed_earlier),
            "with a change held back": len(held_back),
            "offline": len(planned.offline),
            "left out": len(self._left_out(planned)),
        }
        text += "".join(f", {number} {word}" for word, number in others.items() if number)
        return f"{text}; {_describe_rules(self.plan)}" if count else text

    @property
    def is_halted(self) -> bool:
        """Whether no further target will start."""
        return self.status.state == "halted"

    def earlier_troubles(self) -> list[EarlierTrouble]:
        """Return the targets whose trouble is older than this run."""
        first_waves = (each.waves[:1] for each in (self.plan, self.planned) if each is not None)
        resumed = (wave for waves in first_waves for wave in waves if wave.kind == "resumed")
        changed_earlier = {name for wave in resumed for name in wave.targets} | self._broken
        unhealthy = self._still_unhealthy()
        troubles = (
            EarlierTrouble(
                "Still unhealthy since an earlier rollout:",
                [name for name in unhealthy if name in changed_earlier],
                "Fix or revert that rollout's change. If it was not the cause, repair the machine.",
            ),
            EarlierTrouble(
                "A health check already failed at the start on",
                [name for name in unhealthy if name not in changed_earlier],
                "This run did not cause that. Repair what the health check has found.",
            ),
        )
        return [trouble for trouble in troubles if trouble.targets]

    def _still_unhealthy(self) -> list[str]:
        """Return the targets that were unhealthy at the first check, and have not recovered."""
        latest = self.before | self.after
        return sorted(
            name
            for name, before in self.before.items()
            if before.verdict == latest[name].verdict == "unhealthy" and not is_not_set_up(before)
        )

    def needs_soak(self, target: str) -> bool:
        """Return whether a retry has to watch the target, even if all its tasks are done."""
        return target in self.outcome.unproven and target in self.before

    def label(self, now: float) -> Parts:
        """Return the title bar's text about a rollout in progress."""
        if not self.waves:
            return []
        text = "first check" if self.is_looking else f"wave {self.current + 1}/{len(self.waves)}"
        words = {"paused": "PAUSED", "asking": "YOUR DECISION", "halted": "HALTING"}
        if word := words.get(self.status.state):
            return [(word, "changed"), (f" in {text}", "muted")]
        if self.is_soaking:
            remaining = self._soak_ends_at - now
            text += f" soaking {format_stopwatch(remaining)}" if remaining >= 1 else " soaking"
        return [(text, "checking")]

    @property
    def halt_place(self) -> str:
        has_begun = any(wave.state != "waiting" for wave in self.waves)
        return f"in wave {self.status.wave}" if has_begun else "before the first wave"

    def halt_lines(self) -> list[str]:
        """Return why the rollout halted and what it left out, or nothing if it did not halt."""
        if not self.is_halted:
            return []
        return [f"{self.halt_place}: {one_line(self.status.reason)}", *self.left_lines()]

    def halt_quotes(self, target: str, finding: str) -> bool:
        """Return whether the reason for a halt repeats what a target's health check has found."""
        judged = self.judgements.get(target)
        if not (self.is_halted and judged and finding in judged.reason):
            return False
        return f" {target} {judged.reason}" in f" {self.status.reason}"

    def left_lines(self) -> list[str]:
        """Name the machines that a halt has left out."""
        lines: list[str] = []
        left = [name for name in self.wave_of | self.untouched if name in self.untouched]
        if earlier := [name for name in left if name in self.outcome.changed]:
            lines.append(f"changed by an earlier run, but not by this one: {list_names(earlier)}")
        if untouched := [name for name in left if name not in self.outcome.changed]:
            lines.append(f"untouched: {list_names(untouched)}")
        return lines

    def status_lines(self) -> list[Parts]:
        """Return what keeps the rollout from going on, if anything."""
        if self.is_halted:
            first, *more = self.halt_lines()
            return [
                [("HALTED", "failed"), (f" {first}", "")],
                *([(text, "muted")] for text in more),
            ]
        if self.status.state == "asking":
            return [[("Waiting for you: ", "warning"), (one_line(self.status.reason), "")]]
        if self.status.state == "paused":
            return [[("Paused: no more machines start.", "warning")]]
        split = [(f"Wave {self.current + 1} is split: ", "bold"), (one_line(self._split), "")]
        return [split] if self._split else []

    @property
    def target_to_show(self) -> str:
        """The first target in trouble, or else the one judged last."""
        judged = self.judgements.items()
        troubled = (name for name, event in judged if event.judgement in ("failed", "unknown"))
        return next(troubled, "") or next(reversed(self.judgements), "")

    def rows(self, *, is_over: bool) -> list[tuple[str, Parts]]:
        """Return a heading for each wave, with an empty target, and a line for each member."""
        rows: list[tuple[str, Parts]] = []
        width = min(24, max(map(len, [*self.wave_of, *self.judgements]), default=0))
        if self.is_looking:
            return self._section("First check", list(self.wave_of), width)
        by_wave: defaultdict[int, list[str]] = defaultdict(list)
        for target, index in self.wave_of.items():
            by_wave[index].append(target)
        for index, wave in enumerate(self.waves):
            members, state = by_wave[index], wave.state
            if state != "passed" and (self.is_halted or is_over):
                stopped = "halted" if self.is_halted else "interrupted"
                state = "not started" if state == "waiting" else stopped
            style = {
                "passed": "ok",
                "halted": "error",
                "running": "applying",
                "soaking": "checking",
            }
            heading = [(f"Wave {index + 1}", "bold"), (f" ({plain(wave.name)})  ", "muted")]
            if members:
                rows.append(("", [*heading, (state, style.get(state, "muted"))]))
            rows += [(target, self._target_line(target, width)) for target in members]
        if self.planned is not None:
            in_order = self.planned.in_order
            for title, names in (
                ("Left out", self._left_out(self.planned)),
                ("Offline", self.planned.offline),
                ("Unchanged", [name for name in in_order if name in self._held_back]),
                ("Up to date", [name for name in in_order if name not in self._held_back]),
            ):
                outside = [target for target in names if target not in self.wave_of]
                rows += self._section(title, outside, width)
        return rows

    def _left_out(self, planned: RolloutPlanned) -> list[str]:
        listed = {*planned.offline, *planned.in_order, *self.wave_of}
        return [target for target in self.judgements if target not in listed]

    def _section(self, title: str, targets: Sequence[str], width: int) -> list[tuple[str, Parts]]:
        rows = [(target, self._target_line(target, width)) for target in targets]
        return [("", [(title, "bold")]), *rows] if rows else []

    def is_in_a_wave(self, target: str) -> bool:
        return target in (self.wave_of if self.planned else self.outcome.called)

    def _target_line(self, target: str, width: int) -> Parts:
        """Return a target's symbol and name, and how the rollout has judged it."""
        symbol, style, text = "·", "muted", ""
        if target in self.untouched:
            text = "untouched"
        elif judged := self.judgements.get(target):
            symbol, style = _JUDGEMENTS[judged.judgement]
            text = one_line(judged.reason) or ("healthy" if target in self.after else "changed")
            if self.halt_quotes(target, judged.reason):  # the cause stands above the list
                text = text.partition(": ")[0]
            if judged.judgement == "inconclusive" and self.is_in_a_wave(target):
                text += ": proves nothing"
            elif judged.judgement == "inconclusive" and self._is_unhealthy(target):
                style, text = "error", f"{text}, but is unhealthy"
        return [(f" {symbol} ", style), (plain(target).ljust(width), ""), (f"  {text}", style)]

    def _is_unhealthy(self, target: str) -> bool:
        return target in self.after and self.after[target].verdict == "unhealthy"


def describe_entries(plan: RolloutPlan, entries: Sequence[str]) -> str:
    """Describe the waves as they were written, while it is unknown which machines need a change."""
    waves = f"waves of {list_names(entries)}" if len(plan.waves) > 1 else "one wave"
    return f"{waves}; {_describe_rules(plan)}"


def _describe_sizes(plan: RolloutPlan, has_health: bool) -> str:
    sizes = [str(len(wave.targets)) for wave in plan.waves]
    unhealthy = ", but unhealthy machines go last" if has_health and len(sizes) > 1 else ""
    waves = f"{pluralize(len(sizes), 'wave')} of {list_names(sizes)}"
    return f"{waves}{unhealthy}; {_describe_rules(plan)}"


def plan_sentences(plan: RolloutPlan, *, has_health: bool) -> list[str]:
    """Describe a plan beside a count of changes, which may not include the resumed machines."""
    if len(plan.waves) < 2 or plan.waves[0].kind != "resumed":
        return [f"In {_describe_sizes(plan, has_health)}."]
    resumed, *others = plan.waves
    return [
        f"First {list_names(resumed.targets)}, which an earlier rollout changed.",
        f"Then {_describe_sizes(replace(plan, waves=others), has_health)}.",
    ]


def _describe_rules(plan: RolloutPlan) -> str:
    soak = "no wait between waves"
    if plan.soak_ms:
        soak = f"each must stay healthy for {format_duration(plan.soak_ms / 1000)}"
        soak += "" if plan.soaks_last else " if others wait"
    limit = "stops if a machine fails"
    if plan.max_failed:
        limit = f"stops if {plan.max_failed + 1} machines fail"
    return f"{soak}; {limit}"


def list_names(names: Sequence[str]) -> str:
    """Join the first few names, and count the others."""
    return join_names([plain(name) for name in names], _MAX_NAMES)


def is_not_set_up(health: HealthChecked) -> bool:
    """Return whether a check lacks its command, which a first rollout has yet to bring."""
    return any(check.is_premature and not check.ignored for check in health.checks)
