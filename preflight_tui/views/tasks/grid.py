"""The state of every task on every target, as a grid built from events."""

from __future__ import annotations

import msgspec

from preflight.errors import ErrorParts, Reason
from preflight.events import (
    Change,
    HealthChecked,
    HealthStarted,
    PlannedAction,
    PlannedTask,
    PlanRefused,
    PluginCommand,
    RolloutPlanned,
    RunFinished,
    RunStarted,
    Status,
    TargetBusy,
    TargetFinished,
    TargetInfo,
    TargetReady,
    TargetStarted,
    TargetUnreachableEvent,
    TargetWaiting,
    TaskFinished,
    TaskOutput,
    TaskProgress,
    TaskSource,
    TaskStarted,
    TransferProgress,
    Violation,
)
from preflight_tui.views.tasks.states import NEEDS_ATTENTION, OPEN, RUNNING, State
from preflight_tui.views.text.clock import parse_timestamp
from preflight_tui.views.text.reasons import describe_lock, explain
from preflight_tui.views.text.sanitize import one_line, plain, plain_output

_FINAL_STATES: dict[Status, State] = {
    "ok": State.OK,
    "changed": State.CHANGED,
    "skipped": State.SKIPPED,
    "failed": State.FAILED,
    "ignored": State.IGNORED,
    "cancelled": State.CANCELLED,
}
_STATES = tuple(State)
_LAST_LINE_CHARS = 400


class Column(msgspec.Struct):
    """A task in the grid."""

    key: str
    name: str
    module: str
    barrier: bool = False


class Row(msgspec.Struct):
    """A target in the grid. Times are Unix times on the engine's clock."""

    target: str
    """The exact name, as used in events and cancel paths."""
    name: str
    """The sanitized name, for display."""
    transport: str = ""
    address: str = ""
    groups: list[str] = []
    info: TargetInfo | None = None
    status: str = "waiting"
    reason: str = ""
    message: str = ""
    violations: list[Violation] = []
    started_at: float = 0.0
    elapsed_ms: float = 0.0
    has_ended: bool = False
    was_offline: bool = False
    lock: str = ""
    """Who holds the lock that it last had to wait for."""
    latest: int = -1
    """The most recently active column, or -1."""
    has_health: bool = False
    is_checking_health: bool = False
    health: HealthChecked | None = None
    """The latest verdict since the target's tasks."""
    answer: str = ""
    """The last line that a one-off script printed."""

    @property
    def health_problem(self) -> str:
        """The verdict and its reason, if it is unhealthy or unknown."""
        if self.health is None or self.health.verdict in ("healthy", None):
            return ""
        verdict = "unhealthy" if self.health.verdict == "unhealthy" else "health unknown"
        return f"{verdict}: {one_line(self.health.reason)}"


class Cell(msgspec.Struct):
    """The details of one task on one target."""

    phase: str = ""
    started_at: float = 0.0
    phase_at: float = 0.0
    ended_at: float = 0.0
    done: int = 0
    total: int = 0
    transfer: str = ""  # the progress of a running upload or plugin
    command: str = ""  # the command that a plugin is running, with its age
    last_line: str = ""  # of a running task's output; not sanitized
    status: str = ""
    reason: str = ""
    message: str = ""
    stopped_by: str = ""  # see MessageFacts
    error: str = ""
    error_parts: ErrorParts | None = None
    elapsed_ms: float = 0.0
    changes: list[Change] = []


class Grid:
    """Targets as rows and tasks as columns. ``dirty`` collects the rows that changed."""

    def __init__(self) -> None:
        self.rows: list[Row] = []
        self.columns: list[Column] = []
        self.cells: list[bytearray] = []
        self.details: dict[tuple[int, int], Cell] = {}
        self.counts: dict[State, int] = dict.fromkeys(State, 0)
        self.run: RunStarted | None = None
        self.finished: RunFinished | None = None
        self.started_at = 0.0
        self.dirty: set[int] = set()
        self.problems: set[int] = set()
        """The rows that failed, are not healthy, or have a task that needs attention."""
        self.reshaped = False
        self._is_at_concurrency = False
        self.actions: dict[str, PlannedAction] = {}
        self.sources: dict[str, TaskSource] = {}
        self._name_overrides: dict[tuple[int, str], str] = {}
        self._row_of: dict[str, int] = {}
        self._column_of: dict[str, int] = {}

    def row_of(self, target: str) -> int:
        """Return a target's row, adding one if the target is new."""
        row = self._row_of.get(target)
        if row is None:
            row = self._row_of[target] = len(self.rows)
            self.rows.append(Row(target=target, name=plain(target)))
            self.cells.append(bytearray([State.PENDING]) * len(self.columns))
            self.counts[State.PENDING] += len(self.columns)
            self.reshaped = True
        return row

    def column_of(self, key: str, name: str = "", module: str = "") -> int:
        """Return a task's column, adding one if the task is new."""
        if key not in self._column_of:
            self._insert(len(self.columns), Column(key, plain(name) or key, plain(module)))
        return self._column_of[key]

    @property
    def has_common_names(self) -> bool:
        """Whether every task and action has the same name on all targets."""
        return not self._name_overrides

    def name_on(self, row: int, column: int) -> str:
        """Return a task's name as rendered for one target."""
        task = self.columns[column]
        return self._name_overrides.get((row, task.key), task.name)

    def action_on(self, row: int, key: str) -> str:
        """Return an action's name as rendered for one target."""
        return self._name_overrides.get((row, key)) or plain(self.actions[key].name)

    def find_column(self, key: str) -> int:
        """Return a task's current column, or -1 if the key is unknown."""
        return self._column_of.get(key, -1)

    def locate(self, path: str) -> tuple[int, int]:
        """Return the row and column that a cancel path selects, with -1 meaning all.

        Both target names and task keys may contain slashes.
        """
        matches = [(self._row_of[path], -1)] if path in self._row_of else []
        end = path.find("/")
        while end >= 0:
            target, task = path[:end], path[end + 1 :]
            if target in self._row_of and task in self._column_of:
                matches.append((self._row_of[target], self._column_of[task]))
            end = path.find("/", end + 1)
        return min(matches, default=(-1, -1))

    def has_cell(self, row: int, column: int) -> bool:
        """Return whether the position is a task on a target."""
        return 0 <= row < len(self.rows) and 0 <= column < len(self.columns)

    def state(self, row: int, column: int) -> State:
        """Return the state of a cell."""
        return State(self.cells[row][column])

    def set_state(self, row: int, column: int, state: State) -> None:
        """Change the state of a cell."""
        cells = self.cells[row]
        previous = _STATES[cells[column]]
        self.counts[previous] -= 1
        self.counts[state] += 1
        cells[column] = state
        if state in NEEDS_ATTENTION or previous in NEEDS_ATTENTION:
            self._update_problems(row)
        self.dirty.add(row)

    def detail(self, row: int, column: int) -> Cell:
        """Return a cell's mutable details, creating them if necessary."""
        cell = self.details.get((row, column))
        if cell is None:
            cell = self.details[row, column] = Cell()
        return cell

    def running(self, row: int) -> list[int]:
        """Return the columns of a target's running tasks."""
        return self._columns(row, RUNNING)

    def needing_attention(self, row: int) -> list[int]:
        """Return the columns of a target's tasks that failed or differ from their review."""
        return self._columns(row, NEEDS_ATTENTION)

    def _update_problems(self, number: int) -> None:
        row = self.rows[number]
        has_failed = row.status in ("failed", "refused", "unreachable")
        if has_failed or row.health_problem or not NEEDS_ATTENTION.isdisjoint(self.cells[number]):
            self.problems.add(number)
        else:
            self.problems.discard(number)

    def _columns(self, row: int, states: frozenset[State]) -> list[int]:
        cells = self.cells[row]
        present = any(state in cells for state in states)  # fast path: false for most rows
        return [column for column, state in enumerate(cells) if state in states] if present else []

    @property
    def total(self) -> int:
        """The number of planned cells known so far."""
        return sum(self.counts.values()) - self.counts[State.ABSENT]

    @property
    def done(self) -> int:
        """The number of finished cells."""
        return self.total - sum(self.counts[state] for state in OPEN)

    def is_queued(self, number: int) -> bool:
        """Return whether a target that is not ready yet has to wait for others to finish."""
        row = self.rows[number]
        return self._is_at_concurrency and row.status == "contacting" and not row.lock

    def update_queue(self) -> None:
        """Count the running targets. No event marks the others, which connect ahead of time."""
        statuses = [row.status for row in self.rows]
        limit = self.run.concurrency if self.run else 0
        if (0 < limit <= statuses.count("running")) != self._is_at_concurrency:
            self._is_at_concurrency = not self._is_at_concurrency
            self.dirty.update(row for row, status in enumerate(statuses) if status == "contacting")

    def run_started(self, event: RunStarted) -> None:
        """Add a row for each target of the run."""
        self.run = event
        self.started_at = parse_timestamp(event.ts)
        self.sources = {source.key: source for source in event.sources}
        for target in event.targets:
            self.row_of(target)

    def run_finished(self, event: RunFinished) -> None:
        """Record the run's result."""
        self.finished = event

    def target_started(self, event: TargetStarted) -> None:
        """Add columns for the target's planned tasks."""
        number = self.row_of(event.target)
        row = self.rows[number]
        row.status, row.started_at = "contacting", parse_timestamp(event.ts)
        row.transport, row.address = plain(event.transport), plain(event.address)
        row.groups = [plain(group) for group in event.groups]
        row.has_health = bool(event.health)
        planned = self._add_columns(event.tasks)
        for task in event.tasks:
            self._set_name(number, self._column_of[task.key], task.name)
        for action in event.actions:
            self.actions.setdefault(action.key, action)
            if action.name != self.actions[action.key].name:
                self._name_overrides[number, action.key] = plain(action.name)
        for column in range(len(self.columns)):
            self.set_state(number, column, State.PENDING if column in planned else State.ABSENT)
        self.dirty.add(number)

    def target_waiting(self, event: TargetWaiting) -> None:
        """Mark a target as offline while the engine keeps trying to connect."""
        number = self.row_of(event.target)
        self.rows[number].was_offline, self.rows[number].lock = True, ""
        self.dirty.add(number)

    def target_busy(self, event: TargetBusy) -> None:
        """Show who holds a target's lock, and forget the results of its tasks so far."""
        number = self.row_of(event.target)
        row = self.rows[number]
        row.status, row.lock, row.latest = "contacting", plain(describe_lock(event)), -1
        for column in range(len(self.columns)):
            if self.state(number, column) is not State.ABSENT:
                self.set_state(number, column, State.PENDING)
                self.details.pop((number, column), None)
        self.dirty.add(number)

    def rollout_planned(self, event: RolloutPlanned, begun: set[str]) -> None:
        """Show the targets that a rollout has looked at as waiting for their waves."""
        for wave in event.waves:
            for number in (self.row_of(name) for name in wave.targets if name not in begun):
                if self.rows[number].status == "running":
                    self.rows[number].status = "waiting"
                    self.dirty.add(number)

    def target_ready(self, event: TargetReady) -> None:
        """Record the target's system information."""
        number = self.row_of(event.target)
        self.rows[number].info, self.rows[number].status = event.info, "running"
        self.dirty.add(number)

    def target_unreachable(self, event: TargetUnreachableEvent) -> None:
        """Mark a target as unreachable."""
        number = self.row_of(event.target)
        self.rows[number].status, self.rows[number].reason = "unreachable", one_line(event.reason)
        if (first := self.cells[number].find(State.PENDING)) >= 0:
            self.set_state(number, first, State.UNREACHABLE)
        self._skip_pending(number)
        self._update_problems(number)
        self.dirty.add(number)

    def plan_refused(self, event: PlanRefused) -> None:
        """Mark the tasks that caused a plan to be refused, and skip the others."""
        number = self.row_of(event.target)
        row = self.rows[number]
        row.status, row.violations = "refused", event.violations
        for violation in event.violations:
            column = self.column_of(violation.task, "", violation.module)
            cell = self.detail(number, column)
            cell.status, cell.reason = "failed", violation.reason
            cell.message = plain(violation.message)
            has_moved = violation.reason == Reason.NOT_AS_REVIEWED
            self.set_state(number, column, State.NOT_AS_APPROVED if has_moved else State.FAILED)
        self._skip_pending(number)

    def update_health(self, event: HealthStarted | HealthChecked) -> None:
        """Record the start or the verdict of a target's health checks."""
        number = self.row_of(event.target)
        self.rows[number].is_checking_health = isinstance(event, HealthStarted)
        if isinstance(event, HealthChecked) and event.phase != "before":
            self.rows[number].health = event
            self._update_problems(number)
        self.dirty.add(number)

    def target_finished(self, event: TargetFinished) -> None:
        """Record a target's result and mark its pending tasks as skipped."""
        number = self.row_of(event.target)
        row = self.rows[number]
        row.status, row.elapsed_ms, row.has_ended = event.status, event.elapsed_ms, True
        row.message = one_line(event.message)
        row.reason = row.reason or row.message or plain(explain(event.reason))
        self._skip_pending(number)
        self._update_problems(number)
        self.dirty.add(number)

    def task_started(self, event: TaskStarted) -> None:
        """Record the start of a task's check or apply phase."""
        number = self.row_of(event.target)
        column = self.column_of(event.task, event.name, event.module)
        self._set_name(number, column, event.name)
        cell = self.detail(number, column)
        cell.phase, cell.phase_at = event.phase, parse_timestamp(event.ts)
        cell.started_at = cell.started_at or cell.phase_at
        self.rows[number].latest = column
        self.set_state(number, column, State.CHECKING if event.phase == "check" else State.APPLYING)

    def task_output(self, event: TaskOutput) -> None:
        """Keep a task's last line for its row. The rest is read from the record on demand."""
        number = self._row_of.get(event.target, -1)
        cell = self.details.get((number, self.find_column(event.task)))
        if cell is None:
            return
        for line in reversed(event.lines):
            if text := line.text.strip():
                cell.last_line = text.rpartition("\r")[2][:_LAST_LINE_CHARS]
                self.dirty.add(number)
                return

    def plugin_command(self, event: PluginCommand) -> None:
        """Record the command that a task's plugin is running."""
        number = self._row_of.get(event.target, -1)
        if cell := self.details.get((number, self.find_column(event.task))):
            cell.command = "" if event.ended else plain(event.describe())
            self.dirty.add(number)

    def script_output(self, event: TaskOutput) -> None:
        """Keep the last line of a one-off script's output as the target's answer."""
        for line in reversed(event.lines):
            if text := plain_output(line.text).strip():
                number = self.row_of(event.target)
                self.rows[number].answer = text
                self.dirty.add(number)
                return

    def task_progress(self, event: TaskProgress) -> None:
        """Record a task's progress."""
        number = self.row_of(event.target)
        cell = self.detail(number, self.column_of(event.task))
        if event.plugin:
            cell.transfer = plain(event.describe())
        else:
            cell.done, cell.total = event.done, event.total
        self.dirty.add(number)

    def transfer_progress(self, event: TransferProgress) -> None:
        """Record the progress of a task's upload."""
        number = self.row_of(event.target)
        self.detail(number, self.column_of(event.task)).transfer = event.describe()
        self.dirty.add(number)

    def partly_changed(self, row: int) -> set[int]:
        """Return the columns of the loops that show an ignored failure, but also made changes."""
        if State.IGNORED not in self.cells[row]:
            return set()
        ignored = (column for column, state in enumerate(self.cells[row]) if state == State.IGNORED)
        return {column for column in ignored if self.detail(row, column).status == "changed"}

    def task_finished(self, event: TaskFinished) -> None:
        """Record a task's result."""
        number = self.row_of(event.target)
        column = self.column_of(event.task, event.name, event.module)
        self._set_name(number, column, event.name)
        cell = self.detail(number, column)
        cell.status, cell.reason = event.status, event.reason
        cell.message, cell.error = one_line(event.message), event.error
        cell.error_parts = event.error_parts
        cell.stopped_by = event.message_facts.stopped_by
        cell.elapsed_ms, cell.changes = event.elapsed_ms, event.changes
        cell.ended_at = parse_timestamp(event.ts)
        state = _FINAL_STATES[event.status]
        if state is State.CHANGED and self.run is not None and self.run.mode == "check":
            state = State.WOULD_CHANGE
        elif state is State.CHANGED and event.error:  # a loop, in which another item failed
            state = State.IGNORED
        elif state is State.FAILED and event.reason == Reason.NOT_AS_REVIEWED:
            state = State.NOT_AS_APPROVED
        if cell.started_at or event.status == "failed":
            self.rows[number].latest = column
        self.set_state(number, column, state)

    def _set_name(self, row: int, column: int, name: str) -> None:
        """Store a task's name on one target if it differs from the column's name."""
        task = self.columns[column]
        if name and name != self._name_overrides.get((row, task.key), task.name):
            self._name_overrides[row, task.key] = plain(name)

    def _add_columns(self, tasks: list[PlannedTask]) -> set[int]:
        """Return the columns of ``tasks``, inserting each new one before its successor.

        This keeps playbook order even when a retry plans fewer tasks for some targets.
        """
        position = len(self.columns)
        for task in reversed(tasks):
            if task.key in self._column_of:
                position = self._column_of[task.key]
            else:
                name = plain(task.name) or task.key
                self._insert(position, Column(task.key, name, plain(task.module), task.barrier))
        return {self._column_of[task.key] for task in tasks}

    def _insert(self, position: int, column: Column) -> None:
        """Insert a column and shift everything that is indexed by column number."""

        def shifted(index: int) -> int:
            return index + 1 if index >= position else index

        self.columns.insert(position, column)
        self._column_of = {task.key: number for number, task in enumerate(self.columns)}
        for row, cells in zip(self.rows, self.cells, strict=True):
            state = State.PENDING if row.status == "waiting" else State.ABSENT
            cells.insert(position, state)
            self.counts[state] += 1
            row.latest = shifted(row.latest)
        self.details = {(row, shifted(index)): cell for (row, index), cell in self.details.items()}
        self.reshaped = True

    def _skip_pending(self, number: int) -> None:
        for column, state in enumerate(self.cells[number]):
            if state == State.PENDING:
                self.set_state(number, column, State.SKIPPED)
