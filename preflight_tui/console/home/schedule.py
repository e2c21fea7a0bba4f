"""Decide which machines home and the wall refresh next, and when.

Machines are refreshed in rounds. The rest after a round is four times as long as the round took, so
a slow line is left alone for most of the time. A round has the visible machines and a few others,
so that a problem on another page is found too. Machines that fail have a lane of their own, so
that their timeouts delay no other.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field
from typing import Literal, TypeAlias

Lane: TypeAlias = Literal["working", "failing"]

_REST_FACTOR = 4
_HIDDEN_PER_ROUND = 24
_HIDDEN_REST_S, _FAILING_REST_S = 300.0, 30.0


@dataclass(eq=False)
class Round:
    """The machines that are refreshed together."""

    lane: Lane
    names: list[str]
    began_at: float
    holds_lane_until: float
    answered: set[str] = field(default_factory=set[str])
    spans_absence: bool = False


class Schedule:
    """The rounds of one kind of refresh: pictures or health."""

    def __init__(self, min_rest_s: float) -> None:
        self.running: list[Round] = []
        self.tried_at: dict[str, float] = {}
        self._min_rest_s = self._rest_s = min_rest_s
        self._rests_until: dict[Lane, float] = {}

    @property
    def busy(self) -> set[str]:
        """The machines whose answer is awaited."""
        return {name for each in self.running for name in each.names if name not in each.answered}

    def begin(
        self, lane: Lane, names: Sequence[str], visible: Collection[str], now: float
    ) -> Round | None:
        """Begin a round if one is due. A visible machine that is untried is due at once."""
        running = [each for each in self.running if each.lane == lane]
        if any(now < each.holds_lane_until for each in running):
            return None
        busy = self.busy
        waited = {n: now - self.tried_at.get(n, -math.inf) for n in names if n not in busy}
        due = [name for name in waited if name in visible and waited[name] >= self._min_rest_s]
        if now < self._rests_until.get(lane, now):
            due = [name for name in due if name not in self.tried_at]
        elif all(each.answered for each in running):  # else they could pile up on a slow line
            hidden = [n for n in waited if n not in visible and waited[n] >= _HIDDEN_REST_S]
            due += sorted(hidden, key=lambda name: -waited[name])[:_HIDDEN_PER_ROUND]
        if not due:
            return None
        self.tried_at.update(dict.fromkeys(due, now))
        self.running.append(Round(lane, due, now, holds_lane_until=now + self._rest_s))
        return self.running[-1]

    def note_answers(self, running: Round, names: set[str], now: float) -> None:
        """Let machines go on after their rest, even if another one of their round still hangs."""
        if names - running.answered:
            running.answered |= names
            running.holds_lane_until = now + self._rest_after(running, now)

    def end(self, ended: Round, now: float, *, has_failure: bool = False) -> None:
        """End a round, and begin the rest."""
        self.running.remove(ended)
        if ended.spans_absence:  # its answers are old already
            return
        self.tried_at.update({name: now for name in ended.names if name in self.tried_at})
        if not has_failure:  # timeouts and retries say nothing about the line
            self._rest_s = self._rest_after(ended, now)
        until = now + max(self._rest_s, _FAILING_REST_S if ended.lane == "failing" else 0)
        self._rests_until[ended.lane] = max(self._rests_until.get(ended.lane, now), until)

    def _rest_after(self, timed: Round, now: float) -> float:
        took_s = 0 if timed.spans_absence else now - timed.began_at
        return max(self._min_rest_s, took_s * _REST_FACTOR)

    def hurry(self, names: Iterable[str]) -> None:
        """Make machines due at once, or right after the round that is in progress."""
        for name in names:
            self.tried_at.pop(name, None)

    def end_rests(self) -> None:
        """Forget how slow the line was."""
        self._rests_until, self._rest_s = {}, self._min_rest_s

    def resume(self, absence_s: float) -> None:
        """Make the visible machines due after an absence, which ``now`` may not have counted."""
        self.end_rests()
        for name in self.tried_at:
            self.tried_at[name] -= max(absence_s, self._min_rest_s)
        for each in self.running:
            each.spans_absence = True
