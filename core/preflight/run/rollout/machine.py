"""Every decision of a rollout. Read :mod:`.states` first.

Each public method takes one fact from outside: a target has finished, a check has a verdict, the
soak time is up. The machine then takes all steps that have become possible, and reports them as
events. The caller acts on :attr:`RolloutMachine.phase` and on the targets' states.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from msgspec.structs import replace

from preflight.control import RolloutCommand
from preflight.events import (
    Diagnostic,
    Event,
    HealthChecked,
    PlannedWave,
    RolloutChanged,
    RolloutPlan,
    TargetJudged,
    WaveChanged,
)
from preflight.events.types import Judgement, RolloutState, WaveState
from preflight.run.rollout.judging import (
    Ruling,
    TargetResult,
    judge_bad_health,
    judge_before_tasks,
    judge_result,
    new_failure,
)
from preflight.run.rollout.members import Member, Members
from preflight.run.rollout.states import (
    DOUBTED,
    IN_ROUND,
    PHASE_TRANSITIONS,
    SOAKING,
    WAITING,
    WATCHED,
    Phase,
    Step,
    TargetEvent,
    TargetState,
)
from preflight.run.scheduling.content import Content

_MAX_LISTED = 3
_JUDGEMENTS: dict[TargetEvent, Judgement] = {
    TargetEvent.END_HEALTHY: "proving",
    TargetEvent.ACCEPT: "proving",
    TargetEvent.GO_OFFLINE: "inconclusive",
    TargetEvent.END_CURED: "inconclusive",
    TargetEvent.END_UNHEALTHY_AS_BEFORE: "inconclusive",
    TargetEvent.END_UNCHANGED: "inconclusive",
    TargetEvent.DOUBT: "unknown",
    TargetEvent.FAIL: "failed",
}


class RolloutMachine:
    """The state of one rollout. ``has_console`` tells whether an operator can answer a question."""

    def __init__(
        self, plan: RolloutPlan, emit: Callable[[Event], None], has_console: Callable[[], bool]
    ) -> None:
        self._plan = plan
        self._emit = emit
        self._has_console = has_console
        self.members = Members(plan)
        self.phase = Phase.CHOOSING
        self.halt: RolloutChanged | None = None
        self._wave_index = 0
        self._has_wave_begun = False
        self._is_paused = False
        self._is_health_current = True  # no target has ended since all were last checked
        self._sources: dict[str, str] = {}  # the digest with which each was first used
        self._announced_state: tuple[RolloutState, str] = ("running", "")
        self._announced_trials: set[str] = set()

    @property
    def is_over(self) -> bool:
        return self.phase in (Phase.DONE, Phase.STOPPED)

    @property
    def is_blocked(self) -> bool:
        """Whether a pause or an open question keeps further targets from beginning."""
        return self._is_paused or self.members.count(*DOUBTED) > 0

    def names(self, *states: TargetState) -> list[str]:
        return [member.name for member in self.members.having(*states)]

    def state_of(self, name: str) -> TargetState:
        return self.members.by_name[name].state

    # What happens to a target.

    def went_offline(self, name: str) -> None:
        self._rule(self.members.by_name[name], Ruling(TargetEvent.GO_OFFLINE, "is offline"))
        self.advance()

    def came_online(self, name: str) -> None:
        self.members.move(self.members.by_name[name], TargetEvent.COME_ONLINE)
        self.advance()

    def offer(self, name: str, content: Content) -> bool:
        """Return whether a called target may begin. If not, it is held, or the rollout is over.

        Call this only while the rollout is not blocked.
        """
        if self.is_over or self.edited_source(content.sources, is_used=False):
            return False
        member = self.members.by_name[name]
        member.content = content
        is_first_wave = self._wave_index == 0 and self._wave.kind != "resumed"
        rival = None if is_first_wave else self.members.rival(member)
        if rival is None:
            self.members.move(member, TargetEvent.BEGIN)
            return True
        self.members.move(member, TargetEvent.HOLD)
        self._announce_trial(*rival)
        self.advance()
        return False

    def edited_source(self, sources: Mapping[str, str], *, is_used: bool = True) -> str:
        """Halt if a source is not as it was when a task first used it, and return its path."""
        for path, digest in sources.items():
            if self._sources.get(path, digest) != digest:
                advice = "use apply, since a retry leaves the old version on finished targets"
                self._halt(f"{path} was edited during the rollout: {advice}")
                return path
        if is_used:
            self._sources.update(sources)
        return ""

    def finished(self, name: str, result: TargetResult) -> None:
        member = self.members.by_name[name]
        if result.status == "not_started":
            self.members.move(member, TargetEvent.END_UNCHANGED)
        elif member.state is not TargetState.CHANGING:
            must_answer = member.is_resumed and not member.has_passed
            self._rule(member, judge_before_tasks(result.status, is_resumed=must_answer))
        else:
            if result.before and result.before.verdict == "unhealthy" and not member.is_resumed:
                member.old_failures = result.before
            if result.after is not None:  # the change may have made further checks apply
                checks = member.content.checks.union(check.key for check in result.after.checks)
                member.content = replace(member.content, checks=checks)
            self._rule(member, judge_result(result, is_resumed=member.is_resumed))
            if member.has_passed and self.state_of(name) is TargetState.ON_TRIAL:
                self.members.move(member, TargetEvent.SOAK_PASSED)
        self._is_health_current = False
        self.advance()

    def checked(self, name: str, health: HealthChecked) -> None:
        """Take a later verdict on a changed target."""
        member = self.members.by_name[name]
        if member.state not in WATCHED:  # it failed while this check was waiting
            return
        member.is_lapsed = health.verdict in ("unhealthy", "unknown")
        if not member.is_lapsed:
            member.is_accepted = False
        elif ruling := self._judge_lapse(member, health):
            self._rule(member, ruling)
        self.advance()

    def check_cancelled(self, name: str) -> None:
        """Note that the operator has cancelled a changed target, so that nothing checks it."""
        member = self.members.by_name[name]
        if member.state in WATCHED:
            member.is_lapsed = True
            self._rule(member, Ruling(TargetEvent.FAIL, "was cancelled"))
            self.advance()

    # What happens to the rollout.

    def soak_time_is_up(self) -> None:
        self._step(Step.TIME_IS_UP)
        self.advance()

    def checked_all(self) -> None:
        """Note that every watched target has had a check that began in this phase."""
        if self.phase is Phase.CONFIRMING and self._is_soak_prolonged:
            self._step(Step.PROLONG)
        else:
            self._step(Step.CHECKED_ALL)
            self._pass_soak()
            self._is_health_current = True
        self.advance()

    def obey(self, command: RolloutCommand) -> None:
        if self.is_over:
            return
        if command == "halt":
            self._halt("by the operator", by_operator=True)
        elif command == "accept":
            for member in self.members.having(*DOUBTED):
                member.is_accepted = True
                self._rule(member, Ruling(TargetEvent.ACCEPT, "was accepted by the operator"))
        else:
            self._is_paused = command == "pause"
        self.advance()

    def cancel(self) -> None:
        if not self.is_over:
            self._step(Step.STOP)

    def advance(self) -> None:
        """Take every step that is possible now. Call this to start, and when a console has left."""
        if self.is_over:
            return
        failed, doubted = self.members.having(TargetState.FAILED), self.members.having(*DOUBTED)
        if len(failed) > (limit := self._plan.max_failed):
            excess = f"more than {limit} failed: " if limit else ""
            self._halt(excess + _describe(failed))
        elif doubted and not self._has_console():
            self._halt(f"{_describe(doubted)}; no console is open to ask")
        else:
            self._announce_state(doubted)
            while self._try_step():
                pass

    # The steps.

    def _try_step(self) -> bool:
        """Take one step, or return False if the rollout has to wait."""
        match self.phase:
            case Phase.CHOOSING if not self.members.count(*DOUBTED):
                return self._continue_wave() if self._has_wave_begun else self._begin_wave()
            case Phase.RUNNING if not self.members.count(*IN_ROUND):
                self._step(Step.END_ROUND)
            case Phase.SOAKING if not self.members.count(*SOAKING, TargetState.IN_DOUBT):
                self._step(Step.ABANDON_SOAK)
            case Phase.SOAKED if not self._is_soak_prolonged:
                self._step(Step.CONFIRM)
            case _:
                return False
        return True

    def _begin_wave(self) -> bool:
        if not self.members.count(*WAITING):
            self._step(Step.FINISH if self._is_health_current else Step.CHECK_FINALLY)
            return True
        if self._is_paused or not self.members.count(TargetState.QUEUED):
            return False
        self._has_wave_begun = True
        if self._wave.kind != "size" and (own := self._own_members()):  # a size counts them out
            self._call(own)
        return True

    def _continue_wave(self) -> bool:
        held = self.members.having(TargetState.HELD)
        released = [member for member in held if self.members.rival(member) is None]
        if candidates := released if held else self._substitutes():
            if self._is_paused:
                return False
            self._call(candidates)
        elif self._waits_for_offline_target():
            return False
        elif not self.members.count(*SOAKING):
            self._emit_wave("passed", self._provers())
            self._wave_index += 1
            self._has_wave_begun = False
        elif self._plan.soak_ms:
            self._step(Step.BEGIN_SOAK)
            self._emit_wave("soaking", self.members.having(*SOAKING))
        else:
            self._pass_soak()
        return True

    def _call(self, candidates: Sequence[Member]) -> None:
        """Begin a round. Of held targets that need the same unproved part, it takes the first."""
        called: list[Member] = []
        for member in candidates:
            if member.state is TargetState.QUEUED or self.members.rival(member) is None:
                member.wave = self._wave_index
                self.members.move(member, TargetEvent.CALL)
                called.append(member)
        self._step(Step.CALL_ROUND)
        self._emit_wave("running", called)

    def _pass_soak(self) -> None:
        for member in self.members.having(*SOAKING):
            self.members.move(member, TargetEvent.SOAK_PASSED)

    def _halt(self, reason: str, *, by_operator: bool = False) -> None:
        if not self.is_over:
            self._step(Step.STOP)
            self.halt = RolloutChanged(
                state="halted", wave=self._wave_number, reason=reason, by_operator=by_operator
            )
            self._emit(self.halt)

    def _step(self, step: Step) -> None:
        self.phase = PHASE_TRANSITIONS[self.phase][step]

    def _rule(self, member: Member, ruling: Ruling) -> None:
        self.members.move(member, ruling.event)
        member.reason = ruling.reason
        if judgement := _JUDGEMENTS.get(ruling.event):
            self._emit(
                TargetJudged(
                    target=member.name,
                    wave=self._wave_number,
                    judgement=judgement,
                    reason=ruling.reason,
                )
            )

    # The questions that the steps ask.

    @property
    def _wave(self) -> PlannedWave:
        """The current wave. Further waves take the targets that came online late."""
        waves = self._plan.waves
        if self._wave_index < len(waves):
            return waves[self._wave_index]
        size = waves[-1].size
        return PlannedWave(name="late", kind="size" if size else "rest", size=size, targets=[])

    @property
    def _wave_number(self) -> int:
        """The number of the current wave, or between two waves of the earlier one."""
        return self._wave_index + 1 if self._has_wave_begun else max(1, self._wave_index)

    @property
    def _is_soak_prolonged(self) -> bool:
        has_something_to_pause = self.members.count(*WAITING) > 0
        return self.members.count(*DOUBTED) > 0 or (self._is_paused and has_something_to_pause)

    def _provers(self) -> list[Member]:
        healthy = self.members.having(TargetState.PROVEN, TargetState.ON_TRIAL)
        own = [member for member in healthy if member.wave == self._wave_index]
        if self._wave.kind == "resumed":
            return own
        return [member for member in own if not member.has_passed]  # it came online late

    def _queue(self) -> list[Member]:
        queued = self.members.having(TargetState.QUEUED)
        return sorted(queued, key=lambda member: member.planned_wave)

    def _own_members(self) -> list[Member]:
        return [member for member in self._queue() if member.planned_wave <= self._wave_index]

    def _substitutes(self) -> list[Member]:
        """Return as many of the next targets as the wave lacks proofs.

        A later group gives up a target only if the wave has no proof at all.
        """
        wave, provers = self._wave, self._provers()
        if wave.kind == "resumed":
            return self._own_members()  # those that were offline
        missing = (wave.size or 1) - len(provers)
        if missing <= 0:
            return []
        queue = self._queue()
        free = [
            member
            for member in queue
            if member.planned_wave <= self._wave_index
            or self._plan.waves[member.planned_wave].kind != "group"
        ]
        if wave.kind == "size" and (free or provers):
            return free[:missing]
        # A size before groups that hold all targets is meant to be taken from the first of them.
        return queue[: 1 if wave.targets else missing]

    def _waits_for_offline_target(self) -> bool:
        """A wave waits if only an offline target can prove the change, or may be broken by it."""
        offline = [each for each in self.members.having(TargetState.OFFLINE) if not each.has_passed]
        if self._wave.kind == "resumed":
            return bool(offline) and not self.members.count(*SOAKING)
        return bool(offline) and not self._provers()

    def _judge_lapse(self, member: Member, health: HealthChecked) -> Ruling | None:
        """Judge a changed target that is not healthy now. ``None`` leaves it to the exit code."""
        if member.old_failures is not None:
            if failure := new_failure(member.old_failures, health, "unhealthy"):
                return Ruling(TargetEvent.FAIL, f"is unhealthy: {failure}")
            has_relapsed = member.state is TargetState.CURED and health.verdict == "unhealthy"
            return Ruling(TargetEvent.RELAPSE) if has_relapsed else None
        if health.verdict == "unhealthy":
            return judge_bad_health(health)
        if member.is_accepted or member.state in DOUBTED:
            return None
        if member.state is TargetState.PROVEN:
            # It may be switched off for the night. And at the end, there is nothing left to ask.
            is_unreachable = not health.checks
            if is_unreachable or not self.members.count(*WAITING, *IN_ROUND):
                return None
        return judge_bad_health(health)

    # Events.

    def _emit_wave(self, state: WaveState, members: Sequence[Member]) -> None:
        names = [member.name for member in members]
        self._emit(
            WaveChanged(wave=self._wave_number, name=self._wave.name, state=state, targets=names)
        )

    def _announce_state(self, doubted: Sequence[Member]) -> None:
        state: RolloutState = "running"
        if doubted:
            state = "asking"
        elif self._is_paused:
            state = "paused"
        reason = _describe(doubted)
        if (state, reason) != self._announced_state:
            self._announced_state = state, reason
            self._emit(RolloutChanged(state=state, wave=self._wave_number, reason=reason))

    def _announce_trial(self, first: Member, task: str) -> None:
        if first.name not in self._announced_trials:
            self._announced_trials.add(first.name)
            summary = (
                f"{first.name} goes first: {task!r} has not yet been tried "
                "with these values and health checks"
            )
            self._emit(Diagnostic(level="info", summary=summary))


def _describe(members: Sequence[Member]) -> str:
    listed = [f"{member.name} {member.reason}" for member in members]
    more = f"; and {len(listed) - _MAX_LISTED} more" if len(listed) > _MAX_LISTED else ""
    return "; ".join(listed[:_MAX_LISTED]) + more
