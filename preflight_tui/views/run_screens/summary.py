"""Summarize a run: its result and its problems, grouped across targets.

The Summary screen shows :func:`result_lines`, :func:`find_problems` and :func:`change_lines`. When
the console closes, ``console/app.py`` prints :func:`exit_summary` to the terminal. The problems are
the same as in the text report (``results/problems.py``). This file also finds each problem's cell
in the grid, so that the operator can jump to it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from preflight.errors import Reason
from preflight.grouping.causes import common_text, group_by_cause
from preflight.text import format_bytes
from preflight_tui.views.changes.change_text import ChangeText
from preflight_tui.views.results.answer_text import blocks_of
from preflight_tui.views.results.problems import NOTICES, Cause, Problem
from preflight_tui.views.results.report_groups import later_part
from preflight_tui.views.run_screens import diagnostics
from preflight_tui.views.run_screens.detail import glyph, state_reason
from preflight_tui.views.run_screens.header import elapsed_s, run_state, task_counts
from preflight_tui.views.run_screens.silent_tasks import silent_machines
from preflight_tui.views.run_screens.unfinished import has_unfinished
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.cells import aligned, cell_width, padded
from preflight_tui.views.text.clock import format_duration, format_stopwatch
from preflight_tui.views.text.layout import Layout
from preflight_tui.views.text.parts import Part, Parts, label, text_of
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import pluralize

_MAX_NAMES = 8  # targets named on one line
_UNLIMITED = 10_000  # cells
_MAX_PADDING = 24  # maximum padding when names are not abbreviated
_MAX_FAILURES = 10  # in the exit summary


class ProblemRow(NamedTuple):
    """The line for one cause of a problem. ``column`` is the first row's cell, or -1."""

    rows: list[int]
    column: int
    symbol: Part
    subject: str
    reason: str
    machines: str = ""

    @property
    def parts(self) -> Parts:
        names, subject = (f" {self.machines}  ", "bold"), (f"{self.subject}  ", "")
        return [self.symbol, names, subject, (self.reason, "error")]


def result_lines(store: Store, *, live: bool, record: str, replay: bool = False) -> list[Parts]:
    """Return the run's result so far. ``replay`` means that a past run is being played."""
    grid = store.grid
    if grid.run is None:
        return [[("no events received yet", "muted")]]
    in_progress = [("REPLAYING" if replay else "RUNNING", "applying")]
    state = run_state(store, live=live or replay) or in_progress
    lines = [label("run", [*state, (f"  {plain(grid.run.run_id)}", "muted")], 8)]
    is_over = grid.finished is not None or not (live or replay)
    at_once = f"  {grid.run.concurrency} at a time" if grid.run.concurrency else ""
    lines.append(label("machines", [*_outcomes(store, is_over=is_over), (at_once, "muted")], 8))
    if silent := silent_machines(store):
        lines.append(label("silent", silent, 8))
    lines += [label("halted", [(text, "error")], 8) for text in _halt_lines(store)[:1]]
    lines += [label("halt", [(text, "warning")], 8) for text in store.problems.halts.lines()]
    tasks = task_counts(store) or [("none yet", "muted")]
    lines.append(label("tasks", [*tasks, (f"  of {store.outline.counts().total()}", "muted")], 8))
    if uploads := store.uploads.describe(is_check=store.is_check):
        lines.append(label("files", [(uploads.removesuffix("."), "")], 8))
    if store.warnings:
        lines.append(label("warnings", [(str(len(store.warnings)), "warning")], 8))
    lines.append(label("time", [(format_stopwatch(elapsed_s(store)), "bold"), *_slowest(store)], 8))
    if grid.finished is not None:
        lines.append(label("exit", [(str(grid.finished.exit_code), "bold")], 8))
    if grid.run.retry_of:
        lines.append(label("origin", [(f"a retry of {plain(grid.run.retry_of)}", "")], 8))
    if record:
        verb = "attach" if live and grid.finished is None else "replay"
        lines.append(label("reopen", [(f"preflight-tui {verb} {plain(grid.run.run_id)}", "")], 8))
        size = f"  {format_bytes(store.position)}, {store.events} events"
        lines.append(label("record", [(record, ""), (size, "muted")], 8))
    return lines


def _halt_lines(store: Store) -> list[str]:
    """Describe a halt without its cause, which the list of problems has."""
    lines = store.waves.halt_lines()
    return [*map(store.problems.without_causes, lines[:1]), *lines[1:]]


def change_lines(store: Store, width: int) -> list[Parts]:
    """Return the run's changes in the words of its report."""
    layout = Layout(store.changes.fleet, width, in_full=False)
    return [] if store.script else ChangeText(store.changes, layout, for_review=False).lines()


def find_problems(store: Store, width: int = 0) -> list[ProblemRow]:
    """Return a line for each cause of the failures that the report lists, the largest first.

    With a ``width``, target and task names get at most 30% each, leaving space for the reason.
    Without one, names are not abbreviated.
    """
    lines = {  # two problems may be about the same cell
        (line.rows[0], line.column, line.reason): line
        for problem in store.problems.all()
        if problem.kind not in NOTICES
        for cause in problem.causes
        for line in _problem_rows(store, problem, cause)
    }
    in_grid_order = [lines[place] for place in sorted(lines)]
    found = sorted(in_grid_order, key=lambda line: -len(line.rows))
    available = width * 3 // 10 or _UNLIMITED
    names = _align([_target_list(store, each.rows, available) for each in found], available)
    subjects = _align([each.subject for each in found], available)
    return [
        each._replace(machines=machines, subject=subject)
        for each, machines, subject in zip(found, names, subjects, strict=True)
    ]


def _problem_rows(store: Store, problem: Problem, cause: Cause) -> Iterator[ProblemRow]:
    """Yield a line for each column of the grid in which a cause shows."""
    grid, by_column = store.grid, dict[int, list[int]]()
    for row in sorted(map(grid.row_of, cause.texts)):
        by_column.setdefault(_cell_of(store, row, problem), []).append(row)
    for column, rows in by_column.items():
        row = rows[0]
        state = grid.state(row, column) if column >= 0 else State.FAILED
        if column < 0 or state is State.UNREACHABLE:
            subject = plain(problem.subject)
            reasons = [one_line(cause.texts[grid.rows[each].target]) for each in rows]
        else:
            subject = common_text(store.outline.title(each, column) for each in rows)
            reasons = [
                state_reason(store, each, column) + later_part(cause.texts[grid.rows[each].target])
                for each in rows
            ]
        yield ProblemRow(rows, column, glyph(state), subject, common_text(reasons))


def _cell_of(store: Store, row: int, problem: Problem) -> int:
    """Return the column that shows a problem, or -1. Only a cell's own failure names its task."""
    grid = store.grid
    for column in grid.needing_attention(row):
        is_own = grid.state(row, column) in (State.FAILED, State.NOT_AS_APPROVED)
        task, _ = store.changes.user_task(grid.columns[column].key)
        if problem.task == (task if is_own else ""):
            return column
    return -1


def cancelled_line(store: Store) -> Parts:
    """Return a line naming the targets with cancelled tasks, or an empty one."""
    grid = store.grid
    rows = [row for row, cells in enumerate(grid.cells) if State.CANCELLED in cells]
    if not rows:
        return []
    return [
        ("⊘", "cancelled"),
        (f" cancelled before finishing: {_target_list(store, rows, _UNLIMITED)}", ""),
    ]


def _align(names: list[str], available: int) -> list[str]:
    if available < _UNLIMITED:
        return aligned(names, available)
    longest = max(map(cell_width, names), default=0)
    return [padded(name, min(longest, _MAX_PADDING)) for name in names]


def _target_list(store: Store, rows: list[int], available: int) -> str:
    names = ", ".join(store.grid.rows[row].name for row in rows[:_MAX_NAMES])
    if len(rows) == 1 or (len(rows) <= _MAX_NAMES and cell_width(names) <= available):
        return names
    return f"{len(rows)} machines"


def _outcomes(store: Store, *, is_over: bool) -> Parts:
    parts: Parts = []
    for outcome, rows in store.rows_by_outcome(is_over=is_over).items():
        parts += [(f"{len(rows)} {outcome.word}", outcome.style), (", ", "")]
    return parts[:-1] or [("none", "muted")]


def _slowest(store: Store) -> Parts:
    cells = store.grid.details
    if not cells:
        return []
    (row, column), cell = max(cells.items(), key=lambda item: item[1].elapsed_ms)
    if not cell.elapsed_ms:
        return []
    name, task = store.grid.rows[row].name, store.outline.name(row, column)
    return [(f"   slowest: {task} on {name}, {format_duration(cell.elapsed_ms / 1000)}", "muted")]


class _Outcome(NamedTuple):
    label: str
    has_cause: bool = False


def _other_results(store: Store) -> list[str]:
    """List each change, ignored failure and unapproved change once, with its targets."""
    grid, outline = store.grid, store.outline
    found: dict[tuple[int, _Outcome], dict[int, int]] = {}  # by task: each row's column
    changed = _Outcome("∆ would change" if store.is_check else "~ changed")
    ignored, not_approved = _Outcome("x ignored", has_cause=True), _Outcome("- not approved")
    for (row, column), cell in grid.details.items():
        outcomes: list[_Outcome] = []
        if cell.status == "changed":
            outcomes.append(changed)
        if grid.state(row, column) is State.IGNORED and not store.is_check:
            outcomes.append(ignored)
        if cell.reason == Reason.NOT_APPROVED:
            outcomes.append(not_approved)
        for outcome in outcomes:
            found.setdefault((outline.number(column), outcome), {}).setdefault(row, column)
    lines: list[str] = []
    for (_, outcome), columns in sorted(found.items()):
        row, column = min(columns.items())
        action = outline.builtin_at(column)
        name = grid.action_on(row, action.action) if action else grid.name_on(row, column)
        groups = _by_cause(store, columns) if outcome.has_cause else [(sorted(columns), "")]
        for rows, cause in groups:
            targets = _target_list(store, rows, _MAX_PADDING)
            lines.append(f"  {outcome.label} on {targets}: {name}{cause and f': {cause}'}")
    if len(lines) > _MAX_FAILURES:
        lines[_MAX_FAILURES:] = [f"  and {len(lines) - _MAX_FAILURES} more"]
    return lines


def _answers(store: Store) -> list[str]:
    """List each answer of the machines on which a command succeeded."""
    answers = store.answers.all() if store.answers is not None else []
    lines = [
        f"  {block.machines}: {text_of(block.lines[0])}{block.caveat and f' ({block.caveat})'}"
        for block in blocks_of(answers, max_lines=1)
        if not block.answer.ending
    ]
    if len(lines) > _MAX_FAILURES:
        lines[_MAX_FAILURES:] = [f"  and {pluralize(len(lines) - _MAX_FAILURES, 'other answer')}"]
    return lines


def _by_cause(store: Store, columns: dict[int, int]) -> list[tuple[list[int], str]]:
    """Given a column for each row, return the rows of each cause with their common reason."""
    rows = sorted(columns)
    errors = [(store.grid.rows[row].target, state_reason(store, row, columns[row])) for row in rows]
    return [
        ([rows[index] for index in group], common_text(errors[index][1] for index in group))
        for group in group_by_cause(errors, store.changes.own_names)
    ]


def exit_summary(
    store: Store,
    record: str,
    run_id: str,
    *,
    disconnected: bool = False,
    replay: bool = False,
    cancelled: bool = False,
    has_next_run: bool = False,
    next_command: str = "",
    partly_retried: str = "",
) -> list[str]:
    """Return the lines printed on exit: the result, the failures and the record's location.

    ``disconnected`` means that no more events can arrive, and ``replay`` that the run was a past
    one. ``cancelled`` means that a cancel was sent, even if not yet acknowledged.
    ``next_command`` continues a rollout, for which no retry is offered.
    ``partly_retried`` is the ID of an earlier run, of which this one retried only some tasks.
    """
    run = store.grid.run
    if run is None or (store.grid.finished is None and not record):  # demo scene
        return []
    # A run that has not finished gets one line, which says how to get back to it.
    if store.grid.finished is None and disconnected:
        return [f"{plain(run.playbook)}: the record ends at {store.last_ts}: {record}"]
    if store.grid.finished is None and replay:
        return [f"{plain(run.playbook)}: replay closed early: preflight-tui replay {run_id}"]
    if store.grid.finished is None:
        cancelled = cancelled or "" in store.cancels.requests
        state = "is being cancelled" if cancelled else "continues"
        return [f"{plain(run.playbook)}: the run {state}: preflight-tui attach {run_id}"]
    state = text_of(run_state(store, live=False)).lower()
    duration = format_stopwatch(elapsed_s(store))
    outcomes = text_of(_outcomes(store, is_over=True))
    lines = [f"{plain(run.playbook)}: {state} in {duration}: {outcomes}"]
    lines += [f"  {text}" for text in (*_halt_lines(store), *store.problems.halts.lines())]
    failures = find_problems(store)
    lines += [f"  {text_of(problem.parts)}".rstrip() for problem in failures[:_MAX_FAILURES]]
    if len(failures) > _MAX_FAILURES:
        lines.append(f"  and {len(failures) - _MAX_FAILURES} more")
    lines += _answers(store) if store.script else _other_results(store)
    lines += [f"  {text_of(parts)}" for parts in diagnostics.lines(store)]
    if cancelled_targets := cancelled_line(store):
        lines.append(f"  {text_of(cancelled_targets)}")
    if uploads := store.uploads.describe(is_check=store.is_check):
        lines.append(f"  {uploads}")
    if record:
        lines += [f"record  {record}", f"reopen  preflight-tui replay {run_id}"]
        if next_command and not has_next_run:
            lines.append(f"next    {next_command}")
        elif has_unfinished(store) and not has_next_run and store.waves.plan is None:
            lines.append(f"retry   preflight-tui retry {run_id}")
    if partly_retried and not has_unfinished(store):
        lines.append(f"note    run {partly_retried} may have unfinished tasks")
    return lines
