"""What the console knows of a run: its results, the state of each pane, and its record's index."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from preflight.events import (
    AnyEvent,
    CancelFinished,
    CancelRequested,
    CancelSent,
    Diagnostic,
    Event,
    HealthChecked,
    HealthStarted,
    PlanRefused,
    PluginCancelReceived,
    PluginCleanup,
    PluginCommand,
    PluginFailed,
    PluginReady,
    PluginSpawned,
    PluginStderr,
    PluginStopped,
    PluginUsage,
    PluginWarning,
    RolloutPlanned,
    RunFinished,
    RunStarted,
    TargetBusy,
    TargetFinished,
    TargetOpCancelled,
    TargetReady,
    TargetStarted,
    TargetUnreachableEvent,
    TargetWaiting,
    TaskFinished,
    TaskOutput,
    TaskProgress,
    TaskStarted,
    TransferProgress,
    WireFrame,
    decode,
)
from preflight.events.old_records import RecordUpgrade
from preflight_tui.views.changes.differences import Differences
from preflight_tui.views.changes.variants import Comparer
from preflight_tui.views.logs.log import LineIndex, count_rows
from preflight_tui.views.logs.rewrites import Rewrites
from preflight_tui.views.plugins.processes import Plugins
from preflight_tui.views.results.model import Results
from preflight_tui.views.results.outcomes import (
    NOT_STARTED,
    RUNNING_NOW,
    UNKNOWN,
    WAITING,
    WORST_FIRST,
    Outcome,
)
from preflight_tui.views.results.warnings import Warnings
from preflight_tui.views.tasks.cancels import Cancels
from preflight_tui.views.tasks.grid import Grid
from preflight_tui.views.tasks.outline import Outline
from preflight_tui.views.tasks.silence import Silences
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.clock import EngineClock, parse_timestamp
from preflight_tui.views.text.console_advice import event_for_console
from preflight_tui.views.wire.frames import Wire

if TYPE_CHECKING:
    from preflight_tui.views.results.answers import Answers
    from preflight_tui.views.results.script_run import OneTask

Key = tuple[str, str]


class Changes(NamedTuple):
    """The parts of the store that changed since the last :meth:`Store.take_changes`."""

    rows: set[int]
    logs: set[Key]
    reshaped: bool
    plugins: bool
    cancels: bool
    wire: bool
    waves: bool = False

    @property
    def any(self) -> bool:
        """Whether anything changed."""
        return any(self)

    def merge(self, other: Changes) -> Changes:
        """Return what changed in either."""
        return Changes(
            rows=self.rows | other.rows,
            logs=self.logs | other.logs,
            reshaped=self.reshaped or other.reshaped,
            plugins=self.plugins or other.plugins,
            cancels=self.cancels or other.cancels,
            wire=self.wire or other.wire,
            waves=self.waves or other.waves,
        )


class Store:
    """The state of a run and the index of its record.

    Planned modules that are not in ``builtins`` are listed as plugins before they start.
    """

    def __init__(self, clock: EngineClock, *, builtins: frozenset[str] | None = None) -> None:
        self.clock = clock
        self._builtins = builtins
        self.grid = Grid()
        self.outline = Outline(self.grid)
        self.cancels = Cancels(self.grid)
        self.silences = Silences()
        self.plugins = Plugins()
        self.wire = Wire()
        self.results = results = Results(task_name=partial(_column_name, self.grid))
        self.waves = results.waves
        self.uploads = results.uploads
        self.problems = results.problems
        self.warnings = results.warnings
        self.outcomes = results.machine_outcomes
        self.scripts = results.own_scripts
        self.changes = results.differences
        """The changes of any run as its report has them, with our scripts shortened."""
        self.differences = Differences()
        """The changes found by a check, in full, for its review. It is empty for an apply."""
        self.comparer = Comparer(self.differences)
        self.index: dict[Key, LineIndex] = {}
        self.rewrites = Rewrites()
        self.stream = LineIndex(self.rewrites)
        """The output of all targets, in arrival order."""
        self.errors = Warnings("error")
        self.warned: set[Key] = set()
        """The tasks with a warning in their output."""
        self.last_ts = ""
        self.is_behind = False
        """Whether events have arrived that the store has not been fed yet."""
        self.events = 0
        self.unknown = 0
        self.position = 0
        self._logs: set[Key] = set()
        self._upgrade = RecordUpgrade()

    @property
    def is_check(self) -> bool:
        return self.results.is_check

    @property
    def script(self) -> OneTask | None:
        return self.results.script

    @property
    def answers(self) -> Answers | None:
        """The answers, if the run is that of a shell command on several machines."""
        return self.results.compared

    def feed(self, line: bytes) -> None:
        """Apply and index the next record line, given without its newline."""
        offset, self.position = self.position, self.position + len(line) + 1
        event = decode(line)
        if event is None:
            self.unknown += 1
            return
        event = self._upgrade(event)
        self.events += 1
        if event.ts:
            self.last_ts = event.ts
        if not isinstance(event, RunStarted) or len(event.targets) > 1:
            self.results.compare_output(event)
        if isinstance(event, TaskOutput):
            whole = self.rewrites.add(offset, event)
            self._index(self.rewrites.shown(offset, event), offset, len(line))
            if event.lines:  # they may only rewrite a line, and add none
                self._logs.add((event.target, event.task))
            self.update(whole)
        else:
            self._index(event, offset, len(line))
            self.update(event_for_console(event, line))

    def feed_all(self, lines: list[bytes]) -> None:
        """Apply record lines and update the clock from the last one."""
        for line in lines:
            self.feed(line)
        if self.last_ts:
            self.clock.observe(parse_timestamp(self.last_ts))

    def known_until(self) -> float:
        """Return the time up to which all events are known, and so a silence is certain."""
        return parse_timestamp(self.last_ts) if self.is_behind else self.clock.now()

    def end(self) -> None:
        """Handle the end of the event stream. Tasks that were still running become lost."""
        self.clock.stop()
        if self.grid.finished is None:
            self.plugins.end()
            for number, row in enumerate(self.grid.rows):
                if self.grid.running(number):
                    self.problems.lose(row.target)
                for column in self.grid.running(number):
                    self.grid.set_state(number, column, State.LOST)

    def log(self, key: Key) -> LineIndex:
        """Return the output index of a (target, task) pair, creating it if necessary."""
        index = self.index.get(key)
        if index is None:  # setdefault would build an index for every event
            index = self.index[key] = LineIndex(self.rewrites)
        return index

    def outcome_of(self, number: int, *, is_over: bool) -> Outcome:
        """Return the outcome of a row. ``is_over`` means that no more events will arrive."""
        row = self.grid.rows[number]
        if row.status == "waiting" or self.grid.is_queued(number):
            return NOT_STARTED if is_over else WAITING
        if row.status in ("contacting", "running"):
            return UNKNOWN if is_over else RUNNING_NOW
        return self.outcomes.of(row.target)

    def rows_by_outcome(self, *, is_over: bool) -> dict[Outcome, list[int]]:
        """Return the rows of each outcome that occurs, worst first."""
        rows: dict[Outcome, list[int]] = {outcome: [] for outcome in WORST_FIRST}
        for number in range(len(self.grid.rows)):
            rows[self.outcome_of(number, is_over=is_over)].append(number)
        return {outcome: numbers for outcome, numbers in rows.items() if numbers}

    def take_changes(self) -> Changes:
        """Return and reset the changes since the last call."""
        grid, plugins, cancels, wire = self.grid, self.plugins, self.cancels, self.wire
        if grid.dirty:
            grid.update_queue()
        changes = Changes(
            rows=grid.dirty,
            logs=self._logs,
            reshaped=grid.reshaped,
            plugins=plugins.changed,
            cancels=cancels.changed,
            wire=wire.changed,
            waves=self.waves.changed,
        )
        grid.dirty, self._logs, grid.reshaped = set(), set(), False
        plugins.changed = cancels.changed = wire.changed = self.waves.changed = False
        return changes

    def _index(self, event: AnyEvent, offset: int, length: int) -> None:
        if self.script is not None and self.script.is_left_out(event):
            return
        key = event.target, event.task
        if isinstance(event, TaskFinished):
            self.log(key).result = self.log(key).events
        elif isinstance(event, Diagnostic) and event.level != "info":
            self.warned.add(key)
        lines = count_rows(event)
        if lines:
            self.log(key).append(offset, length, lines)
            self.stream.append(offset, length, lines)
            self._logs.add(key)

    def update(self, event: AnyEvent) -> None:
        """Update the state from one event."""
        if isinstance(event, TaskOutput):  # the results do without it, as the panes read the record
            self.silences(event)
            self.grid.task_output(event)
            if self.script is not None:
                self.grid.script_output(event)
            return
        for each in self.results.as_one_task(event):
            self._update_panes(self.results.fold(each))
            if self.is_check:
                self.differences.update(each)

    def _update_panes(self, event: Event) -> None:
        self.silences(event)
        match event:
            case TaskStarted():
                self.grid.task_started(event)
            case TaskFinished():
                self.grid.task_finished(event)
                self.cancels.task_finished(event)
            case TransferProgress():
                self.grid.transfer_progress(event)
            case PluginCommand():
                self.grid.plugin_command(event)
            case TaskProgress():
                self.grid.task_progress(event)
            case WireFrame():
                self.wire.frame(event)
            case Diagnostic():
                self.errors.add(event, self.results.task_name)
            case RunStarted():
                self.grid.run_started(event)
                self.plugins.discovered(event)
            case RunFinished():
                self.grid.run_finished(event)
                if event.error:
                    error = Diagnostic(ts=event.ts, level="error", summary=event.error)
                    self.errors.add(error, self.results.task_name)
            case TargetStarted():
                self.grid.target_started(event)
                if self._builtins is not None:
                    self.plugins.planned(event, self._builtins)
            case RolloutPlanned():
                self.grid.rollout_planned(event, self.waves.outcome.called)
            case TargetWaiting():
                self.grid.target_waiting(event)
            case TargetBusy():
                self.grid.target_busy(event)
            case TargetReady():
                self.grid.target_ready(event)
            case TargetUnreachableEvent():
                self.grid.target_unreachable(event)
            case HealthStarted() | HealthChecked():
                self.grid.update_health(event)
            case TargetFinished():
                self.grid.target_finished(event)
            case PlanRefused():
                self.grid.plan_refused(event)
                self.plugins.refused(event)
            case CancelRequested():
                self.cancels.requested(event)
            case CancelSent():
                self.cancels.sent(event)
                self.wire.cancel_sent(event)
            case PluginCancelReceived():
                self.cancels.plugin_received(event)
            case PluginCleanup():
                self.cancels.cleanup(event)
            case TargetOpCancelled():
                self.cancels.target_op(event)
            case CancelFinished():
                self.cancels.finished(event)
            case PluginSpawned():
                self.plugins.spawned(event)
            case PluginReady():
                self.plugins.ready(event)
            case PluginFailed():
                self.plugins.failed(event)
            case PluginUsage():
                self.plugins.count_usage(event)
            case PluginStderr():
                self.plugins.stderr(event)
            case PluginWarning():
                self.plugins.warning(event)
                self.wire.warning(event)
            case PluginStopped():
                self.plugins.stopped(event)
                self.wire.stopped(event)
                self.cancels.plugin_stopped(event)
            case _:
                pass


def _column_name(grid: Grid, event: Event) -> str:
    column = grid.find_column(event.task)
    return grid.columns[column].name if column >= 0 else ""
