"""The part of the console that displays a run: its update loop and its key actions.

``ConsoleApp`` in ``app.py`` extends :class:`RunConsole`. Events reach the screen in three steps:

1. The *bridge* reads the run's events from its feed, and applies them to the *store*.
2. :meth:`RunConsole.tick` lets the bridge work for a few milliseconds, collects the store's
   changes, and decides whether to paint. Paints are rate-limited, except just after a key press.
3. :meth:`RunConsole.paint` passes the collected changes to the visible screens. Key actions also
   call it directly.

Three words describe the state of a run:

- *finished*: its ``run_finished`` event has arrived.
- *over*: it is finished, or no more events can arrive, as after a crash of the engine.
- *active*: it is not finished, and its engine accepts requests such as a cancel.

One console shows many runs in turn, so everything that belongs to one run is reset in
``_load_run``. The ``action_*`` methods are called by Textual for the keys in ``keys/table.py``.
"""

from __future__ import annotations

import asyncio
import os
from abc import abstractmethod
from collections import Counter
from collections.abc import Callable, Sequence
from itertools import islice
from pathlib import Path
from typing import cast

from preflight.text import format_bytes
from preflight_tui.console import terminal
from preflight_tui.console.actions import (
    cancel,
    fix,
    retry,
    review,
    rollout,
    script,
    targets,
    task_source,
)
from preflight_tui.console.actions.plugin_script import edit_in_run
from preflight_tui.console.base_app import BaseApp
from preflight_tui.console.cursor import Cursor, Position
from preflight_tui.console.feed.bridge import DRAIN_S, SLICE_S, Bridge
from preflight_tui.console.feed.feeds import FileRecord, MemoryFeed
from preflight_tui.console.feed.source import RunSource
from preflight_tui.console.interface import Console, Options
from preflight_tui.console.keys.user_keys import UserKeys
from preflight_tui.console.screens.answers import AnswersScreen
from preflight_tui.console.screens.base import ConsoleScreen
from preflight_tui.console.screens.capabilities import CapabilitiesScreen
from preflight_tui.console.screens.dialogs import Dialog, TextDialog
from preflight_tui.console.screens.output import OutputScreen, StreamScreen
from preflight_tui.console.screens.output_keys import ScreenWithOutput
from preflight_tui.console.screens.plugins import PluginsScreen
from preflight_tui.console.screens.review import ReviewScreen
from preflight_tui.console.screens.run import RunScreen
from preflight_tui.console.screens.runs import RunsScreen
from preflight_tui.console.screens.summary import SummaryScreen
from preflight_tui.console.screens.waves import WavesScreen
from preflight_tui.console.screens.wire import WireScreen
from preflight_tui.console.trail import Place, Trail
from preflight_tui.views.changes.blocks import machine_lines
from preflight_tui.views.run_screens import diagnostics
from preflight_tui.views.run_screens.action_detail import changing_steps
from preflight_tui.views.run_screens.detail import ORDERS, Order, cell_title, task_diff
from preflight_tui.views.run_screens.header import window_title
from preflight_tui.views.store import Changes, Store
from preflight_tui.views.tasks.states import in_ascii
from preflight_tui.views.text.clock import EngineClock, parse_timestamp, time_of_day
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain

CATCH_UP_BYTES = 1024 * 1024  # with this backlog, reading gets most of each tick
_CATCH_UP_S = 0.035
PAINT_S = 0.1  # minimum interval between paints, except after input
_AFTER_INPUT_S = 0.3  # every drain paints for this long after input
_COUNTDOWN_S = 0.2  # paint interval during a countdown
_IDLE_PAINT_S = 1.0  # paint interval while idle
_ACK_TIMEOUT_S = 1.0  # report a cancel that is unacknowledged for this long
_SEARCH_SLICE_S = 0.010  # time per tick for searching and filtering
_SEARCH_PAUSE_S = 0.002  # between two such ticks, for input and painting
_RECENT_S = 10.0  # older diagnostics raise no notification when a console attaches

_RUN_WORKERS = "open run"
_TASK_OUTPUT_TABS = ("run", "output")  # these share the operator's place
_SCREENS: dict[str, Callable[[], ConsoleScreen]] = {
    "run": RunScreen,
    "output": OutputScreen,
    "plugins": PluginsScreen,
    "capabilities": CapabilitiesScreen,
    "wire": WireScreen,
    "summary": SummaryScreen,
    "review": ReviewScreen,
    "stream": StreamScreen,
    "waves": WavesScreen,
    "runs": RunsScreen,
}


class RunConsole(BaseApp, Console):
    """Follows one live or past run, also while the operator is at home."""

    def __init__(
        self, source: RunSource | None, options: Options | None, user_keys: UserKeys | None
    ) -> None:
        super().__init__(options, user_keys)
        self.at_home = source is None
        self._was_started_at_home = False
        self.trail = Trail(Place(self._open_folder, "run"))
        self.view: ConsoleScreen | None = None
        """The displayed screen of the run, below any dialog. None at home."""
        self._run_screens: dict[str, ConsoleScreen] = {}
        self._left_runs: dict[Path | None, tuple[Position, set[str], Order]] = {}
        """The cursor, marks and order of each run that Escape may return to."""
        self._current_title = ""
        self.searches: list[str] = []
        if source is None:
            feed = MemoryFeed([])
            source = RunSource(Bridge(Store(EngineClock()), feed, feed.record))
        self._load_run(source)

    def _load_run(self, source: RunSource) -> None:
        """Reset everything that belongs to one run."""
        self.bridge = source.bridge
        self.store: Store = source.bridge.store
        self.retry_error = source.retry_error
        self.partly_retried_run = source.partly_retried_run
        self.typical_duration_s = 0.0
        self._estimate_duration: Callable[[], float] | None = source.estimate_duration
        """Becomes None at the first paint that knows the run, so it also marks that moment."""

        # What the operator has chosen or requested.
        self.selection = Cursor(self.store)
        self.sorting: Order = "inventory"
        self.marked: set[str] = set()
        self.pending: dict[str, float] = {}
        """When each cancel was sent, by its path, until the engine acknowledges it."""
        self.quit_when_over = False
        self._reading: ScreenWithOutput | None = None
        """Whichever of Run and Output was open last, and so has the operator's place."""
        self.kill_requested = False

        # What is on the screen.
        self.notice: Parts = []
        self._painted_at = 0.0
        self._unpainted: Changes | None = None

        # What the operator has been told, so that nothing is announced twice.
        self.seen_question = 0
        self._diagnostics_seen = Counter[str]()
        self._announced: set[tuple[str, str]] = set()

        # The run's state at the last look, so that each change is acted on once.
        self._was_finished = True
        """``tick`` rings the bell when the run finishes. ``follow_run`` sets the real value."""
        self._was_live = source.bridge.live
        """``tick`` redraws everything when the engine begins or ceases to accept requests."""
        self._was_over = False
        """``paint`` redraws everything when the run is over, and makes a check's review due."""
        self._review_due = False
        """Stays set until the review can open, since a dialog may be taking input."""
        self._answers_due = True
        """Cleared at the run's end, and for a run to which the operator returns."""

    @property
    def cursor(self) -> tuple[int, int]:
        """The row and column under the cursor. Column -1 is the target itself."""
        return self.selection.row, self.selection.column

    @property
    def subject(self) -> tuple[int, int]:
        """The row and column that key actions apply to."""
        return self.view.subject if self.view is not None else self.cursor

    @property
    def subject_rows(self) -> Sequence[int]:
        return self.view.subject_rows if self.view is not None else ()

    @property
    def _open_folder(self) -> Path | None:
        return self.options.run_folder if self.options.record else None

    @property
    def over(self) -> bool:
        """Whether the run has finished or its event stream has ended."""
        return self.store.grid.finished is not None or self.bridge.ended

    @property
    def active(self) -> bool:
        """Whether the run is in progress and its engine accepts requests."""
        return self.bridge.live and self.store.grid.finished is None

    @abstractmethod
    def job_notice(self) -> Parts:
        """Return the title bar's message about a run that is starting."""

    def named_screen(self, name: str) -> ConsoleScreen:
        """Return a screen of the open run, which keeps its state until the run is replaced."""
        if name not in self._run_screens:
            has_answers = name == "summary" and self.store.answers is not None
            self._run_screens[name] = AnswersScreen() if has_answers else _SCREENS[name]()
            self.install_screen(self._run_screens[name], name)  # pyright: ignore  # untyped
        return self._run_screens[name]

    def follow_run(self) -> None:
        """Start reading and displaying the open run's events."""
        self._was_finished = self.store.grid.finished is not None
        self.run_worker(self.bridge.pump, name="pump", group=_RUN_WORKERS)
        self.run_worker(self._tick_loop, name="tick", group=_RUN_WORKERS)

    def replace_run(self, source: RunSource, options: Options) -> None:
        """Close the open run with its screens and warnings, and load another."""
        if self._estimate_duration is None:  # it has been displayed
            self._left_runs[self._open_folder] = self.selection.save(), self.marked, self.sorting
        self.dismiss_warnings()
        self.workers.cancel_group(self, _RUN_WORKERS)  # pyright: ignore[reportUnknownMemberType]
        while len(self.screen_stack) > 2:  # the first is Textual's default screen
            self.pop_screen()
        for name, screen in self._run_screens.items():
            screen.is_ready = False
            self.forget_screen(name)
            if screen is not self.screen:  # Textual removes that one when it is replaced
                screen.remove()
        self._run_screens.clear()
        self.view = None
        self._close_record()
        self.options = options
        self._load_run(source)

    def on_unmount(self) -> None:
        self._close_record()

    def _close_record(self) -> None:
        if isinstance(self.bridge.record, FileRecord):
            self.bridge.record.close()

    async def _tick_loop(self) -> None:
        """Tick 20 times a second while busy, faster in a search, and else when something is due."""
        while True:
            self.tick()
            is_scanning = self.view is not None and self.view.is_scanning
            next_at = self.monotonic() + (_SEARCH_PAUSE_S if is_scanning else DRAIN_S)
            if not self._is_busy():
                await self.bridge.arrival(within_s=self._idle_timeout_s())
            await asyncio.sleep(next_at - self.monotonic())

    def _idle_timeout_s(self) -> float:
        """Return the seconds until the next paint or garbage collection check."""
        if not self.screen_stack:  # switching screens or exiting
            return DRAIN_S
        due = self._painted_at + self._paint_interval_s() - self.monotonic()
        return min(max(due, 0.0), _IDLE_PAINT_S)

    def _is_busy(self) -> bool:
        recent_input = self.monotonic() - self._input_at < _AFTER_INPUT_S
        unpainted = self._unpainted is not None and self._unpainted.any
        return recent_input or unpainted or (self.view is not None and self.view.is_scanning)

    def tick(self) -> None:
        """Drain the feed and paint if anything changed or a timer is due."""
        now = self.monotonic()
        recent_input = now - self._input_at < _AFTER_INPUT_S
        catching_up = self.bridge.behind_bytes > CATCH_UP_BYTES and not recent_input
        self.bridge.drain(_CATCH_UP_S if catching_up else SLICE_S)
        if not self.screen_stack or not self.is_running:  # switching screens or exiting
            return
        if self.view is not None and not self.key_queue.is_busy:
            until = self.monotonic() + _SEARCH_SLICE_S
            self.view.scan(lambda: self.monotonic() < until)

        is_finished = self.store.grid.finished is not None
        just_finished = is_finished and not self._was_finished
        self._was_finished = is_finished

        since_paint_s = now - self._painted_at
        changes = self.collect()
        changes_are_due = changes.any and (recent_input or since_paint_s >= PAINT_S)
        if just_finished or changes_are_due or since_paint_s >= self._paint_interval_s():
            self.paint(changes)
        if self.bridge.live != self._was_live:
            self._was_live = self.bridge.live
            self.paint(None)

        if just_finished and self.bridge.feed.live and not self.app_focus:
            self._alert_operator()
        self.collect_garbage()
        if self.quit_when_over and not self.active:
            self.finish()
        self._open_review()
        self._open_answers()
        if self.screen_stack and rollout.ask_if_due(self):
            self._alert_operator()

    def paint(self, changes: Changes | None) -> None:
        """Update the visible screens and the window title. None redraws everything."""
        # The first paint after the run's first event sets up its screens.
        if self._estimate_duration is not None and self.store.grid.run is not None:
            self.typical_duration_s = self._estimate_duration()
            self._estimate_duration = None
            self._place_cursor()
            if self.options.review and self.store.is_check and not self.over:
                self._preload("review")

        just_ended = self.over and not self._was_over
        self._was_over = self.over
        if just_ended:
            changes = None
            self._review_due = self.options.review and self.store.is_check
            if self.bridge.feed.live:
                review.warn_unapproved(self)
        self._open_review()
        self._paint_screens(changes)

        title = self._window_title()
        if title != self._current_title:
            self._current_title = title
            self.write_to_terminal(terminal.title(title, os.environ))

    def _place_cursor(self) -> None:
        """Show a run as it was left, or else begin at the requested target."""
        if left := self._left_runs.pop(self._open_folder, None):
            position, self.marked, self.sorting = left
            self.selection.restore(position)
            self._answers_due = False
        else:
            self.selection.select_target(self.options.target, self.options.task)

    def _paint_screens(self, changes: Changes | None) -> None:
        self._painted_at = self.monotonic()
        self._unpainted = None
        self.selection.refilter()
        if not any(screen and screen.holds_cursor for screen in (self.view, self._reading)):
            self.selection.advance()
        self._update_notice()
        for screen in self.screen_stack:
            if isinstance(screen, ConsoleScreen | Dialog):
                screen.show(changes)

    def collect(self) -> Changes:
        """Return the changes accumulated since the last paint."""
        self._announce_diagnostics()
        new = self.store.take_changes()
        self._unpainted = new if self._unpainted is None else self._unpainted.merge(new)
        return self._unpainted

    def _paint_interval_s(self) -> float:
        """Return how often to paint without any change, so that clocks and countdowns move."""
        if not self.active:
            is_replaying = self.options.replay and not self.over
            return _IDLE_PAINT_S if self.pending or is_replaying else float("inf")
        has_timers = self.view is not None and self.view.has_timers
        has_timers = has_timers or bool(self.store.cancels.stopping or self.pending)
        return _COUNTDOWN_S if has_timers else _IDLE_PAINT_S

    def _update_notice(self) -> None:
        """Forget the acknowledged cancels, and choose the title bar's most urgent notice."""
        requests = self.store.cancels.requests
        now = self.monotonic()
        for path in [path for path in self.pending if path in requests]:
            del self.pending[path]
        if self.pending and self.store.grid.finished is not None:  # no answer will come
            self.pending.clear()
            self.notify("The run has already ended.")
        late = max((now - at for at in self.pending.values()), default=0.0)
        self.notice = diagnostics.banner(self.store)
        if starting := self.job_notice():
            self.notice = starting
        elif self.bridge.ended and self.bridge.feed.live and self.store.grid.finished is None:
            last = time_of_day(self.store.last_ts, self.options.zone)
            self.notice = [(f"engine exited, last event {last}", "error")]
        elif late > _ACK_TIMEOUT_S:
            self.notice = [(f"engine is not responding ({late:.1f} s)", "error")]
        elif self.pending:
            self.notice = [("cancel requested", "stopping")]
        elif self.bridge.behind_bytes > CATCH_UP_BYTES:
            self.notice = [(f"reading, {format_bytes(self.bridge.behind_bytes)} behind", "warning")]

    def input_arrived(self) -> None:
        """Paint without delay."""
        self.bridge.wake()

    def move_cursor(self, row: int, column: int | None, *, pin: bool = True) -> None:
        """Move the cursor as :meth:`Cursor.move` does, and display the cell."""
        self.selection.move(row, column, pin=pin)
        self._input_at = self.monotonic()
        self.paint(self.collect())

    def _open_review(self) -> None:
        """Open the review of a finished check, unless a dialog is taking input."""
        if self._review_due and self.view is not None and self.view.is_active:
            self._review_due = False
            if self._was_started_at_home and self.trail.is_at_start:  # Escape skips the grid
                self.trail = Trail(Place(self._open_folder, "review"))
            self.action_go("review")

    def _open_answers(self) -> None:
        """Show a finished command's answers, unless the operator has begun to do something else."""
        if not (self._answers_due and self.over):
            return
        self._answers_due = False
        view, selection = self.view, self.selection
        if self.store.answers is None or view is None or view.TAB != "run" or not view.is_active:
            return
        if selection.follows_run and not (view.holds_cursor or selection.query or self.marked):
            self.trail.replace(Place(self._open_folder, "summary"))  # Escape skips the grid
            self._switch_view("summary")

    def _preload(self, name: str) -> None:
        """Build a screen ahead of time so that it opens quickly.

        Textual caches an installed screen and its layout after the first push.
        """
        self.push_screen(self.named_screen(name))
        self.pop_screen()

    def _announce_diagnostics(self) -> None:
        """Notify the operator of new errors and warnings, once for each name."""
        for group in (self.store.errors, self.store.warnings):
            for each in islice(group, self._diagnostics_seen[group.level], None):
                kind = group.level, each.name or each.text
                is_recent = (
                    each.at and self.store.clock.now() - parse_timestamp(each.at) < _RECENT_S
                )
                if self.bridge.feed.live and is_recent and kind not in self._announced:
                    self._announced.add(kind)
                    self.notify(f"{group.level}: {plain(each.describe(1))}", severity=group.level)
            self._diagnostics_seen[group.level] = len(group)

    def _alert_operator(self) -> None:
        """Ring the bell and, if the terminal supports it, send a desktop notification."""
        self.bell()
        self.write_to_terminal(terminal.notification(self._window_title(), os.environ))

    def action_suspend_process(self) -> None:
        """Suspend the console and its launcher. The run continues."""
        super().action_suspend_process()
        self._current_title = ""
        self.paint(None)

    def _window_title(self) -> str:
        if self.at_home:
            return self.title
        name = window_title(self.store, live=not self.bridge.ended)
        return in_ascii(name) if self.options.ascii else name

    def action_go(self, name: str) -> None:
        """Open a screen."""
        if name == "review" and not self.store.is_check:
            review.ask_again(self)
            return
        if name == "waves" and self.store.waves.plan is None:
            self.notify("This run has no waves.")
            return
        self.trail.visit(Place(self._open_folder, name))
        self._switch_view(name)

    def _switch_view(self, name: str) -> None:
        if (screen := self.named_screen(name)) is not self.view:
            self._set_view(screen)
            self.switch_screen(screen)  # pyright: ignore  # untyped in Textual

    def _set_view(self, screen: ConsoleScreen) -> None:
        """Make a screen the displayed one, and hand it the operator's place if it shares that."""
        self.view = screen
        if isinstance(screen, ScreenWithOutput) and screen.TAB in _TASK_OUTPUT_TABS:
            if self._reading is not None and self._reading is not screen:
                screen.output.take_over(self._reading.output)
            self._reading = screen

    def action_filter_targets(self) -> None:
        """Prompt for a target filter, on the tab that lists the targets."""
        from_tab = "run" if self.view is None else self.view.TAB
        self.action_go("run")
        go_back = cast("RunScreen", self.view).bookmark()

        def undo() -> None:
            go_back()
            self.paint(None)
            if from_tab != "run":
                self.action_go(from_tab)

        self.call_later(targets.ask, self, undo)

    def action_task_wire(self) -> None:
        """Open the wire screen, filtered to the task under the cursor."""
        row, column = self.cursor
        grid = self.store.grid
        screen = cast("WireScreen", self.named_screen("wire"))
        if 0 <= row < len(grid.rows):
            task = grid.columns[column].key if 0 <= column < len(grid.columns) else ""
            screen.filter_text = f"{grid.rows[row].target} {task}".strip()
            self.action_go("wire")

    def action_task(self, direction: int) -> None:
        """Move to the next or previous task."""
        self.move_cursor(self.cursor[0], self.store.outline.neighbour(*self.cursor, direction))

    def action_fold(self) -> None:
        """Fold the action under the cursor, or all actions if there is none."""
        if isinstance(self.screen, ReviewScreen):
            self.screen.show_steps(on=False)
        if not self.store.outline.fold(self.cursor[1]):
            self.notify("No action to fold.")
        self.paint(None)

    def action_unfold(self) -> None:
        """Unfold the action under the cursor, or all actions if there is none."""
        if isinstance(self.screen, ReviewScreen):
            self.screen.show_steps(on=True)
        self.store.outline.unfold(self.cursor[1])
        self.paint(None)

    def action_sort(self) -> None:
        """Cycle through the target sort orders."""
        self.sorting = ORDERS[(ORDERS.index(self.sorting) + 1) % len(ORDERS)]
        self.notify(f"Machines: {self.sorting}", timeout=2)
        self.paint(None)

    def action_cancel(self) -> None:
        """Ask what to cancel: the task under the cursor, its target, or the run."""
        cancel.ask(self)

    def action_cancel_run(self) -> None:
        """Ask whether to cancel the run."""
        cancel.ask_run(self)

    def action_pause(self) -> None:
        """Pause the rollout, or continue it."""
        rollout.pause_or_continue(self)

    def action_halt(self) -> None:
        """Ask whether to halt the rollout."""
        rollout.ask_halt(self)

    def action_cancelling(self) -> None:
        """Open the cancellation progress dialog."""
        if self.store.cancels.requests or self.pending:
            cancel.show(self)
        else:
            self.notify("Nothing is being cancelled.")

    async def action_retry(self) -> None:
        """Ask what to retry: the selected task, its target or all unfinished tasks."""
        await retry.ask(self)

    async def action_retry_all(self) -> None:
        """Ask whether to retry all unfinished tasks."""
        await retry.ask_all(self)

    def action_command(self) -> None:
        """Ask for a script to run on the marked targets."""
        script.ask(self)

    def show_targets(self, query: str, rows: Sequence[int] = ()) -> None:
        """Open the run screen, filtered by ``query`` or to exactly ``rows``."""
        self.action_go("run")
        targets.set_filter(self, query, rows)

    def apply_approved(self) -> None:
        """Ask whether to apply the changes selected in the review."""
        review.ask(self)

    def action_kill(self) -> None:
        """Ask the engine to kill the tasks that are being cancelled."""
        cancel.kill(self)

    def action_diff(self) -> None:
        """Show the selected task's diff."""
        row, column = self.subject
        grid = self.store.grid
        if not grid.has_cell(row, column):
            return
        action = self.store.outline.folded_builtin_at(column)
        target = grid.rows[row].target
        if action and (described := machine_lines(target, action.action, self.store.changes)):
            title = f"{grid.rows[row].name} · {grid.action_on(row, action.action)}"
            self.push_screen(TextDialog(title, described))
            return
        steps = changing_steps(self.store, row, action) if action else []
        lines: list[Parts] = []
        for step in steps or [column]:
            reader = self.bridge.reader((target, grid.columns[step].key))
            lines += [[(grid.name_on(row, step), "title")]] if steps else []
            items = reader.changed_items()
            lines += task_diff(self.store, row, step, items, whole_digests=self.options.verbose)
        self.push_screen(TextDialog(cell_title(self.store, row, column), lines))

    def action_params(self) -> None:
        """Show the selected task's params and source location."""
        task_source.show(self)

    def action_edit(self) -> None:
        """Edit the task under the cursor, and offer to continue the run."""
        fix.edit(self)

    def action_edit_plugin(self, name: str) -> None:
        """Open a plugin's script."""
        edit_in_run(self, name)
