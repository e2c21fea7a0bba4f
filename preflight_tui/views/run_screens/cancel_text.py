"""Text of the cancel confirmation dialogs and of the cancellation progress dialog.

A *request* is one cancel by the operator. Its *path* selects what to cancel: ``TARGET/TASK``,
``TARGET``, or "" for the whole run. Each task that a request has to stop gets a :class:`CancelRow`,
which records the *steps* of stopping it (``views/tasks/cancels.py``).

The ``*confirmation_lines`` functions word the question before a cancel. :func:`heading`,
:func:`lines` and :func:`notes` make up the progress dialog.
"""

from __future__ import annotations

from collections.abc import Iterable
from statistics import median

from preflight_tui.views.run_screens.detail import cancel_state, status_text
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.cancels import IN_PROGRESS, CancelRow, outcome_text
from preflight_tui.views.tasks.states import APPEARANCES, OPEN, RUNNING, State
from preflight_tui.views.text.cells import aligned
from preflight_tui.views.text.clock import format_duration
from preflight_tui.views.text.parts import Parts, label
from preflight_tui.views.text.sanitize import plain

_HIDDEN_STEPS = {"requested by operator"}  # obvious to the operator who made the request


def can_cancel(store: Store, row: int, column: int) -> bool:
    """Return whether a task is running or pending."""
    return store.grid.has_cell(row, column) and store.grid.state(row, column) in OPEN


def has_work(store: Store, row: int) -> bool:
    """Return whether a target has running or pending tasks."""
    if not 0 <= row < len(store.grid.rows):
        return False
    cells = store.grid.cells[row]
    return any(state in cells for state in OPEN) or (
        not cells and store.grid.rows[row].status in ("waiting", "contacting")
    )


def confirmation_lines(store: Store, path: str) -> list[Parts]:
    """Return the confirmation text for cancelling a task or a target."""
    row, column = store.grid.locate(path)
    if column < 0:
        return _target_confirmation_lines(store, row)
    grid = store.grid
    task, target = grid.columns[column], grid.rows[row]
    state = grid.state(row, column)
    appearance = APPEARANCES[state]
    subject: Parts = [
        (store.outline.title(row, column), "bold"),
        (" on ", ""),
        (target.name, "bold"),
    ]
    if state is State.CANCELLING:
        cancellation = store.cancels.rows.get((target.target, task.key))
        status = (
            cancel_state(cancellation, store.clock.now())
            if cancellation
            else (appearance.label, appearance.style)
        )
        return [[*subject, (" is being cancelled.", "")], [], label("state", [status], 7)]
    if not can_cancel(store, row, column):
        return [[*subject, (" has ended: ", ""), (appearance.label, appearance.style)]]
    lines: list[Parts] = [[("Cancel ", ""), *subject, ("?", "")], []]
    lines.append(label("state", [(appearance.label, appearance.style)], 7))
    instance = store.plugins.instances.get((task.module, target.target))
    if instance is not None:
        lines.append(label("plugin", [(f"{task.module} (pid {instance.pid})", "")], 7))
        lines += _in_flight_lines(store, target.target, task.key)
        others = [
            other
            for other in grid.running(row)
            if other != column and grid.columns[other].module == task.module
        ]
        if others and state in RUNNING:
            lines.append([(f"killing it also stops {len(others)} more", "warning")])
    else:
        lines.append(label("module", [(f"{task.module} (built in)", "")], 7))
    effect = (
        _cancel_effect(store, plugin=instance is not None)
        if state in RUNNING
        else "It will not be started."
    )
    note = "Later tasks are skipped, as after a failure."
    return [*lines, [], [(f"{effect} {note}", "muted")]]


def _target_confirmation_lines(store: Store, row: int) -> list[Parts]:
    target = store.grid.rows[row]
    if not has_work(store, row):
        return [[(target.name, "bold"), (" has ended: ", ""), status_text(store, row)]]
    running = bool(store.grid.running(row))
    effect = (
        _cancel_effect(store, plugin=_has_active_plugin(store, [row]))
        if running
        else "No task is running on it."
    )
    return [
        [("Cancel all of ", ""), (target.name, "bold"), ("?", "")],
        [],
        label("state", [status_text(store, row)], 7),
        [],
        [(f"{effect} No new task will start.", "muted")],
    ]


def _in_flight_lines(store: Store, target: str, task: str) -> list[Parts]:
    """List a task's unanswered requests, if its frames are being recorded."""
    frames = [frame.event for frame in store.wire.in_flight]
    return [
        label(
            "request" if frame.dir == "out" else "machine",
            [(plain(f"{frame.kind} (id {frame.id})"), ""), (" awaiting a response", "muted")],
            7,
        )
        for frame in frames
        if (frame.target, frame.task) == (target, task)
    ]


def _has_active_plugin(store: Store, rows: Iterable[int]) -> bool:
    """Return whether a plugin is running a task on any of these targets."""
    grid = store.grid
    return any(
        (grid.columns[column].module, grid.rows[row].target) in store.plugins.instances
        for row in rows
        for column in grid.running(row)
    )


def idle_message(store: Store, row: int) -> str:
    """Return the message for a target with nothing to cancel."""
    if not 0 <= row < len(store.grid.rows):
        return ""
    return f"No running or pending tasks on {store.grid.rows[row].name}."


def run_confirmation_lines(store: Store) -> list[Parts]:
    """Return the confirmation text for cancelling the run."""
    running = sum(store.grid.counts[state] for state in RUNNING)
    tasks = "1 task is" if running == 1 else f"{running or 'No'} tasks are"
    plugin = _has_active_plugin(store, range(len(store.grid.rows)))
    lines: list[Parts] = [[("Cancel the whole run?", "bold")], []]
    lines.append([(f"{tasks} running. No new task will start.", "")])
    if running:
        lines += [[], [(_cancel_effect(store, plugin=plugin), "muted")]]
    return lines


def heading(store: Store) -> Parts:
    """Count the cancelled tasks by outcome."""
    rows = list(store.cancels.rows.values())
    requests = store.cancels.requests.values()
    if not rows and requests and all(request.outcome for request in requests):
        return [("No task had to be stopped", "muted")]
    now = store.clock.now()
    ended = [row.elapsed_ms for row in rows if row.state in ("cancelled", "stopped", "finished")]
    parts: Parts = [(f"{len(ended)} answered", "ok" if ended else "muted")]
    if ended:
        parts.append((f" (median {format_duration(median(ended) / 1000)})", "muted"))
    waiting = [row for row in rows if row.state in IN_PROGRESS]
    parts += [(" · ", "muted"), (f"{len(waiting)} stopping", "stopping" if waiting else "muted")]
    remaining = [row.grace_remaining_s(now) for row in waiting if row.state == "sent"]
    if remaining:
        parts.append((f", {max(remaining):.1f} s left", "stopping"))
    for state, states in (("killed", {"killed"}), ("lost", {"lost", "unsure"})):
        count = sum(row.state in states for row in rows)
        if count or state == "killed":
            parts += [(" · ", "muted"), (f"{count} {state}", "error" if count else "muted")]
    return parts


def lines(store: Store, width: int = 80) -> list[Parts]:
    """Return a line for each cancelled task, followed by its cancellation steps."""
    now = store.clock.now()
    result: list[Parts] = []
    rows = sorted(store.cancels.rows.values(), key=lambda row: row.state not in IN_PROGRESS)
    targets = aligned([plain(row.target) for row in rows], width * 3 // 10)
    tasks = aligned([row.name for row in rows], width * 3 // 10)
    for row, target, task in zip(rows, targets, tasks, strict=True):
        result.append([(f"{target}  ", "bold"), (f"{task}  ", ""), cancel_state(row, now)])
        steps = [step for step in row.steps if step.text not in _HIDDEN_STEPS]
        if row.state not in IN_PROGRESS and steps and steps[-1].text == outcome_text(row):
            # The task's own line already has this outcome.
            steps.pop()
        result += [_step_line(row, step.at, step.text) for step in steps]
    # Then one line for each outcome of the finished requests.
    requests = [request for request in store.cancels.requests.values() if request.outcome]
    for outcome in dict.fromkeys(request.outcome for request in requests):
        matching = [request for request in requests if request.outcome == outcome]
        # A cancel of the whole run, which has no path, stands for the other requests.
        matching = [request for request in matching if not request.path] or matching
        subject = f"{len(matching)} machines or tasks"
        if len(matching) == 1:
            subject = _describe_path(store, matching[0].path)
        duration = format_duration(max(request.elapsed_ms for request in matching) / 1000)
        message = f"{outcome.replace('_', ' ')} after {duration}"
        if outcome == "nothing_running":
            message = "nothing was running, and nothing will start"
        result.append([(f"cancel of {subject}: ", "muted"), (message, "bold")])
    return result or [[("waiting for the engine to acknowledge", "muted")]]


def notes(store: Store) -> list[Parts]:
    """Return warnings about targets that were left in an unknown state."""
    result: list[Parts] = []
    for states, message in (
        ({"killed", "lost"}, "cleanup did not finish, state unknown"),
        ({"unsure"}, "exit not confirmed, processes may still be running"),
    ):
        targets = {row.target for row in store.cancels.rows.values() if row.state in states}
        if targets:
            subject = plain(*targets) if len(targets) == 1 else f"{len(targets)} machines"
            result.append([(f"{subject}: {message}", "error")])
    return result


def _describe_path(store: Store, path: str) -> str:
    """Describe the task, action, target or run that a cancel path selects."""
    row, column = store.grid.locate(path)
    if column >= 0:
        return f"{store.grid.name_on(row, column)} on {store.grid.rows[row].name}"
    target, _, key = path.partition("/")
    if key in store.grid.actions:
        return f"{store.grid.action_on(store.grid.row_of(target), key)} on {plain(target)}"
    return plain(path) or "the run"


def _step_line(row: CancelRow, at: float, text: str) -> Parts:
    after = f"+{format_duration(max(0.0, at - row.requested_at))}"
    return [(f"{after:>11}  ", "muted"), (text, "muted")]


def _cancel_effect(store: Store, *, plugin: bool) -> str:
    if not plugin:
        return "Processes on the machine are stopped at once."
    run = store.grid.run
    grace = format_duration(run.cancel_grace_ms / 1000 if run and run.cancel_grace_ms else 2)
    return (
        f"The plugin is asked to cancel the task. It has {grace} to clean up and respond; "
        "after that it is killed."
    )
