"""Every decision of a rollout. Read :mod:`.states` first.

Each public method takes one fact from outside: a target has finished, a check has a verdict, the
soak time is up. The machine then takes all steps that have become possible, and reports them as
events. The caller acts on :attr:`RolloutMachine.phase` and on the targets' states.
"""

from __future__ import annotations

import shlex
from collections.abc import Callable, Collection, Mapping, Sequence

from preflight.control import RolloutCommand
from preflight.events import (
    Diagnostic,
    Event,
    HealthChecked,
    PlannedWave,
    RolloutChanged,
    RolloutPlan,
    RolloutPlanned,
    TargetJudged,
    WaveChanged,
)
from preflight.events.types import Judgement, RolloutState, WaveState
from preflight.run.rollout.judging import (
    IN_ORDER,
    Ruling,
    TargetResult,
    is_bad,
    is_unreachable,
    judge_bad_health,
    judge_result,
    judge_without_turn,
)
from preflight.run.rollout.members import Member, Members
from preflight.run.rollout.states import (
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
from preflight.run.rollout.suspects import Suspects
from preflight.run.rollout.waves import WaveFormer
from preflight.run.scheduling.content import Content
from preflight.system.listing import first_few

_MAX_LISTED = 3
_JUDGEMENTS: dict[TargetEvent, Judgement] = {
    TargetEvent.END_HEALTHY: "proving",
    TargetEvent.ACCEPT: "proving",
    TargetEvent.GO_OFFLINE: "inconclusive",
    TargetEvent.EXCUSE: "inconclusive",
    TargetEvent.END_UNCHANGED: "inconclusive",
    TargetEvent.DOUBT: "unknown",
    TargetEvent.FAIL: "failed",
}


class RolloutMachine:
    """The state of one rollout. ``has_console`` tells whether an operator can answer a question."""

    def __init__(
        self,
        plan: RolloutPlan,
        emit: Callable[[Event], None],
        has_console: Callable[[], bool],
        *,
        is_retry: bool = False,
    ) -> None:
        self._plan = plan
        self._emit = emit
        self._has_console = has_console
        self._is_retry = is_retry
        self.members = Members(plan)
        self.phase = Phase.LOOKING
        self.halt: RolloutChanged | None = None
        self._is_all_at_once = [wave.kind for wave in plan.waves] == ["rest"] and not plan.soak_ms
        self._former = WaveFormer((), 0)
        self._wave: PlannedWave | None = None  # between two waves there is none
        self._wave_count = 0
        self._awaited: list[Member] = []  # the resumed targets without which nothing goes on
        self._is_paused = False
        self._is_health_current = True  # no target has ended since all were last checked
        self._sources: dict[str, str] = {}  # the digest with which each was first used
        self._announced_state: tuple[RolloutState, str] = ("running", "")

    @property
    def is_over(self) -> bool:
        return self.phase in (Phase.DONE, Phase.STOPPED)

    @property
    def is_blocked(self) -> bool:
        """Whether a pause or an open question keeps further targets from beginning."""
        return self._is_paused or self.members.count(TargetState.IN_DOUBT) > 0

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

    def found_in_order(self, name: str, content: Content) -> bool:
        """Return whether a target that needs no change may finish. A resumed one has to soak."""
        member = self.members.by_name[name]
        if not member.is_resumed:
            member.content = content
        return not member.is_resumed

    def offer(self, name: str, content: Content, before: HealthChecked | None) -> bool:
        """Return whether a target may begin. If not, it is queued, or the rollout is over.

        A target offers its content after the look, and again each time that it is called. Call
        this only while the rollout is not blocked.
        """
        if self.is_over or self.edited_source(content.sources, is_used=False):
            return False
        member = self.members.by_name[name]
        member.before = before
        self.members.set_content(member, content)
        if member.state is TargetState.CALLED and self._admissible([member]):
            self.members.move(member, TargetEvent.BEGIN)
            return True
        self.members.move(member, TargetEvent.QUEUE)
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
        member.status = result.status
        if result.status == "not_started":
            self.members.move(member, TargetEvent.END_UNCHANGED)
        elif member.state is TargetState.CHANGING:
            self._judge_turn(member, result)
        else:
            ruling = judge_without_turn(result)
            if ruling.reason == IN_ORDER and result.after is not None:
                member.before = result.after
                self.members.note_passes(member, result.after.checks)
            if member.has_passed and ruling.reason == IN_ORDER and result.after is not None:
                self.members.move(member, TargetEvent.SOAK_PASSED)
                self.checked(name, result.after)
            else:
                self._rule(member, ruling)
        self._is_health_current = not self.members.count(*WATCHED)
        self.advance()

    def checked(self, name: str, health: HealthChecked) -> None:
        """Take a later verdict on a changed target."""
        member = self.members.by_name[name]
        if member.state not in WATCHED:  # it failed while this check was waiting
            return
        member.is_lapsed = is_bad(health)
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

    def form_waves(self, versions: Mapping[str, str], behind: Collection[str] = ()) -> None:
        """End the look. ``versions`` identifies the content of each target that is not up to date.

        The last apply that made a change did not get to the targets that are ``behind``.
        """
        self._step(Step.FORM_WAVES)
        suspects = self._sort_out_suspects(behind)
        members = self.members.by_name.values()
        offline = [
            member
            for member in members
            if member.status == "unreachable"
            or member.state in (TargetState.OFFLINE, TargetState.LOOKING)
        ]
        self._former = WaveFormer(self._plan.waves, self.members.count(*WAITING))
        self._emit(
            RolloutPlanned(
                waves=self._former.forecast(self.members.queue()),
                in_order=[member.name for member in members if member.is_in_order],
                offline=[member.name for member in offline],
                versions=dict(versions),
            )
        )
        self._halt_for_finished(suspects)
        self._awaited = self._must_answer(versions)
        awaited = {member.name for member in self._awaited}
        if left := [each.name for each in offline if each.is_resumed and each.name not in awaited]:
            summary = (
                f"going on without {first_few(left, _MAX_LISTED)}: offline since an unfinished "
                "rollout; if its change was bad and you have not fixed it, another target may break"
            )
            self._emit(Diagnostic(level="warning", summary=summary))
        self.advance()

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
            for member in self.members.having(TargetState.IN_DOUBT):
                member.is_accepted = True
                self._rule(member, Ruling(TargetEvent.ACCEPT, "was accepted by the operator"))
        else:
            self._is_paused = command == "pause"
        self.advance()

    def cancel(self) -> None:
        if not self.is_over:
            self._step(Step.STOP)

    def advance(self) -> None:
        """Take every step that is possible now. Call this when a console has left."""
        if self.is_over:
            return
        self._fail_those_not_judged()
        failed = self.members.having(TargetState.FAILED)
        if len(failed) > (limit := self._plan.max_failed):
            excess = f"more than {limit} failed: " if limit else ""
            self._halt(excess + _describe(failed) + self._advice(failed))
        else:
            self._announce_state(self.members.having(TargetState.IN_DOUBT))
            while self._try_step():
                pass

    # The steps.

    def _sort_out_suspects(self, behind: Collection[str]) -> list[tuple[Member, str]]:
        """Decide who is resumed. Return the suspects that the look has found, with their tasks."""
        suspects = Suspects(self.members.by_name.values())
        # A retry leaves out the targets up to date, so it cannot see where the change works.
        found = [] if self._is_retry or self._is_all_at_once else [*suspects.found_by_look(behind)]
        for name, faults in self._plan.earlier_faults.items():
            member = self.members.by_name[name]
            if member.is_resumed and suspects.is_cleared(member, faults):
                member.is_resumed = False
                summary = f"{name} had the same fault before it was changed, so it goes last"
                self._emit(Diagnostic(level="info", summary=summary))
        for member, _ in found:
            member.is_resumed = True
        return found

    def _halt_for_finished(self, suspects: Sequence[tuple[Member, str]]) -> None:
        """Halt if a suspect is up to date, so that this rollout has no fix for it."""
        finished = [(member, task) for member, task in suspects if member.is_in_order]
        for member, task in finished:
            fault = member.before.reason if member.before else ""
            reason = f"is unhealthy: {fault}; it already has {task!r}, and no healthy target does"
            self._rule(member, Ruling(TargetEvent.FAIL, reason, is_broken=True))
        if broken := [member for member, _ in finished]:
            self._halt(_describe(broken) + self._advice(broken))

    def _fail_those_not_judged(self) -> None:
        if not self._has_console():
            for member in self.members.having(TargetState.IN_DOUBT):
                self._rule(member, Ruling(TargetEvent.FAIL, member.reason))
        for member in self._awaited:
            if member.state is TargetState.UNCHANGED and member.status == "unreachable":
                reason = (
                    "is unreachable, and an earlier run changed it with the same content: "
                    "switch it on, fix the playbook, or leave it out with -t"
                )
                self._rule(member, Ruling(TargetEvent.FAIL, reason))

    def _try_step(self) -> bool:
        """Take one step, or return False if the rollout has to wait."""
        match self.phase:
            case Phase.CHOOSING if not self.members.count(TargetState.IN_DOUBT):
                return self._continue_wave(self._wave) if self._wave else self._begin_wave()
            case Phase.RUNNING if not self.members.count(*IN_ROUND):
                self._step(Step.END_ROUND)
            case Phase.SOAKING if not self.members.count(*SOAKING):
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
        queue = self.members.queue()
        if any(member.state in WAITING for member in self._awaited):
            queue = [member for member in queue if member.is_resumed]
        if self._is_paused or not queue:
            return False
        self._wave = self._former.next_wave(queue)
        self._wave_count += 1
        return True

    def _continue_wave(self, wave: PlannedWave) -> bool:
        """Soak the last round, or else halt, call the next round, or end the wave."""
        own = [self.members.by_name[name] for name in wave.targets]
        queued = [member for member in own if member.state is TargetState.QUEUED]
        if (soaking := self.members.having(*SOAKING)) and self._plan.soak_ms:
            self._step(Step.BEGIN_SOAK)
            self._emit_wave(wave, "soaking", soaking)
        elif soaking:
            self._pass_soak()
        elif broken := self._broken_by_queued_content():
            reason = f"{_describe(broken)}; no other target has proved this content"
            self._halt(reason + self._advice(broken))
        elif called := self._admissible(queued):
            if self._is_paused:
                return False
            for member in called:
                self.members.move(member, TargetEvent.CALL)
            self._step(Step.CALL_ROUND)
            self._emit_wave(wave, "running", called)
            self._announce_trials(called, queued)
        else:
            proven = [member for member in own if member.state is TargetState.PROVEN]
            self._emit_wave(wave, "passed", proven)
            self._wave = None
        return True

    def _pass_soak(self) -> None:
        for member in self.members.having(TargetState.ON_TRIAL):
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
        member.reason, member.is_broken = ruling.reason, ruling.is_broken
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
    def _wave_number(self) -> int:
        """The number of the current wave, or between two waves of the earlier one."""
        return max(1, self._wave_count)

    @property
    def _is_soak_prolonged(self) -> bool:
        pauses_someone = self._is_paused and self.members.count(*WAITING) > 0
        return pauses_someone or self.members.count(TargetState.IN_DOUBT) > 0

    def _admissible(self, candidates: Sequence[Member]) -> list[Member]:
        """Return the candidates that may begin together: one for each unproved part."""
        members = self.members
        unproved = [(member, members.unproved_parts(member)) for member in candidates]
        needed = {part for _, parts in unproved for part in parts}
        if not needed:
            return list(candidates)
        trying = [] if self._is_all_at_once else members.having(TargetState.CHANGING, *SOAKING)
        taken = {
            part for each in _with_any(needed, trying) for part in members.unproved_parts(each)
        }
        queued = _with_any(needed, members.having(TargetState.QUEUED))
        for_healthy = {part for each in queued if each.was_healthy for part in each.content.parts}
        suspect = {part for _, parts in self._suspects() for part in parts}
        admitted: list[Member] = []
        for member, parts in unproved:
            leaves_it_to_another = member.old_fault is not None and parts & for_healthy
            is_at_risk = not member.is_resumed and parts & suspect
            if not (parts & taken or leaves_it_to_another or is_at_risk):
                admitted.append(member)
                if not self._is_all_at_once:
                    taken |= parts
        return admitted

    def _suspects(self) -> list[tuple[Member, set[str]]]:
        """Return the broken targets, each with the parts that may have broken it."""
        failed = [] if self._is_all_at_once else self.members.having(TargetState.FAILED)
        return [(each, self.members.suspect_parts(each)) for each in failed if each.is_broken]

    def _broken_by_queued_content(self) -> list[Member]:
        """Return the broken targets whose content others need, if nobody is left to prove it."""
        suspects, queue = self._suspects(), self.members.having(TargetState.QUEUED)
        if not suspects or any(member.is_resumed for member in queue):
            return []
        needed = {part for member in queue for part in self.members.unproved_parts(member)}
        return [member for member, parts in suspects if parts & needed]

    def _must_answer(self, versions: Mapping[str, str]) -> list[Member]:
        """Return the resumed targets whose content, unedited, would now reach a further target."""
        unedited = [
            self.members.by_name[name]
            for name, version in versions.items()
            if self._plan.earlier_versions.get(name, version) == version
        ]
        if any(member.state in WAITING and not member.is_resumed for member in unedited):
            return [member for member in unedited if member.is_resumed]
        return []

    def _is_proved_by_others(self, member: Member) -> bool:
        is_suspect = self.members.suspect_parts(member) or self.members.may_have_wrong_values(
            member
        )
        return member.state is TargetState.OLD_FAULT or not is_suspect

    def _judge_turn(self, member: Member, result: TargetResult) -> None:
        if result.after is not None:
            self.members.note_outcomes(member, result.after.checks)
        is_proved = self._is_proved_by_others(member)
        must_soak = member.is_resumed or (member.content.hides_changes and not is_proved)
        ruling = judge_result(result, member.old_fault, must_soak=must_soak, is_proved=is_proved)
        self._rule(member, ruling)

    def _judge_lapse(self, member: Member, health: HealthChecked) -> Ruling | None:
        """Judge a changed target that is not healthy now. ``None`` leaves it to the exit code."""
        excuse = member.old_fault if self._is_proved_by_others(member) else None
        ruling = judge_bad_health(health, excuse)
        if ruling.event is TargetEvent.FAIL:
            return ruling
        if member.is_accepted or member.state is TargetState.IN_DOUBT:
            return None
        if ruling.event is TargetEvent.EXCUSE:
            return None if member.state is TargetState.OLD_FAULT else ruling
        # After its soak it may be switched off. And at the end, there is nothing left to ask.
        is_harmless = is_unreachable(health) or not self.members.count(*WAITING, *IN_ROUND)
        return None if is_harmless and member.state is not TargetState.ON_TRIAL else ruling

    # Events.

    def _advice(self, failed: Sequence[Member]) -> str:
        """Advise leaving targets out, unless the others would fail in the same way."""
        looked_at = [each for each in self.members.by_name.values() if each.before is not None]
        is_everywhere = len(looked_at) > 1 and not any(each.was_healthy for each in looked_at)
        is_everywhere &= not self.members.count(TargetState.ON_TRIAL, TargetState.PROVEN)
        unexplained = [each for each in failed if not each.has_recorded_fault]
        if is_everywhere and any(each.is_broken and each.faults for each in unexplained):
            return "; no target passed the health checks at the start, so they may have a mistake"
        return _way_around(failed)

    def _emit_wave(self, wave: PlannedWave, state: WaveState, members: Sequence[Member]) -> None:
        names = [member.name for member in members]
        self._emit(WaveChanged(wave=self._wave_number, name=wave.name, state=state, targets=names))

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

    def _announce_trials(self, called: Sequence[Member], wave: Sequence[Member]) -> None:
        """Say why a round leaves out some targets of its wave."""
        held = [member for member in wave if member.state is TargetState.QUEUED]
        awaited = {part for member in held for part in self.members.unproved_parts(member)}
        for member in called:
            if not awaited.isdisjoint(member.content.parts):
                awaited.difference_update(member.content.parts)
                summary = (
                    f"{member.name} goes first: the change is not yet proved "
                    "with these values and health checks"
                )
                self._emit(Diagnostic(level="info", summary=summary))


def _with_any(parts: set[str], members: Sequence[Member]) -> list[Member]:
    return [member for member in members if not member.content.parts.keys().isdisjoint(parts)]


def _way_around(failed: Sequence[Member]) -> str:
    """Return advice on the targets that stop a rollout, but may be broken for another reason."""
    unclear = [member for member in failed if member.is_broken and not member.was_healthy]
    if not unclear:
        return ""
    text = ""
    if any(member.faults for member in unclear):
        text = "; the check has not passed with these values yet"
    others = shlex.quote(",".join(f"!{member.name}" for member in unclear))
    return f"{text}; if the change is not the cause, use apply and add -t {others}"


def _describe(members: Sequence[Member]) -> str:
    listed = [f"{member.name} {member.reason}" for member in members]
    more = f"; and {len(listed) - _MAX_LISTED} more" if len(listed) > _MAX_LISTED else ""
    return "; ".join(listed[:_MAX_LISTED]) + more
