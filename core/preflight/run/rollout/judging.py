"""Rule 4: which targets count as failed, and when that halts the rollout."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Collection, Iterable, Sequence

from preflight.advice import Advice
from preflight.events import Counts, HealthChecked
from preflight.events.types import Judgement
from preflight.run.rollout.gate import TaskChange
from preflight.run.rollout.members import IN_ROUND, WAITING, WATCHED, Member, Members, State
from preflight.run.rollout.proof import Proof
from preflight.run.rollout.unhealthy_holders import Held
from preflight.system.listing import first_few

_MAX_LISTED = 3
_DESPITE_THE_LIMIT = "; a failure of the first target to try a change always halts the rollout"
_ENDINGS = {status: f"was {status}" for status in ("unreachable", "refused", "cancelled")}
_JUDGEMENTS: dict[State, Judgement] = {
    State.OFFLINE: "inconclusive",
    State.UNCHANGED: "inconclusive",
    State.SOAKING: "proving",
    State.IN_DOUBT: "unknown",
    State.FAILED: "failed",
}


class Judge:
    """Moves targets by their results and their health, and ``announce``s each judgement."""

    def __init__(
        self, members: Members, announce: Callable[[Member, Judgement], None], *, is_reviewed: bool
    ) -> None:
        self._members = members
        self._announce = announce
        self._leave_out = Advice.LEAVE_OUT_OF_REVIEW if is_reviewed else Advice.LEAVE_OUT_OF_APPLY
        self._last_advice = ""
        self._accepted: set[Member] = set()  # the operator has vouched for their unknown health
        self._unfinished: set[Member] = set()  # leaving them out would leave them half changed

    def rule(self, member: Member, state: State, reason: str = "") -> None:
        self._members.move(member, state)
        member.reason = reason
        self._announce(member, _JUDGEMENTS[state])

    def finished(self, member: Member, status: str, counts: Counts) -> None:
        """Judge a target whose run has ended."""
        ending = _ENDINGS.get(status, "")
        failed_otherwise = status == "failed" and not member.is_unhealthy_or_unknown
        if not ending and (counts.failed or failed_otherwise):
            ending = "failed"
        if status == "not_started":
            self._members.move(member, State.UNCHANGED)
        elif member.passed_earlier and member.health and not ending:
            self._members.move(member, State.PASSED)
            self.checked(member, member.health)
        elif not member.is_changed or status == "refused":
            self.rule(member, State.UNCHANGED, ending or "needed no change")
        elif ending:
            self._unfinished.add(member)
            self.rule(member, State.FAILED, ending)
        elif member.health and member.is_unhealthy_or_unknown:
            self._rule_by_health(member, member.health)
        elif member.health and member.health.verdict is None:
            self.rule(member, State.SOAKING, "has no health check that applies to it")
        else:
            self.rule(member, State.SOAKING)

    def checked(self, member: Member, health: HealthChecked) -> None:
        """Judge a changed target by a later health check."""
        if member.state not in WATCHED:  # it failed while this check was waiting
            return
        member.health = health
        if not member.is_unhealthy_or_unknown:
            self._accepted.discard(member)
        elif member.is_unhealthy or self._raises_doubt(member, health):
            self._rule_by_health(member, health)

    def accept_doubts(self) -> None:
        for member in self._members.having(State.IN_DOUBT):
            self._accepted.add(member)
            self.rule(member, State.SOAKING, "was accepted by the operator")

    def fail_doubts(self) -> None:
        for member in self._members.having(State.IN_DOUBT):
            self.rule(member, State.FAILED, member.reason)

    def reason_to_halt(self, proof: Proof, max_failed: int) -> str:
        """Return why the rollout must halt, if it must. The limit needs a target left to spare."""
        failed = self._members.having(State.FAILED)
        if broken := [
            each for each in failed if each.is_unhealthy_or_unknown and proof.was_first(each)
        ]:
            note = _DESPITE_THE_LIMIT if max_failed else ""
            return describe(broken) + note + self._way_around(broken)
        if not self._members.count(*WAITING, State.CALLED):
            return ""
        if awaited := [each for each in failed if each.is_awaited]:  # whatever the limit
            return describe(awaited) + self._way_around(awaited)
        if len(failed) > max_failed:
            excess = f"more than {max_failed} failed: " if max_failed else ""
            return excess + describe(failed) + self._way_around(failed)
        return ""

    def describe_held(self, held: Held, changes: Iterable[TaskChange]) -> str:
        """Say why the ``changes`` that the same targets hold go no further, and how to go on."""
        blocked = [each for each in changes if each.task in held]
        holders = held[blocked[0].task]
        quoted = (repr(each.name) for each in blocked if held[each.task] == holders)
        tasks = first_few([*dict.fromkeys(quoted)], _MAX_LISTED)
        names = first_few(sorted(member.name for member in holders), _MAX_LISTED)
        reason = (
            f"the change {tasks} may have broken {names}, and no healthy target has it: "
            "fix or revert it"
        )
        return reason + self._way_around(holders)

    def ways_on_without(self, absent: Collection[str]) -> str:
        """Say how to go on, although these broken machines cannot go first."""
        names = first_few(sorted(absent), _MAX_LISTED)
        statuses = [member.status for member in self._members if member.name in absent]
        if "failed" in statuses or "refused" in statuses:
            return f"fix the error that kept this run from checking {names}"
        remedy = f"bring {names} online" if len(statuses) == len(absent) else f"select {names} too"
        return f"{remedy}, or {self._leaving_out(absent)}"

    def advice_in(self, reason: str) -> str:
        """Return the end of a ``reason`` just given, if it says how to leave machines out."""
        return self._last_advice if reason.endswith(self._last_advice) else ""

    def _leaving_out(self, names: Iterable[str]) -> str:
        selector = shlex.quote(",".join(sorted(f"!{name}" for name in names)))
        self._last_advice = self._leave_out.format(selector=selector)
        return self._last_advice

    def _way_around(self, members: Collection[Member]) -> str:
        if self._unfinished.intersection(members) or not self._members.count(*WAITING, *IN_ROUND):
            return ""
        were_broken = all(member.first_check.earlier.broken_at for member in members)
        change = "the earlier rollout's change" if were_broken else "the change"
        return f"; if {change} is not the cause, {self._leaving_out(m.name for m in members)}"

    def _raises_doubt(self, member: Member, health: HealthChecked) -> bool:
        if member in self._accepted or member.state is State.IN_DOUBT:
            return False
        # After its soak it may be switched off. And at the end, there is nothing left to ask.
        matters = bool(health.checks) and self._members.count(*WAITING, *IN_ROUND) > 0
        return member.state is State.SOAKING or matters

    def _rule_by_health(self, member: Member, health: HealthChecked) -> None:
        if member.is_unhealthy:
            self.rule(member, State.FAILED, f"is unhealthy: {health.reason}")
        else:
            self.rule(member, State.IN_DOUBT, f"has unknown health: {health.reason}")


def describe(members: Sequence[Member]) -> str:
    listed = [f"{member.name} {member.reason}" for member in members]
    more = f"; and {len(listed) - _MAX_LISTED} more" if len(listed) > _MAX_LISTED else ""
    return "; ".join(listed[:_MAX_LISTED]) + more
