"""Track each cancellation from its request to its outcome.

Steps come from the engine's events only, never from key presses.
"""

from __future__ import annotations

import msgspec

from preflight.events import (
    CancelFinished,
    CancelRequested,
    CancelSent,
    PluginCancelReceived,
    PluginCleanup,
    PluginStopped,
    TargetOpCancelled,
    TaskFinished,
)
from preflight.interfaces.target import UNCONFIRMED
from preflight_tui.views.tasks.grid import Grid
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.clock import format_duration, parse_timestamp
from preflight_tui.views.text.sanitize import plain

IN_PROGRESS = frozenset({"asked", "sent"})


class Step(msgspec.Struct, frozen=True):
    """One step of a cancellation, with its Unix time."""

    at: float
    text: str


class CancelRow(msgspec.Struct):
    """The cancellation of one task. Times use the engine's clock.

    ``state`` is asked, sent, cancelled, stopped, unsure, finished, killed or lost.
    """

    target: str
    task: str
    name: str
    plugin: str = ""
    state: str = "asked"
    requested_at: float = 0.0
    sent_at: float = 0.0
    grace_ms: int = 0
    elapsed_ms: float = 0.0
    result: str = ""
    exit_confirmed: bool = True
    """Whether all of the task's processes on the target are known to have exited."""
    steps: list[Step] = []

    def grace_remaining_s(self, now: float) -> float:
        """Return the remaining grace period in seconds."""
        if self.state != "sent":
            return 0.0
        return max(0.0, self.sent_at + self.grace_ms / 1000 - now)


class Request(msgspec.Struct):
    """A cancel request that the engine has acknowledged."""

    path: str
    outcome: str = ""
    elapsed_ms: float = 0.0


class Cancels:
    """The cancellations of a run. Also updates the affected grid cells."""

    def __init__(self, grid: Grid) -> None:
        self.requests: dict[str, Request] = {}
        self.rows: dict[tuple[str, str], CancelRow] = {}
        self.changed = False
        self._grid = grid

    @property
    def open_requests(self) -> list[Request]:
        """The cancel requests that have not finished."""
        return [request for request in self.requests.values() if not request.outcome]

    @property
    def stopping(self) -> list[CancelRow]:
        """The tasks that are being stopped."""
        return [row for row in self.rows.values() if row.state in IN_PROGRESS]

    def requested(self, event: CancelRequested) -> None:
        """Record a cancel request and mark the running tasks that it covers."""
        self.changed = True
        at = parse_timestamp(event.ts)
        request = self.requests.get(event.path)
        if request is None or request.outcome:
            self.requests[event.path] = Request(event.path)
        self._cancel_pending(event.path)
        for number, grid_row in enumerate(self._grid.rows):
            for column in self._grid.running(number):
                key = self._grid.columns[column].key
                if covers(event.path, grid_row.target, key):
                    row = self._ensure_row(grid_row.target, key, at)
                    text = "kill requested" if event.kill else f"requested by {event.by}"
                    row.steps.append(Step(at, text))

    def sent(self, event: CancelSent) -> None:
        """Record that the plugin was notified, which starts its grace period."""
        at = parse_timestamp(event.ts)
        row = self._ensure_row(event.target, event.task, at)
        row.plugin = plain(event.plugin)
        row.sent_at, row.grace_ms, row.state = at, event.grace_ms, "sent"
        channel = " (SIGTERM, its pipe is full)" if event.out_of_band else ""
        row.steps.append(Step(at, f"cancel sent to {row.plugin}{channel}"))

    def plugin_received(self, event: PluginCancelReceived) -> None:
        """Record that the plugin cancelled one of its own target operations."""
        self._add_step(event.target, event.task, event.ts, f"plugin cancels its {plain(event.op)}")

    def cleanup(self, event: PluginCleanup) -> None:
        """Record an operation of the plugin's clean-up."""
        self._add_step(event.target, event.task, event.ts, cleanup_text(event))

    def target_op(self, event: TargetOpCancelled) -> None:
        """Record that a process on the target was stopped."""
        duration = format_duration(event.elapsed_ms / 1000)
        subject = f"target process{pid_if_running(event)}"
        text = f"{subject}: {plain(event.how)} in {duration}{survivors_text(event)}"
        if event.how == UNCONFIRMED or event.survivors:
            self._ensure_row(
                event.target, event.task, parse_timestamp(event.ts)
            ).exit_confirmed = False
        self._add_step(event.target, event.task, event.ts, text)

    def plugin_stopped(self, event: PluginStopped) -> None:
        """Mark the tasks that a plugin was still cancelling when it exited as killed or lost."""
        for row in self.stopping:
            if row.plugin != event.plugin or event.target != row.target:
                continue
            killed = event.how == "killed"
            outcome = "killed" if killed else f"exited unexpectedly, {_exit_status(event)}"
            self._add_step(row.target, row.task, event.ts, f"plugin process {outcome}")
            row.state = "killed" if killed else "lost"
            row.elapsed_ms = (parse_timestamp(event.ts) - row.requested_at) * 1000
            row.result = _exit_status(event)
            self._set_cell_state(row, State.KILLED)

    def task_finished(self, event: TaskFinished) -> None:
        """Record the result of a cancelled task. Call this after ``Grid.task_finished``."""
        row = self.rows.get((event.target, event.task))
        if row is None:
            return
        if row.state in ("killed", "lost"):
            self._set_cell_state(row, State.KILLED)
            return
        if row.state not in IN_PROGRESS:
            return
        if event.status == "cancelled" and not row.exit_confirmed:
            row.state = "unsure"
            self._set_cell_state(row, State.LOST)
        elif event.status == "cancelled":
            row.state = "cancelled" if row.plugin else "stopped"
        else:
            row.state, row.result = "finished", event.status
        row.elapsed_ms = (parse_timestamp(event.ts) - row.requested_at) * 1000
        self._add_step(row.target, row.task, event.ts, outcome_text(row))

    def finished(self, event: CancelFinished) -> None:
        """Record the outcome of a cancel request."""
        self.changed = True
        request = self.requests.setdefault(event.path, Request(event.path))
        request.outcome, request.elapsed_ms = event.outcome, event.elapsed_ms
        for row in self.stopping:
            # A killed or lost task may never get a task_finished event.
            if event.path == f"{row.target}/{row.task}" and event.outcome in ("killed", "lost"):
                row.state = event.outcome
                row.elapsed_ms = event.elapsed_ms
                self._set_cell_state(row, State.KILLED)

    def _cancel_pending(self, path: str) -> None:
        """Mark the pending tasks under a target or task path as cancelled.

        When the whole run is cancelled, the engine reports them itself without delay.
        """
        grid = self._grid
        for number, row in enumerate(grid.rows):
            if path != row.target and not path.startswith(f"{row.target}/"):
                continue
            if path == row.target and row.status == "waiting":
                row.status = "cancelled"
            for column, state in enumerate(grid.cells[number]):
                if state == State.PENDING and covers(path, row.target, grid.columns[column].key):
                    grid.set_state(number, column, State.CANCELLED)

    def _ensure_row(self, target: str, task: str, at: float) -> CancelRow:
        self.changed = True
        row = self.rows.get((target, task))
        if row is None or row.state not in IN_PROGRESS:
            number, column = self._grid.row_of(target), self._grid.column_of(task)
            name = self._grid.name_on(number, column)
            row = self.rows[target, task] = CancelRow(target, task, name, requested_at=at)
            if column in self._grid.running(number):
                self._grid.set_state(number, column, State.CANCELLING)
        return row

    def _add_step(self, target: str, task: str, ts: str, text: str) -> None:
        row = self.rows.get((target, task))
        if row is not None:
            row.steps.append(Step(parse_timestamp(ts), text))
            self.changed = True
            self._grid.dirty.add(self._grid.row_of(target))

    def _set_cell_state(self, row: CancelRow, state: State) -> None:
        self.changed = True
        self._grid.set_state(self._grid.row_of(row.target), self._grid.column_of(row.task), state)


def cleanup_text(event: PluginCleanup) -> str:
    """Describe an operation of a clean-up. The outcome comes first, as the line may be cut."""
    subject = event.subject if event.op == "run_command" else f"{event.op} {event.subject}"
    return plain(f"cleanup ({event.error or 'ok'}): {subject}")


def pid_if_running(event: TargetOpCancelled) -> str:
    """Name a process only if the operator may have to stop it by hand."""
    return f" {event.pid}" if event.pid and event.how == UNCONFIRMED else ""


def survivors_text(event: TargetOpCancelled) -> str:
    """Return a message suffix about the processes that survived a kill.

    It is empty if the target could not be checked for survivors.
    """
    if event.survivors:
        return f", still running: {', '.join(map(str, event.survivors))}"
    checked = event.how.startswith("SIG") or event.how == "exited"
    return ", no survivor found" if checked else ""


def outcome_text(row: CancelRow) -> str:
    """Describe the outcome of a task's cancellation, or return "" while it is in progress."""
    duration = format_duration(row.elapsed_ms / 1000)
    match row.state:
        case "cancelled":
            return f"cancelled in {duration}"
        case "stopped":
            return f"stopped in {duration}"
        case "unsure":
            return f"not confirmed after {duration}, may still run"
        case "finished":
            return f"finished before the cancel ({row.result})"
        case "killed":
            return f"killed after {duration}, state unknown"
        case "lost":
            return f"plugin exited unexpectedly, {row.result or 'no answer'}"
        case _:
            return ""


def _exit_status(event: PluginStopped) -> str:
    return event.signal or f"exit {event.exit_code}"


def covers(path: str, target: str, task: str) -> bool:
    """Return whether ``path`` selects this task, its action, its target or the whole run."""
    return path in ("", target) or f"{target}/{task}/".startswith(f"{path}/")


CancelStep = CancelRequested | CancelSent | PluginCleanup | TargetOpCancelled | CancelFinished


def describe_step(event: CancelStep) -> str:
    """Word one step of a cancel, for the text output and the console's log."""
    match event:
        case CancelRequested():
            verb = "kill" if event.kill else "cancel"
            return f"{verb} requested by {event.by} for {event.path or 'the run'}"
        case CancelSent():
            via = ", by SIGTERM: its pipe is full" if event.out_of_band else ""
            grace = f"{event.grace_ms / 1000:g} s grace period"
            request = f"{event.method} id {event.request_id}"
            return f"cancel sent to {event.plugin} for {request}, {grace}{via}"
        case PluginCleanup():
            return cleanup_text(event)
        case TargetOpCancelled():
            outcome = f"stopped on the target by {event.how}"
            if event.how == "exited":
                outcome = "has ended on the target"
            elif event.how == UNCONFIRMED:
                outcome = "may still run on the target, which is not responding"
            pid = f", pid {event.pid}" if event.pid else ""
            return f"{event.op} {outcome}{pid}, {event.elapsed_ms:.0f} ms{survivors_text(event)}"
        case CancelFinished():
            outcome = event.outcome.replace("_", " ")
            return f"cancel of {event.path or 'the run'}: {outcome} after {event.elapsed_ms:.0f} ms"
