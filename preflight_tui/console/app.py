"""The application: it moves between the project and its runs, starts runs, and exits.

The engine of a run is a separate process, so the run continues whatever happens here.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, ClassVar

from textual.binding import BindingType
from textual.screen import Screen

from preflight.errors import EXIT_BUG, EXIT_CANCELLED
from preflight.records.run_folders import RECORD_NAME, read_run
from preflight.run.link.protocol import is_listening
from preflight_tui.console.actions import cancel, rollout_again
from preflight_tui.console.actions.jobs import Jobs
from preflight_tui.console.actions.palette import Command, Commands, Palette
from preflight_tui.console.feed.source import RunSource, open_folder
from preflight_tui.console.interface import OnFailure, Options
from preflight_tui.console.keys.table import PRIORITY
from preflight_tui.console.keys.user_keys import UserKeys
from preflight_tui.console.launcher import REPORT_NAME, reopen_hint
from preflight_tui.console.run_console import RunConsole
from preflight_tui.console.screens.dialogs import ChoiceDialog
from preflight_tui.console.screens.frame import BaseScreen
from preflight_tui.console.screens.help import HelpDialog
from preflight_tui.console.trail import Place, Trail
from preflight_tui.views.run_screens import unfinished
from preflight_tui.views.run_screens.summary import exit_summary
from preflight_tui.views.store import Changes
from preflight_tui.views.text.parts import Parts

if TYPE_CHECKING:
    from preflight_tui.console.home.session import Session

_STARTING = "run"  # the group of the job that starts an engine
_REVIEWS = frozenset({"--review", "--for-review"})  # the flags of a check that ends in a review
_AFTER_TOUR = "Next, for your own machines, in an empty folder: preflight init"
_REACTION_S = 0.25  # a key that comes so soon after a new screen was meant for the old one


class ConsoleApp(RunConsole):
    """Opens on a run, or without one at home. The result is the exit code, or None on a crash."""

    COMMANDS: ClassVar = {Commands}
    ENABLE_COMMAND_PALETTE = False  # the key table binds it
    BINDINGS: ClassVar[list[BindingType]] = [*PRIORITY]

    def __init__(
        self,
        source: RunSource | None = None,
        options: Options | None = None,
        *,
        user_keys: UserKeys | None = None,
        answers: Mapping[str, str] | None = None,
        on_open: Callable[[Path | None], None] = lambda _folder: None,
    ) -> None:
        super().__init__(source, options, user_keys)
        self.jobs = Jobs(self, answers or {})
        self._on_open = on_open
        self._main_run = self._open_folder
        """The run that gives the exit code: the last one started, or opened from home."""
        self._main_code = 0
        self._escape_stops_until = 0.0
        self._due_diff: tuple[Path, str, str] | None = None  # a run, a target and a task
        self._visited: set[Path] = set()
        self._earlier_summaries: list[str] = []

    @cached_property
    def home(self) -> Session:
        """The project, loaded on first use so that a run opens without it."""
        from preflight_tui.console.home import tabs

        return tabs.open_project(self, self.jobs)

    async def on_mount(self) -> None:
        """Open the first screen."""
        # Each running command occupies a thread, and the default is only six on two cores.
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(max_workers=128))
        if self.at_home:
            await self.push_screen(self.home.enter())
            self.paint(None)
        else:
            screen = self.named_screen("run")
            self._set_view(screen)
            await self.push_screen(screen)
            self.follow_run()
        self.start_input()

    def follow_run(self) -> None:
        super().follow_run()
        if self._open_folder is not None and self.bridge.feed.live:
            self.jobs.sudo.follow(self._open_folder, may_ask=True)

    def redraw(self) -> None:
        if not self.is_running or not self.screen_stack:
            return
        if self.at_home:
            self.home.redraw()
        else:
            self.paint(None)

    def job_notice(self) -> Parts:
        text = self.jobs.activities.get(_STARTING)
        return [(f"{text}…", "checking")] if text else []

    def start_run(self, argv: list[str], on_failure: OnFailure | None = None) -> None:
        async def start() -> None:
            result = await self.jobs.run_child(argv)
            if not isinstance(result, Path):
                kind = "retry" if argv[0] == "retry" else "run"
                if on_failure is None or result.code == EXIT_CANCELLED:
                    self.jobs.show_failure(f"The {kind} did not start", result)
                else:
                    on_failure(result)
                return
            if not self.at_home:
                self._earlier_summaries += self._summary(has_next_run=True)
            self._was_started_at_home = self.at_home
            # Each of these takes the place of the finished run that it continues.
            continues = argv[0] == "retry" or "--reviewed" in argv or "--for-run" in argv
            self._go_on_to(result, "run", anew=continues and self.over)
            self._open(result, review=not _REVIEWS.isdisjoint(argv), is_main=True)
            self._escape_stops_until = math.inf
            self.call_after_refresh(shown)

        def shown() -> None:
            self._escape_stops_until = time.monotonic() + _REACTION_S

        if not self.at_home and unfinished.password_rejected(self.store):
            self.jobs.forget_secret_vars()
        self.jobs.start(_STARTING, "starting the run", start)

    def show_run(self, folder: Path, target: str = "", *, task: str = "", tab: str = "run") -> None:
        if folder.absolute() != self._open_folder:
            target = target or ("" if self.at_home else self.selection.selected)
            self._left_runs.pop(folder.absolute(), None)
            self._go_on_to(folder, tab)
            self._open(folder, target=target, task=task, is_main=self.at_home)
            return
        if self.at_home:
            self._main_run = self._open_folder
        self.selection.select_target(target, task)
        self._go_on_to(folder, self.trail.current.screen if self.at_home and not target else tab)
        self._enter_run()

    def show_diff(self, folder: Path, target: str, task: str) -> None:
        self.show_run(folder, target, task=task)
        self._due_diff = folder.absolute(), target, task
        self.paint(None)

    def paint(self, changes: Changes | None) -> None:
        super().paint(changes)
        if self._due_diff is not None:
            self._open_due_diff(*self._due_diff)

    def _open_due_diff(self, folder: Path, target: str, task: str) -> None:
        """Open the diff once it was read, unless the operator has gone elsewhere meanwhile."""
        if self.at_home or folder != self._open_folder or len(self.screen_stack) > 2:
            self._due_diff = None
            return
        grid = self.store.grid
        cell = grid.details.get((grid.locate(target)[0], grid.find_column(task)))
        if self.over or (cell is not None and cell.changes):
            self._due_diff = None
            self.selection.select_target(target, task)
            self.action_diff()

    def _go_on_to(self, folder: Path, screen: str, *, anew: bool = False) -> None:
        """Extend the trail. From home, or ``anew``, begin another."""
        place = Place(folder.absolute(), screen)
        if self.at_home or anew:
            self.trail = Trail(place)
        else:
            self.trail.visit(place)

    def _open(
        self, folder: Path, *, target: str = "", task: str = "", review: bool = False, is_main: bool
    ) -> None:
        if self._open_folder == self._main_run:
            self._main_code = self._run_code()
        if is_main:
            self._main_run, self._main_code = folder.absolute(), 0
        if self._open_folder is not None:
            self._visited.add(self._open_folder)
        options = self.options._replace(
            run_id=folder.name,
            record=str(folder / RECORD_NAME),
            replay=False,
            review=review,
            target=target,
            task=task,
        )
        self.replace_run(open_folder(folder, preload=True), options)
        self._enter_run()
        self.follow_run()

    def _enter_run(self) -> None:
        """Display the screen at the end of the trail."""
        self.at_home = False
        self.crash_report = self.options.run_folder / REPORT_NAME
        self._on_open(self._open_folder)
        screen = self.named_screen(self.trail.current.screen)
        self._set_view(screen)
        self._switch_to(screen)

    def action_home_screen(self) -> None:
        """Switch to the project. The run continues, and is kept as it is displayed."""
        if not self.options.record:
            self.notify("A recorded scenario has no project.")
            return
        self.view = None
        self.at_home, self.quit_when_over = True, False
        self.crash_report = self.options.report
        self.jobs.answers.clear()
        self._earlier_summaries.clear()
        self._on_open(None)
        self._switch_to(self.home.enter())

    def inspect_in_project(self, plugin: str) -> None:
        from preflight_tui.console.home.plugins import report_start  # slow import

        self.jobs.start(
            f"plugin {plugin}", f"starting {plugin}", lambda: report_start(self, self.home, plugin)
        )

    def _switch_to(self, screen: Screen[None]) -> None:
        """Close any dialogs and replace the full screen."""
        while len(self.screen_stack) > 2:  # the first is Textual's default screen
            self.pop_screen()
        self.switch_screen(screen)  # pyright: ignore  # untyped in Textual
        self.paint(None)

    def action_step_back(self) -> None:
        """Handle Escape: stop a start, undo a step within the screen, or retrace the trail."""
        if self.view is None:
            self.home.back()
        elif _STARTING in self.jobs.activities:
            self.jobs.stop(_STARTING)
        elif time.monotonic() < self._escape_stops_until and not self.over:
            self._escape_stops_until = 0.0
            self.jobs.stop_new_run()
        elif (undo := self.view.undo_step()) is not None:
            undo()
            self.paint(None)
        else:
            self._retrace()

    def _retrace(self) -> None:
        """Return to the previous screen whose run still has a record, or else home."""
        here = self.trail.current
        while (place := self.trail.back()) is not None:
            if place.folder == self._open_folder:
                self._switch_view(place.screen)
                return
            if place.folder is not None and (place.folder / RECORD_NAME).exists():
                self._open(place.folder, is_main=False)
                return
        self.trail = Trail(here)
        if self.options.record:
            self.action_home_screen()

    def action_help(self) -> None:
        """Show the keys, beginning with those of the current screen or dialog."""
        if not isinstance(self.screen, HelpDialog):
            self.push_screen(HelpDialog(self.screen, self.key_overrides, at_home=self.at_home))

    def action_command_palette(self) -> None:
        if not isinstance(self.screen, Palette):
            self.push_screen(Palette())

    async def named_commands(self) -> list[Command]:
        """Return the palette's entries for the project, which a recorded scenario does not have."""
        if not self.at_home and not self.options.record:
            return []
        from preflight_tui.console.home.jump import project_commands

        reports = [
            Command(f"report: {title}", partial(self._show_report, title))
            for title in reversed(self.jobs.reports)
        ]
        return [*reports, *await project_commands(self.home)]

    def _show_report(self, title: str) -> None:
        self.push_screen(self.jobs.reports[title]())

    async def action_machine_menu(self) -> None:
        """Open the menu of the marked or selected machines of the run."""
        from preflight_tui.console.home.run_menu import open_run_menu  # slow import

        await open_run_menu(self, lambda: self.home)

    def action_interrupt(self) -> None:
        """Handle Ctrl-C: stop background work, or else quit or cancel the displayed run."""
        is_working = self.jobs.activities if self.at_home else _STARTING in self.jobs.activities
        if is_working and isinstance(self.screen, BaseScreen):
            self.action_step_back()
        elif self.at_home:
            self.finish()
        else:
            cancel.interrupt(self)

    def action_leave(self) -> None:
        """Quit, asking first if the displayed run is still active."""
        if self.at_home or not self.active:
            self.finish()
        elif not isinstance(self.screen, ChoiceDialog):
            cancel.ask_leave(self)

    def finish(self, code: int | None = None) -> None:
        if self._open_folder == self._main_run:
            self._main_code = self._run_code() if code is None else code
            if not self.at_home:
                self.exit(self._main_code)
                return
        recorded = _recorded_code(self._main_run)
        self.exit(self._main_code if recorded is None else recorded)

    def _run_code(self) -> int:
        """Return the open run's exit code: 0 while it runs, and 70 if its engine died."""
        if (finished := self.store.grid.finished) is not None:
            return finished.exit_code
        if self._open_folder is not None and not self.bridge.feed.live:  # not read to its end
            recorded = _recorded_code(self._open_folder)
            return EXIT_BUG if recorded is None else recorded
        return EXIT_BUG if self.bridge.ended else 0

    def closing_lines(self) -> list[str]:
        """Return what to print on exit: the displayed run's result, and the other live runs."""
        others = self._visited - {self._open_folder}
        is_tour = self.tip is not None
        if (self.at_home or is_tour) and self._open_folder is not None:
            others.add(self._open_folder)
        hints = [reopen_hint(folder) for folder in sorted(others) if is_listening(folder)]
        if is_tour:  # its results concern no real machine
            return [*hints, _AFTER_TOUR]
        return hints if self.at_home else [*self._earlier_summaries, *self._summary(), *hints]

    def _summary(self, *, has_next_run: bool = False) -> list[str]:
        return exit_summary(
            self.store,
            self.options.record_display_path,
            self.options.run_id,
            disconnected=self.bridge.ended,
            replay=not self.bridge.feed.live,
            cancelled="" in self.pending,
            has_next_run=has_next_run,
            next_command=rollout_again.command(self.store, self.options.run_folder),
            partly_retried=self.partly_retried_run(),
        )


def _recorded_code(folder: Path | None) -> int | None:
    with suppress(OSError):
        if folder is not None and (finished := read_run(folder).finished) is not None:
            return finished.exit_code
    return None
