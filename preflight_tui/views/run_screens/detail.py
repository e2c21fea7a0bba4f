"""Text that describes one target or task: status, details, failure reason and diff.

The run screen is a grid with a row for each target and a column for each task. Most functions here
take the row's index, as ``row`` or ``number``, and a ``column``, which is -1 for the target itself.
``available`` is a width in terminal cells.

A built-in action is normally *folded*: its steps are shown as one task, under the action's name.
``store.script`` is set if the run is a one-off command, where every target has the same single
task.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Literal, get_args

from preflight.errors import Reason
from preflight.events import ItemFinished
from preflight.plugins.crash_cause import without_stack
from preflight_tui.views.changes.diff import count_changes, diff_lines, not_named_in
from preflight_tui.views.logs.log import shown_error
from preflight_tui.views.plugins.processes import STATE_LABELS, SYMBOLS, Instance, cause
from preflight_tui.views.results.outcomes import NOT_APPROVED, UNCHANGED
from preflight_tui.views.run_screens.silent_tasks import silent_task
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.cancels import CancelRow, outcome_text
from preflight_tui.views.tasks.grid import Cell, Row
from preflight_tui.views.tasks.outline import Branch
from preflight_tui.views.tasks.states import APPEARANCES, FAILURES, OPEN, RUNNING, State
from preflight_tui.views.tasks.task_keys import enclosing_actions
from preflight_tui.views.text.cells import abbreviate, cell_width, fit_width
from preflight_tui.views.text.clock import format_duration, notable_duration
from preflight_tui.views.text.parts import Part, Parts, label
from preflight_tui.views.text.reasons import explain
from preflight_tui.views.text.sanitize import one_line, plain, plain_lines, plain_output
from preflight_tui.views.text.wording import first_few

_CANCEL_STATES = {
    "cancelled": State.CANCELLED,
    "stopped": State.CANCELLED,
    "unsure": State.LOST,
    "finished": State.OK,
}
Order = Literal["inventory", "worst first", "slowest first"]
ORDERS: tuple[Order, ...] = get_args(Order)

_MIN_NAME_WIDTH = 16  # minimum width of a target name in a title
_MIN_REASON_WIDTH = 24  # a long task name is shortened to leave this much for the reason
_MIN_TASK_WIDTH = 24
_FAILURE_WIDTH = 32  # a failure's cause gets this much before the task's name gets any
_MIN_FAILED_TASK_WIDTH = 8
_COMMAND_WIDTH = 40  # of a plugin's command in a title
_BAR_WIDTH = 6  # width of the grace period countdown

ACTIVE_STATUSES = frozenset({"waiting", "contacting", "running"})
"""The statuses of a target that has not finished."""
_MAX_NAMES = 3
MAX_DIFF_LINES = 1000
"""No further loop items are shown once their diffs reach this many lines."""

_NEVER_RAN = frozenset({State.SKIPPED, State.NOT_AS_APPROVED, State.UNREACHABLE, State.FAILED})


def glyph(state: State) -> Part:
    """Return the styled symbol of a state."""
    return APPEARANCES[state].symbol, APPEARANCES[state].style


def target_order(store: Store, order: Order) -> list[int]:
    """Return the row numbers in the requested sort order."""
    rows = list(range(len(store.grid.rows)))
    match order:
        case "inventory":
            pass
        case "worst first":
            worst = {row: max(store.grid.cells[row], default=0) for row in rows}
            rows.sort(key=lambda row: row not in store.grid.problems)
            rows.sort(key=lambda row: -worst[row] if worst[row] in FAILURES else 0)
        case "slowest first":
            rows.sort(key=lambda row: -target_elapsed_s(store, row))
    return rows


def target_elapsed_s(store: Store, number: int) -> float:
    """Return the seconds that a target has run for."""
    row = store.grid.rows[number]
    if row.elapsed_ms:
        return row.elapsed_ms / 1000
    return max(0.0, store.clock.now() - row.started_at) if row.started_at else 0.0


def task_elapsed_s(store: Store, number: int) -> float | None:
    """Return the seconds that the task in a row's status has run for, or None if none runs."""
    grid = store.grid
    if not (running := grid.running(number)):
        return None
    silent = silent_task(store, number)
    column = silent.column if silent else running[-1]
    action = store.outline.folded_builtin_at(column)
    cells = (grid.details.get((number, step)) for step in (action.columns if action else [column]))
    starts = [cell.started_at for cell in cells if cell and cell.started_at]
    return store.clock.now() - min(starts) if starts else None


def status_text(store: Store, number: int, available: int = 10_000) -> Part:
    """Return the status shown at the end of a target's matrix row.

    It names the running or failed task. If space is short, the name shares it with what follows.
    """
    grid = store.grid
    row = grid.rows[number]
    running = grid.running(number)
    if running:
        more = f" +{len(running) - 1}" if len(running) > 1 else ""
        if silent := silent_task(store, number):
            start = f"{silent.silence.describe()} · "
            text, _ = _running_status(store, number, silent.column, available - len(start + more))
            return f"{start}{text}{more}", "warning"
        text, style = _running_status(store, number, running[-1], available - len(more))
        return f"{text}{more}", style
    if row.status == "contacting" and row.lock:
        return row.lock, "warning"
    if row.status == "contacting" and row.was_offline:
        return "offline, waiting", "warning"
    if row.status == "waiting" or grid.is_queued(number):
        return "waiting", "muted"
    if row.status == "contacting":
        return "connecting", "checking"
    if row.status == "unreachable":
        return f"! {row.reason or row.status}", "unreachable"
    if row.status == "refused":
        text = plain(row.violations[0].message) if row.violations else row.reason
        return f"✗ refused: {text}", "error"
    return _idle_status(store, number, available)


def most_relevant_column(store: Store, number: int) -> int:
    """Return the column of a target's running, failed or latest task, or -1 if none started."""
    grid = store.grid
    if running := grid.running(number):
        return running[-1]
    for states in (FAILURES, {State.CANCELLED}, {State.NOT_AS_APPROVED}):
        for column, state in enumerate(grid.cells[number]):
            if state in states:
                return column
    return grid.rows[number].latest


def _short_name(store: Store, number: int, column: int) -> str:
    action = store.outline.folded_builtin_at(column)
    grid = store.grid
    return grid.action_on(number, action.action) if action else grid.name_on(number, column)


def _running_status(store: Store, number: int, column: int, available: int) -> Part:
    """Return the status of a running task: its name, its progress and its latest output."""
    grid = store.grid
    row = store.cancels.rows.get((grid.rows[number].target, grid.columns[column].key))
    if grid.state(number, column) is State.CANCELLING and row is not None:
        return cancel_state(row, store.clock.now())
    cell = grid.detail(number, column)
    name, style = _short_name(store, number, column), APPEARANCES[grid.state(number, column)].style
    if wait := store.silences.wait_of(grid.rows[number].target, grid.columns[column].key):
        return f"{_shortened(name, available)}: {wait}", "muted"
    done = f" {cell.done}/{cell.total}" if cell.total else ""
    activity = cell.transfer or plain_output(cell.last_line).strip() or cell.command
    if store.outline.folded_builtin_at(column):
        news = activity if cell.phase == "apply" else cell.transfer  # a check prints raw readings
        activity, done = ": ".join(filter(None, (grid.name_on(number, column) + done, news))), ""
    if not activity:
        return f"{name}{done}", style
    if store.script is not None:  # every target has the same task
        return activity, style
    return f"{_shortened(name, available - len(done))}{done}: {activity}", style


def _shortened(name: str, available: int) -> str:
    """Shorten a task's name to leave room for the text that follows it."""
    room = available - len(": ") - _MIN_REASON_WIDTH
    return fit_width(name, max(_MIN_TASK_WIDTH, room)).rstrip()


def _idle_status(store: Store, number: int, available: int) -> Part:
    """Return the status of a connected or finished target on which no task is running."""
    grid = store.grid
    row = grid.rows[number]
    if row.latest >= 0 and (problem := _task_problem(store, number, available)) is not None:
        return problem
    if row.health_problem:
        return f"✗ {row.health_problem}", "error"
    if row.status == "running" and row.is_checking_health:
        return "checking health", "checking"
    if row.status == "running":
        return ("waiting for other machines" if barrier_column(store, number) >= 0 else ""), "muted"
    if row.status != "ok":
        outcome = store.outcome_of(number, is_over=True)
        return outcome.word, outcome.style
    text, style = _success_status(store, number)
    if ignored := store.problems.count_ignored(row.target):
        return f"{text}, {ignored} ignored", "ignored"
    return text, style


def _success_status(store: Store, number: int) -> Part:
    """Return the status of a target that has finished without a failure."""
    grid = store.grid
    row = grid.rows[number]
    if store.script is not None:
        return (row.answer, "") if row.answer else ("no output", "muted")
    is_healthy = row.health is not None and row.health.verdict == "healthy"
    if grid.run is not None and grid.run.health_only:
        return ("healthy", "ok") if is_healthy else ("no verdict", "muted")
    health = ", healthy" if is_healthy else ""
    if count := store.outline.count_changes(number):
        return f"{count} would change" if store.is_check else f"{count} changed{health}", "would"
    if (outcome := store.outcome_of(number, is_over=True)) in (NOT_APPROVED, UNCHANGED):
        return f"{outcome.word}{health}", outcome.style
    return f"up to date{health}", "ok"


def _task_problem(store: Store, number: int, available: int) -> Part | None:
    """Return the status of a target that has a cancelled, refused or failed task."""
    grid = store.grid
    column = most_relevant_column(store, number)
    state = grid.state(number, column)
    symbol, style = glyph(state)
    cancellation = store.cancels.rows.get((grid.rows[number].target, grid.columns[column].key))
    if state in (State.CANCELLED, State.KILLED, State.LOST) and cancellation is not None:
        return f"{symbol} {outcome_text(cancellation)}", style
    position, name = f"{store.outline.number(column):02}", _short_name(store, number, column)
    if state is State.NOT_AS_APPROVED:
        return f"{symbol} not as reviewed: {position} {name}", "warning"
    if state not in (State.FAILED, State.LOST):
        return None
    reason = state_reason(store, number, column)
    if store.script is not None:  # every target has the same task
        cell = grid.detail(number, column)
        code = cell.reason
        if code == Reason.UNKNOWN_OUTCOME:
            reason = explain(code)
        elif code == Reason.MODULE_ERROR:  # only then does its output tell why it failed
            cause_line = one_line(cell.error_parts.cause) if cell.error_parts else ""
            reason = cause_line or grid.rows[number].answer or reason
        return f"{symbol} {reason}", "error"
    plugin = _plugin_of(store, number, column)
    if plugin is not None and plugin.reason == grid.detail(number, column).reason:
        reason = plugin.headline or reason
    start = f"{symbol} {position} "
    if not reason:
        return start + name, "error"
    room = available - len(f"{start}: ") - min(cell_width(reason), _FAILURE_WIDTH)
    if room < min(cell_width(name), _MIN_FAILED_TASK_WIDTH):
        return start + reason, "error"  # the number still says which task it is
    return f"{start}{fit_width(name, min(room, cell_width(name))).rstrip()}: {reason}", "error"


def _plugin_of(store: Store, number: int, column: int) -> Instance | None:
    key = store.grid.columns[column].module, store.grid.rows[number].target
    return store.plugins.instances.get(key)


def cancel_state(row: CancelRow, now: float) -> Part:
    """Return the status of a cancellation, with a countdown during the grace period."""
    if row.state == "asked":
        return "◍ requested", "stopping"
    if row.state == "sent":
        remaining = row.grace_remaining_s(now)
        filled = round(_BAR_WIDTH * remaining * 1000 / row.grace_ms) if row.grace_ms else 0
        return f"◍ {remaining:.1f} s left {'█' * filled}{'░' * (_BAR_WIDTH - filled)}", "stopping"
    state = _CANCEL_STATES.get(row.state, State.KILLED)
    return f"{APPEARANCES[state].symbol} {outcome_text(row)}", APPEARANCES[state].style


def cell_title(store: Store, number: int, column: int, available: int = 10_000) -> str:
    """Return a pane title for a task, abbreviating the target name if necessary."""
    if not 0 <= number < len(store.grid.rows):
        return "output"
    name = store.grid.rows[number].name
    if not 0 <= column < len(store.grid.columns):
        return name
    task = f" · {store.outline.number(column):02} {_short_name(store, number, column)}"
    return abbreviate([name], max(_MIN_NAME_WIDTH, available - cell_width(task)))[0] + task


def cell_lines(store: Store, number: int, column: int) -> list[Parts]:
    """Return the details of a task, or of the target if ``column`` is -1.

    If the task has an error, they begin with the whole error.
    """
    grid = store.grid
    if not 0 <= number < len(grid.rows):
        return [[("no machine yet", "muted")]]
    row = grid.rows[number]
    if not 0 <= column < len(grid.columns):
        return _target_lines(store, number)
    cell = grid.details.get((number, column), Cell())
    state = grid.state(number, column)
    task = grid.columns[column]
    lines = [label("state", _state_parts(store, state, cell))]
    if cell.command and state in RUNNING:
        lines.append(label("command", [(cell.command, "")]))
    lines.append(
        label("module", [(task.module or "unknown", ""), *_plugin_parts(store, row, task.module)])
    )
    if actions := enclosing_actions(task.key, grid.actions):
        names = ": ".join(grid.action_on(number, key) for key in actions)
        uses = plain(grid.actions[actions[-1]].uses)
        lines.append(label("action", [(names, ""), (f"  {uses}", "muted")]))
    if action := store.outline.folded_builtin_at(column):
        # A folded action is shown as one task, so its state replaces that of the step.
        lines[0] = action_state_line(store, number, action)
        lines.append(label("step", [(grid.name_on(number, column), "")]))
    lines.append(label("machine", _target_parts(row)))
    if row.health_problem and row.status != "unreachable":
        lines.append(label("health", [(row.health_problem, "error")]))
    if column == barrier_column(store, number) and (waiting_for := barrier_message(store, number)):
        lines.append(label("reason", [(waiting_for, "")]))
    if state is State.LOST and not cell.status:
        lines.append(label("reason", [(state_reason(store, number, column), "error")]))
    if not cell.error and state not in (State.FAILED, State.NOT_AS_APPROVED):
        lines += [label("reason", [(line, "")]) for line in plain_lines(cell.message)[:2]]
    is_changed = cell.status == "changed"  # otherwise the changes were only planned
    changes = not_named_in(cell.message, cell.changes if is_changed else [])
    for change in changes[:3]:
        lines.append(label("change", [(plain(change.path), "changed")]))
    if len(changes) > 3:
        lines.append(label("", [(f"and {count_changes(changes[3:])} more", "muted")]))
    error = row.reason if state is State.UNREACHABLE and not cell.error else shown_error(cell)
    return [*_error_lines(error), *lines, *cancel_lines(store, row.target, task.key)]


def _error_lines(error: str) -> list[Parts]:
    lines = enumerate(plain_lines(error))
    return [label("" if at else "error", [(line, "error")]) for at, line in lines]


def cancel_lines(store: Store, target: str, task: str) -> list[Parts]:
    """List the steps of a task's cancellation, timed from the request."""
    row = store.cancels.rows.get((target, task))
    if row is None:
        return []
    lines = [label("cancel", [cancel_state(row, store.clock.now())])]
    for step in row.steps:
        after = f"+{format_duration(max(0.0, step.at - row.requested_at))}"
        lines.append(label("", [(after.rjust(8) + "  ", "muted"), (step.text, "")]))
    return lines


def _target_lines(store: Store, number: int) -> list[Parts]:
    """Return the details of a target: its state, its system and its health checks."""
    row = store.grid.rows[number]
    state, style = status_text(store, number)
    lines = [label("state", [(barrier_message(store, number) or state, style)])]
    lines.append(label("machine", _target_parts(row)))
    if row.info is not None:
        info = row.info
        fields = (info.hostname, info.init, info.package_manager)
        lines.append(
            label("hostname", [("  ".join(plain(field) for field in fields if field), "")])
        )
    lines += [
        label("refused", [(plain(violation.message), "error")]) for violation in row.violations[:6]
    ]
    checks = row.health.checks if row.health else []
    for check in checks:
        verdict = f"{check.verdict} (ignored)" if check.ignored else check.verdict
        style = "ok" if check.verdict == "healthy" else "error"
        message = f": {check.message}" if check.verdict == "healthy" else ""
        lines.append(
            label("health", [(verdict, style), (f" {one_line(check.name + message)}", "")])
        )
        lines += [label("journal", [(plain(line), "muted")]) for line in check.journal]
    if row.message and row.message != row.reason:
        lines.append(label("message", [(row.message, "")]))
    return lines


def _state_parts(store: Store, state: State, cell: Cell) -> Parts:
    appearance = APPEARANCES[state]
    parts: Parts = [(f"{appearance.symbol} {appearance.label}", appearance.style)]
    if state in RUNNING:
        parts.append(
            (f"  {format_duration(max(0.0, store.clock.now() - cell.started_at))}", "muted")
        )
    elif cell.elapsed_ms:
        parts.append((f"  after {format_duration(cell.elapsed_ms / 1000)}", "muted"))
    if cell.total:
        parts.append((f"  {cell.done}/{cell.total}", "muted"))
    if cell.transfer and state in RUNNING:
        parts.append((f"  {cell.transfer}", "muted"))
    if cell.reason not in ("", cell.status, Reason.MODULE_ERROR):
        parts.append((f"  {explain(cell.reason)}", "muted"))
    return parts


def _plugin_parts(store: Store, row: Row, module: str) -> Parts:
    instance = store.plugins.instances.get((module, row.target))
    if instance is None:
        return []
    style = SYMBOLS[instance.state][1]
    version = f" {instance.version}" if instance.version else ""
    return [(version, ""), ("  plugin ", "muted"), (STATE_LABELS[instance.state], style)]


def _target_parts(row: Row) -> Parts:
    parts: Parts = [
        (" ".join(field for field in (row.transport, row.address) if field) or row.name, "")
    ]
    if row.info is not None:
        fields = (row.info.name, row.info.version, row.info.arch, row.info.runtime_kind)
        parts.append(("  " + " ".join(plain(field) for field in fields if field), "muted"))
    return parts


def state_reason(store: Store, number: int, column: int) -> str:
    """Return the sanitized one-line reason for a cell's state, or "" if there is none."""
    row, state = store.grid.rows[number], store.grid.state(number, column)
    if state is State.KILLED:
        return "killed during cleanup: state unknown"
    if state is State.UNREACHABLE or row.status == "unreachable":
        return row.reason
    cell = store.grid.details.get((number, column))
    if state is State.LOST and not (cell and cell.status):
        return "engine exited mid-task: it may still be running"
    if cell and (message := one_line(cell.error or cell.message or explain(cell.reason))):
        if (plugin := _plugin_of(store, number, column)) is None:
            return message
        return cause(one_line(without_stack(cell.error, cell.error_parts)) or message, plugin.path)
    return row.message if state is State.SKIPPED else ""


def barrier_column(store: Store, number: int) -> int:
    """Return the column of the barrier at which a target waits, or -1."""
    grid = store.grid
    cells = grid.cells[number]
    if grid.rows[number].status != "running" or State.PENDING not in cells or grid.running(number):
        return -1
    column = cells.index(State.PENDING)
    return column if grid.columns[column].barrier else -1


def barrier_message(store: Store, number: int) -> str:
    """Name the targets that this one waits for at a barrier, or return "" if there are none."""
    column = barrier_column(store, number)
    if column < 0:
        return ""
    names = [
        row.name
        for other, row in enumerate(store.grid.rows)
        if _is_behind_barrier(store, other, column)
    ]
    return f"waiting for {first_few(names, _MAX_NAMES)}" if names else ""


def _is_behind_barrier(store: Store, number: int, column: int) -> bool:
    status, before = store.grid.rows[number].status, store.grid.cells[number][:column]
    arrived = status == "running" and not any(state in before for state in OPEN)
    return status in ACTIVE_STATUSES and not arrived


def action_state_line(store: Store, row: int, action: Branch) -> Parts:
    """Return the first line of a built-in action's details."""
    symbol, style = glyph(store.outline.state(row, action.columns))
    return label("state", [(f"{symbol} {_action_label(store, row, action)}", style)])


def _action_label(store: Store, row: int, action: Branch) -> str:
    """Return an action's state, and the time from the start of its first step."""
    state = store.outline.state(row, action.columns)
    cells = (store.grid.details.get((row, step)) for step in action.columns)
    started, text = [cell for cell in cells if cell and cell.started_at], APPEARANCES[state].label
    if not started:
        return text
    start = min(cell.started_at for cell in started)
    if state in OPEN:  # its steps alternate between checking, applying and waiting
        text = text if state is State.CANCELLING else "running"
        return f"{text} {notable_duration(store.clock.now() - start)}".rstrip()
    duration = notable_duration(max(cell.ended_at or store.clock.now() for cell in started) - start)
    return f"{text} after {duration}" if duration else text


def state_label(store: Store, row: int, column: int) -> str:
    """Return a task's state and duration or its running command, or "" if it never started."""
    if action := store.outline.folded_builtin_at(column):
        return _action_label(store, row, action)
    grid = store.grid
    cell = grid.details.get((row, column))
    if not grid.has_cell(row, column) or cell is None:
        return ""
    text = APPEARANCES[grid.state(row, column)].label
    if grid.state(row, column) in RUNNING:
        if cell.command:
            return fit_width(cell.command, _COMMAND_WIDTH).rstrip()
        return f"{text} {notable_duration(store.clock.now() - cell.phase_at)}".rstrip()
    if duration := notable_duration(cell.elapsed_ms / 1000):
        return f"{text} after {duration}"
    return text if cell.elapsed_ms else ""


def no_output_message(store: Store, row: int, column: int) -> str:
    """Explain why a task or target has no output."""
    grid = store.grid
    if not 0 <= row < len(grid.rows):
        return "Waiting for the run."
    target = grid.rows[row]
    if not grid.has_cell(row, column):
        if target.status == "waiting":
            return _queued_message(store)
        return target.reason if target.status == "unreachable" else "No output."
    state = grid.state(row, column)
    if action := store.outline.folded_builtin_at(column):
        if state is State.OK:
            return "No step needed a change."
        if state is State.PENDING and target.latest in action.columns:
            return "No change so far."
    if state is State.PENDING:
        return "Not started yet."
    cell = grid.details.get((row, column))
    if state is State.CANCELLED and not (cell and cell.started_at):
        return "Cancelled before it started."
    reason = state_reason(store, row, column) if state in _NEVER_RAN else ""
    if target.status == "unreachable":
        return f"Did not run, {target.name} could not be reached: {reason}"
    return f"Did not run: {reason}" if reason else "No output."


def _queued_message(store: Store) -> str:
    """Return the message for a queued target, with the reason if the whole run is waiting."""
    warnings = [warning for warning in store.warnings if not warning.targets]
    if warnings and all(row.status == "waiting" for row in store.grid.rows):
        return f"Not started yet: {plain(warnings[-1].text)}"
    return "Not started yet."


def task_diff(
    store: Store,
    row: int,
    column: int,
    items: Iterable[ItemFinished] = (),
    *,
    whole_digests: bool = False,
) -> list[Parts]:
    """Return a task's diff, or the reason why there is none.

    ``items`` yields the changed loop items and is consumed only as far as it is displayed.
    """
    cell = store.grid.details.get((row, column))
    lines = diff_lines(cell.changes, whole_digests=whole_digests) if cell is not None else []
    if cell is not None and cell.total:
        lines += _item_diffs(items, whole_digests=whole_digests)
    apply_started = cell is not None and cell.phase == "apply"
    return lines or [[(_no_diff_message(store, row, column, apply_started=apply_started), "muted")]]


def _item_diffs(items: Iterable[ItemFinished], *, whole_digests: bool) -> list[Parts]:
    lines: list[Parts] = []
    for item in items:
        if len(lines) >= MAX_DIFF_LINES:
            message = "More items differ: the task's output lists them."
            return [*lines, [(message, "muted")]]
        lines.append([(f"item {plain(item.label) or item.index}", "title")])
        lines += diff_lines(item.changes, whole_digests=whole_digests)
    return lines


def _no_diff_message(store: Store, row: int, column: int, *, apply_started: bool) -> str:
    state = store.grid.state(row, column)
    if state in RUNNING:
        return "The diff is available once the task has finished."
    if state is State.OK:
        return "The check found no changes."
    if apply_started or state in (State.CHANGED, State.WOULD_CHANGE):
        cell, run = store.grid.details.get((row, column)), store.grid.run
        if cell is not None and cell.total and run is not None and run.mode == "apply":
            return "Diffs of loop items are recorded only in a dry run."
        return "The module did not report a diff."
    return f"Nothing was checked: {state_reason(store, row, column) or APPEARANCES[state].label}"
