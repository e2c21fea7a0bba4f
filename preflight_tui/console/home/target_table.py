"""The table of targets: each row has a name, a state, the facts that fit, and a reason."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from preflight.records.gallery import Screenshot
from preflight.status.state import State, state_of
from preflight.status.targets import TargetStatus
from preflight_tui.views import fleet
from preflight_tui.views.cells import aligned, cell_width, fit_width
from preflight_tui.views.parts import Parts
from preflight_tui.views.sanitize import one_line, plain

_GAP = "  "
_PREFIX_WIDTH = 3  # the mark, the state's symbol and a space
_STATE_WIDTH = max(len(state.word) for state in State)
_MIN_NAME_WIDTH = 8
_MIN_REASON_WIDTH = 12  # long names are shortened to leave this much
_MAX_FACT_WIDTH = 24
_SAYS_LITTLE = re.compile(r"\S*|.*\bcode -?\d+")


@dataclass(frozen=True)
class _Fact:
    """A column that appears if it leaves ``reason_width`` cells for the reason."""

    title: str
    read: Callable[[TargetStatus], str]
    reason_width: int
    is_time: bool = False


_FACTS = (
    _Fact("seen", lambda status: status.sighting.seen_at, 20, is_time=True),
    _Fact("applied", fleet.last_applied, 22, is_time=True),
    _Fact("groups", fleet.groups_of, 42),
    _Fact("system", lambda status: plain(status.system), 52),
    _Fact("address", lambda status: plain(status.host.address), 60),
)


def _cause_of(reason: str, width: int) -> str:
    """Drop the task from "task: cause: advice" if it is too long. An exit code is no cause."""
    cause = reason.partition(": ")[2]
    return reason if cell_width(reason) <= width or _SAYS_LITTLE.fullmatch(cause) else cause


class TargetTable:
    """Shares ``width`` cells between the columns. Names come first, then reasons, then facts."""

    def __init__(self, targets: Sequence[TargetStatus], width: int) -> None:
        room = width - _PREFIX_WIDTH - _STATE_WIDTH - 2 * len(_GAP)
        names = [status.host.name for status in targets]
        max_name_width = max(_MIN_NAME_WIDTH, room - _MIN_REASON_WIDTH)
        self._heading, *cells = aligned(["target", *map(plain, names)], max_name_width)
        self._names = dict(zip(names, cells, strict=True))
        self._reason_width = room - cell_width(self._heading)
        self._facts: list[tuple[_Fact, int]] = []
        for fact in _FACTS:
            texts = {fact.title} if fact.is_time else set(map(fact.read, targets))
            needed = min(max(map(cell_width, {fact.title, *texts})), _MAX_FACT_WIDTH)
            if any(texts) and self._reason_width - needed - len(_GAP) >= fact.reason_width:
                self._facts.append((fact, needed))
                self._reason_width -= needed + len(_GAP)

    def heading(self) -> Parts:
        """Return the names of the columns."""
        facts = [fact.title.ljust(width) for fact, width in self._facts]
        columns = [self._heading, "state".ljust(_STATE_WIDTH), *facts, "reason"]
        return [(" " * _PREFIX_WIDTH + _GAP.join(columns), "muted")]

    def row(
        self, status: TargetStatus, now: float, shot: Screenshot | None = None, *, is_marked: bool
    ) -> Parts:
        """Return a target's row. ``shot`` is its latest screenshot."""
        state = state_of(status)
        symbol, style = fleet.LOOKS[state]
        line: Parts = [
            ("•" if is_marked else " ", "accent"),
            (f"{symbol} ", style),
            (self._names[status.host.name] + _GAP, "stopping" if is_marked else "bold"),
            (state.word.ljust(_STATE_WIDTH) + _GAP, style),
        ]
        for fact, width in self._facts:
            text = fact.read(status)
            if fact.is_time:
                text = fleet.format_age(text, now) if text else "-"
            line.append((fit_width(text, width) + _GAP, "muted"))
        reason, reason_style = fleet.reason_for(status, now), ""
        if shot and shot.flat_colour and style != "error":
            blank = f"blank screen ({fleet.format_age(shot.taken_at, now)})"
            reason, reason_style = "; ".join(filter(None, [blank, reason])), "warning"
        elif state in (State.FAILED, State.UNHEALTHY) and cell_width(reason) > self._reason_width:
            reason = _cause_of(fleet.reasons_for(status, now)[0], self._reason_width)
        elif state is State.OFFLINE and self._facts:  # a column says when it was last seen
            reason = _cause_of(one_line(status.sighting.error) or reason, self._reason_width)
        elif state is State.IN_ORDER:
            reason, reason_style = reason or fleet.good_news(status, now), "muted"
        return [*line, (fit_width(reason, self._reason_width), reason_style)]
