"""The table of targets: whether each works, what it runs, whether it is up to date, and why not."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from msgspec.structs import replace

from preflight.records.columns import Columns
from preflight.records.gallery import Screenshot
from preflight.status.answers import Condition, Configuration, condition_of, configuration_of
from preflight.status.state import State, state_of
from preflight.status.targets import TargetStatus
from preflight_tui.views.status import apps, fleet
from preflight_tui.views.status.fact_columns import headings_of, known_values
from preflight_tui.views.status.verdict import verdict_of
from preflight_tui.views.text.cells import aligned, cell_width, fit_width
from preflight_tui.views.text.parts import Part, Parts
from preflight_tui.views.text.sanitize import one_line, plain

_GAP = "  "
_PREFIX_WIDTH = 3  # the mark, the health's symbol and a space
_MIN_NAME_WIDTH = 8
_MIN_REASON_WIDTH = 6  # long names are shortened to leave this much
_MAX_COLUMN_WIDTH = 24
_MIN_FACT_WIDTH = 7
_AGE_WIDTH = 3
_NARROW = 100
_NO_FACTS = Columns()


@dataclass(frozen=True)
class _Column:
    """A column that appears if some target fills it, and ``reason_width`` cells remain.

    Text that changes by itself has a fixed ``width``, so that a refresh moves no column. Any other
    column is left out if it is the same in several rows, and in all: the preview has its text.
    """

    title: str
    cell: Callable[[TargetStatus, float], Part]
    reason_width: int = 0
    width: int = 0


def _health(status: TargetStatus, _now: float) -> Part:
    condition = condition_of(status)
    word = "" if condition is Condition.NOT_SEEN else condition.word
    return word, fleet.CONDITION_LOOKS[condition][1]


def _health_age(status: TargetStatus, now: float) -> Part:
    at = fleet.condition_time(status)
    return fleet.picture_age(at, now).rjust(_AGE_WIDTH) if at else "", "muted"


def _playbooks(status: TargetStatus, _now: float) -> Part:
    configuration = configuration_of(status)
    return configuration.word, fleet.CONFIGURATION_STYLES[configuration]


def _applied(status: TargetStatus, now: float) -> Part:
    return fleet.describe_applied(status, now), "muted"


def _muted(read: Callable[[TargetStatus], str]) -> Callable[[TargetStatus, float], Part]:
    return lambda status, _now: (plain(read(status)), "muted")


_PLAYBOOKS = _Column("playbooks", _playbooks, width=max(len(each.word) for each in Configuration))


def _health_column(targets: Sequence[TargetStatus]) -> _Column:
    """No refresh takes a machine out of service, so only a list with one needs room for that."""
    possible = {*Condition} - {Condition.OUT_OF_SERVICE} | {*map(condition_of, targets)}
    return _Column("health", _health, width=max(len(each.word) for each in possible))


def _columns(targets: Sequence[TargetStatus], width: int) -> list[_Column]:
    """Return the columns from left to right. If space is short, a shared app names its column."""
    app = _Column("app", lambda status, _: apps.app_cell(status), 16)
    if width < _NARROW and (name := apps.only_app(targets)):
        app = _Column(name, lambda status, _: apps.app_cell(status, with_name=False), 16)
    return [
        _health_column(targets),
        _Column("age", _health_age, 12, _AGE_WIDTH),
        app,
        _Column(" up", lambda status, _: apps.uptime_cell(status), 30, _AGE_WIDTH),
        _PLAYBOOKS,
        _Column("applied", _applied, 28),
        _Column("commit", _muted(fleet.commit_of), 52),
        _Column("groups", _muted(fleet.groups_of), 56),
        _Column("system", _muted(lambda status: status.system), 60),
        _Column("address", _muted(lambda status: status.host.address), 64),
    ]


def _fact_column(fact: str, heading: str, chosen: Columns) -> _Column:
    def cell(status: TargetStatus, _now: float) -> Part:
        value = known_values(status).get(fact)
        if not value:
            return "?" if value is None else "-", "muted"
        return one_line(value), "" if status.reachable else "muted"

    arrow = "↓" if chosen.is_descending else "↑"
    return _Column((arrow if fact == chosen.order else "") + plain(heading), cell)


class TargetTable:
    """Shares ``width`` cells between the columns.

    Names come first, then health and playbooks, then the ``chosen`` facts, and then the reasons.
    """

    def __init__(
        self, targets: Sequence[TargetStatus], width: int, now: float, chosen: Columns = _NO_FACTS
    ) -> None:
        columns = _columns(targets, width)
        answers = _health_column(targets).width + _PLAYBOOKS.width + 3 * len(_GAP)
        max_name_width = max(_MIN_NAME_WIDTH, width - _PREFIX_WIDTH - answers - _MIN_REASON_WIDTH)
        names = [status.host.name for status in targets]
        self._heading, *cells = aligned(["machine", *map(plain, names)], max_name_width)
        self._names = dict(zip(names, cells, strict=True))
        self._reason_width = width - _PREFIX_WIDTH - cell_width(self._heading) - len(_GAP)
        widths: dict[_Column, int] = {}

        def add(column: _Column, needed: int) -> None:
            if needed:
                widths[column] = needed
                self._reason_width -= needed + len(_GAP)

        by_importance = sorted(columns, key=lambda column: column.reason_width)
        for column in (each for each in by_importance if not each.reason_width):
            add(column, self._width_of(column, targets, now))
        facts = self._fit_facts(chosen, targets, now)
        for column, needed in facts.items():
            add(column, needed)
        for column in (each for each in by_importance if each.reason_width):
            add(column, self._width_of(column, targets, now))

        self.hidden_facts = len(chosen.facts) - len(facts)
        """How many of the chosen facts have no room."""
        self._columns = [(each, widths[each]) for each in (*columns, *facts) if each in widths]
        if facts and self._reason_width < _MIN_REASON_WIDTH:
            self._reason_width = 0
        has_problems = any(state_of(status) is not State.IN_ORDER for status in targets)
        self._has_reasons = has_problems and self._reason_width > 0

    def _fit_facts(
        self, chosen: Columns, targets: Sequence[TargetStatus], now: float
    ) -> dict[_Column, int]:
        """Narrow the widest facts until all fit. If that fails, leave out the last ones."""
        room = self._reason_width + len(_GAP)
        count = max(0, room // (_MIN_FACT_WIDTH + len(_GAP)))
        kept = sorted(chosen.facts, key=lambda fact: fact != chosen.order)[:count]
        widths: dict[_Column, int] = {}
        for fact, heading in headings_of(chosen.facts).items():
            if fact in kept:
                column = _fact_column(fact, heading, chosen)
                texts = {column.title, *(column.cell(status, now)[0] for status in targets)}
                widths[column] = min(max(map(cell_width, texts)), _MAX_COLUMN_WIDTH)
        while widths and sum(widths.values()) + len(_GAP) * len(widths) > room:
            widths[max(widths, key=widths.__getitem__)] -= 1
        return widths

    def _width_of(self, column: _Column, targets: Sequence[TargetStatus], now: float) -> int:
        """Return 0 for a column that nobody fills, or that does not fit."""
        room = self._reason_width - column.reason_width - len(_GAP)
        texts = (column.cell(status, now)[0] for status in targets)
        if room < len(column.title):
            return 0
        if column.width:
            needed = column.width if any(texts) else 0
        else:
            distinct = set(texts)
            if len(distinct) == 1 < len(targets):
                return 0
            widest = min(max(map(cell_width, distinct), default=0), _MAX_COLUMN_WIDTH)
            needed = widest and max(widest, cell_width(column.title))
        return needed if needed <= room else 0

    def heading(self) -> Parts:
        """Return the names of the columns."""
        titles = [fit_width(column.title, width) for column, width in self._columns]
        titles = [self._heading, *titles, "reason" if self._has_reasons else ""]
        return [(" " * _PREFIX_WIDTH + _GAP.join(titles), "muted")]

    def row(
        self,
        status: TargetStatus,
        now: float,
        shot: Screenshot | None = None,
        *,
        is_marked: bool = False,
        is_updating: bool = False,
    ) -> Parts:
        """Return a target's row. ``shot`` is its latest screenshot.

        While it ``is_updating`` after a run, what depends on the playbooks reads "loading".
        """
        condition, verdict = condition_of(status), verdict_of(status, shot)
        if is_updating:
            status = replace(status, assessment=None)
        line: Parts = [
            ("•" if is_marked else " ", "accent"),
            (f"{verdict.symbol} ", verdict.style),
            (self._names[status.host.name] + _GAP, "stopping" if is_marked else "bold"),
        ]
        for column, width in self._columns:
            text, style = column.cell(status, now)
            line.append((fit_width(text, width) + _GAP, style))
        reason, style = self._reason(status, condition, now)
        if shot and shot.flat_colour and not (condition.is_down or status.host.out_of_service):
            blank = f"blank screen ({fleet.picture_age(shot.taken_at, now)})"
            reason, style = "; ".join(filter(None, [blank, reason])), "warning"
        return [*line, (fit_width(reason, self._reason_width), style)]

    def _reason(self, status: TargetStatus, condition: Condition, now: float) -> Part:
        def explain(*, is_brief: bool) -> list[str]:
            reasons = fleet.reasons_for(status, now, is_brief=is_brief, explains_halts=not is_brief)
            if condition is Condition.APP_DOWN:
                return [fleet.app_problem(status), *reasons]
            if condition is Condition.OFFLINE and (error := one_line(status.sighting.error)):
                return [*dict.fromkeys([error, *reasons])]
            return reasons

        reasons = explain(is_brief=False)
        while len(reasons) > 1 and cell_width("; ".join(reasons)) > self._reason_width:
            reasons.pop()  # the preview has them all
        text = "; ".join(reasons)
        if cell_width(text) > self._reason_width:
            text = next(iter(explain(is_brief=True)), text)
        is_grave = condition.is_down or configuration_of(status) is Configuration.FAILED
        return text, "" if is_grave else "muted"
