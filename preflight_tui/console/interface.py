"""The console's options, and the application interface used by screens, panes and actions."""

from __future__ import annotations

import os
from abc import abstractmethod
from collections.abc import Callable, Sequence
from datetime import UTC, tzinfo
from pathlib import Path
from typing import NamedTuple, cast

from textual.app import App
from textual.dom import DOMNode
from textual.notifications import SeverityLevel
from textual.screen import Screen

from preflight_tui.console.cursor import Cursor
from preflight_tui.console.engine_process import ChildExit
from preflight_tui.console.feed.bridge import Bridge
from preflight_tui.console.pictures.graphics import Graphics
from preflight_tui.console.trail import Trail
from preflight_tui.views.run_screens.detail import Order
from preflight_tui.views.store import Changes, Store
from preflight_tui.views.text.parts import Parts

OnFailure = Callable[[ChildExit], None]
"""Replaces the report of a run that did not start."""


class Options(NamedTuple):
    """The console's start-up options, and those of the open run."""

    ascii: bool = False
    """Whether to draw symbols and borders in ASCII."""
    letters: bool = False
    """Whether to keep non-ASCII letters in ASCII mode, as on the Linux console."""
    zone: tzinfo | None = UTC
    """The time zone for display. None is local time."""
    theme: str = ""
    verbose: bool = False
    """Whether ``-v`` was given, so that diffs show whole digests."""
    adapt_colours: bool = False
    """Whether to adapt the themes to the terminal. Screenshots always have true colour."""
    report: Path | None = None
    """Where a crash is reported while no run is displayed."""
    run_id: str = ""
    record: str = ""
    replay: bool = False
    """Whether a past run is being replayed with its original timing."""
    review: bool = False
    """Whether to open the review screen when the check finishes."""
    target: str = ""
    """The target to select initially."""
    task: str = ""
    """The key of the task to select on that target."""
    executable_location: Path = Path()
    """The folder of the program that the operator started, which is searched for plugins."""

    @property
    def run_folder(self) -> Path:
        """The absolute path of the run's directory."""
        return Path(self.record).parent.absolute()

    @property
    def record_display_path(self) -> str:
        return display_path(self.record) if self.record else ""


def display_path(path: str | Path) -> str:
    """Return a path relative to the working directory if it is inside it, otherwise unchanged."""
    try:
        relative = os.path.relpath(path)
    except (OSError, ValueError):  # the working directory is gone, or on another drive
        return str(path)
    return str(path) if relative.startswith("..") else relative


class Console(App[int]):
    """The part of ``ConsoleApp`` that lower layers may use without importing it."""

    store: Store
    bridge: Bridge
    options: Options
    graphics: Graphics
    at_home: bool
    """Whether the project is displayed instead of a run."""
    key_overrides: dict[str, str]
    """The user's key overrides by action ID."""
    pending: dict[str, float]
    """The unacknowledged cancel paths and when each was sent."""
    notice: Parts
    tip: Callable[[], Parts] | None = None
    """Returns the line with the next step of the demo's tour, while there is a tour."""
    sorting: Order
    selection: Cursor
    """The cursor and the target filter."""
    marked: set[str]
    """The targets that the next cancel, retry or script applies to."""
    typical_duration_s: float
    """The typical duration of similar runs, or 0.0 if unknown."""
    partly_retried_run: Callable[[], str]
    """Returns the ID of the run that this one partly retried, if it has unfinished tasks."""
    retry_error: Callable[[], str]
    monotonic: Callable[[], float]
    quit_when_over: bool
    kill_requested: bool
    seen_question: int
    """The sequence number of the last question of a rollout that the operator was shown."""
    trail: Trail
    searches: list[str]
    """The searches of this session, oldest first."""

    @property
    @abstractmethod
    def subject(self) -> tuple[int, int]:
        """The row and column that key actions apply to."""

    @property
    @abstractmethod
    def subject_rows(self) -> Sequence[int]:
        """The rows that share the selected failure, on a screen that groups them."""

    @abstractmethod
    def paint(self, changes: Changes | None) -> None:
        """Update the visible screens. None redraws everything."""

    @abstractmethod
    def collect(self) -> Changes:
        """Return the changes accumulated since the last paint."""

    @abstractmethod
    def collect_garbage(self) -> None:
        """Run a full collection if one is due and the operator is not typing."""

    @abstractmethod
    def idle_s(self) -> float:
        """Return the seconds since the last key or click."""

    @abstractmethod
    def toast(
        self, *lines: Parts, severity: SeverityLevel = "information", timeout: float | None = None
    ) -> None:
        """Notify with sanitized lines, whose hints can be clicked."""

    @abstractmethod
    def redraw(self) -> None:
        """Update the visible screen, be it the project's or a run's."""

    @abstractmethod
    def start_run(self, argv: list[str], on_failure: OnFailure | None = None) -> None:
        """Start an engine with a command line and open its run, or show why it did not start."""

    @abstractmethod
    def finish(self, code: int | None = None) -> None:
        """Exit with the code of the run that was started last. ``code`` replaces the open run's."""

    @property
    @abstractmethod
    def active(self) -> bool:
        """Whether the run is in progress and its engine accepts requests."""

    @property
    @abstractmethod
    def cursor(self) -> tuple[int, int]:
        """The row and column under the cursor."""

    @property
    @abstractmethod
    def over(self) -> bool:
        """Whether the run has finished or its event stream has ended."""

    @abstractmethod
    def move_cursor(self, row: int, column: int | None, *, pin: bool = True) -> None:
        """Move the cursor to a cell and display it."""

    @abstractmethod
    def action_go(self, name: str) -> None:
        """Open a screen."""

    @abstractmethod
    def named_screen(self, name: str) -> Screen[None]:
        """Return a screen of the open run."""

    @abstractmethod
    def show_targets(self, query: str, rows: Sequence[int] = ()) -> None:
        """Open the run screen, filtered by ``query`` or to exactly ``rows``."""

    @abstractmethod
    def apply_approved(self) -> None:
        """Ask whether to apply the changes selected in the review."""

    @abstractmethod
    def action_home_screen(self) -> None:
        """Switch to the project."""

    @abstractmethod
    def inspect_in_project(self, plugin: str) -> None:
        """Start a plugin of the project without an engine, and report the result."""

    @abstractmethod
    def show_run(self, folder: Path, target: str = "", *, task: str = "", tab: str = "run") -> None:
        """Show a run, with ``target`` and ``task`` selected. The run that was open continues."""

    def show_diff(self, folder: Path, target: str, task: str) -> None:
        """Show a run, and above it the diff of ``task`` on ``target``."""


def console(node: DOMNode) -> Console:
    """Return the application that a widget belongs to."""
    return cast("Console", node.app)  # pyright: ignore[reportUnknownMemberType]  # untyped in Textual
