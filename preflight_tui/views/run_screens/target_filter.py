"""Filter targets by state, group, operating system, name or task name."""

from __future__ import annotations

from collections.abc import Iterable

from preflight_tui.views.logs.search import Term, parse_query
from preflight_tui.views.run_screens.silent_tasks import silent_task
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.grid import Column, Row
from preflight_tui.views.tasks.states import FAILURES, RUNNING, State
from preflight_tui.views.text.sanitize import plain

STATES: dict[str, frozenset[State]] = {
    "failed": FAILURES,
    "moved": frozenset({State.NOT_AS_APPROVED}),
    "changed": frozenset({State.CHANGED, State.WOULD_CHANGE}),
    "running": RUNNING,
    "silent": frozenset(),  # a running task is silent or not, which its state does not tell
    "waiting": frozenset({State.PENDING}),
    "offline": frozenset({State.UNREACHABLE}),
    "unreachable": frozenset({State.UNREACHABLE}),  # its earlier name
    "ignored": frozenset({State.IGNORED}),
    "cancelled": frozenset({State.CANCELLED, State.KILLED}),
}
"""Query terms that match a target if any of its tasks is in one of these states."""


def matching_rows(store: Store, text: str) -> list[int]:
    """Return the rows that match every term of a query.

    A term is a state, ``group:NAME``, ``os:NAME``, or part of a target or task name. ``!`` negates
    it. If the query names tasks, states are matched against those tasks only.
    """
    terms = [_as_state(term) for term in parse_query(text)]
    term_columns = {
        term: _columns(store.grid.columns, term) for term in terms if term.text not in STATES
    }
    return [
        number
        for number in range(len(store.grid.rows))
        if _matches(store, number, terms, term_columns)
    ]


def query_for(store: Store, rows: list[int], column: int) -> str:
    """Build a query that matches exactly these failed targets, or return "" if none does."""
    columns, state = store.grid.columns, "failed"
    name = columns[column].name if 0 <= column < len(columns) else ""
    if name and store.grid.state(rows[0], column) is State.UNREACHABLE:
        name, state = "", "offline"
    task = [term for term in name.split() if term not in STATES and term[0] != "!"]
    candidates = [state, *task], [state, *task, "!offline"], ["moved", *task]
    return next(
        (text for text in map(" ".join, candidates) if matching_rows(store, text) == sorted(rows)),
        "",
    )


def _as_state(term: Term) -> Term:
    """Lowercase a term if it names a state."""
    lowered = term.text.lower()
    return term._replace(text=lowered) if lowered in STATES else term


def _columns(columns: Iterable[Column], term: Term) -> set[int]:
    """Return the columns whose task name contains a term."""
    positive = term._replace(negated=False)
    return {number for number, column in enumerate(columns) if positive.allows(column.name)}


def _matches(
    store: Store, number: int, terms: list[Term], term_columns: dict[Term, set[int]]
) -> bool:
    row, cells = store.grid.rows[number], store.grid.cells[number]
    columns = {column for column, state in enumerate(cells) if state != State.ABSENT}
    for term in terms:
        if term.text in STATES:
            continue
        matches_target = _matches_target(row, term._replace(negated=False))
        if term.negated:
            if matches_target:
                return False
            columns -= term_columns[term]
        elif not matches_target:
            columns &= term_columns[term]
            if not columns:
                return False
    states = {cells[column] for column in columns}
    if columns & store.grid.partly_changed(number):
        states.add(State.CHANGED)

    def holds(term: Term) -> bool:
        if term.text == "silent":
            silent = silent_task(store, number)
            return silent is not None and silent.column in columns
        return _matches_status(row, term) or not states.isdisjoint(STATES[term.text])

    return all(holds(term) != term.negated for term in terms if term.text in STATES)


def _matches_status(row: Row, term: Term) -> bool:
    """Return whether a state term matches the target's own status."""
    offline = ("unreachable",)
    statuses = {"failed": (*offline, "refused"), "offline": offline, "unreachable": offline}
    is_unsound = term.text == "failed" and bool(row.health_problem)
    return is_unsound or row.status in statuses.get(term.text, ())


def _matches_target(row: Row, term: Term) -> bool:
    """Return whether a term matches a target's name, address, group or operating system."""
    kind, colon, value = term.text.partition(":")
    if colon and kind == "group":
        return any(group.lower() == value.lower() for group in row.groups)
    if colon and kind == "os":
        return value.lower() in _system(row)
    return term.allows(row.name) or term.allows(row.address)


def _system(row: Row) -> str:
    """Return searchable text for a target's OS, guessed from the transport until it connects."""
    if row.info is None:
        return "windows" if row.transport == "winrm" else ""
    info = row.info
    return plain(f"{info.family} {info.name} {info.version} {info.runtime_kind}").lower()
