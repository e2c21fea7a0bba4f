"""Search a whole run from a pane that shows the output of one task.

Two searches run side by side. The pane's own highlights its lines, and a match there is shown
first. The other scans the *stream*, the lines of all tasks in arrival order. It counts the matches
and steps through them, and the cursor moves to the task of each.
"""

from __future__ import annotations

from collections.abc import Callable

from preflight_tui.console.interface import Console
from preflight_tui.console.panes.output_pane import OutputPane, match_label
from preflight_tui.views.logs.log import LogReader
from preflight_tui.views.logs.search import Search
from preflight_tui.views.run_screens.action_log import ActionLog


class RunSearch:
    """The matches of a text in the output of all targets, and the current one."""

    def __init__(self, app: Console, pane: OutputPane, needle: str) -> None:
        self._app, self._pane = app, pane
        store = app.store
        self._stream = LogReader(
            app.bridge.record, store.stream, dry_run=store.is_check, scripts=store.scripts
        )
        self.matches = Search(self._stream, needle)
        self._line = -1  # of the current match, in the stream
        self.run_line_at: tuple[int, int] | None = None
        """Where the cursor stayed, if the current match is about the run and has no target."""

    @property
    def has_match(self) -> bool:
        """Whether a match has been shown."""
        return self._line >= 0

    @property
    def label(self) -> str:
        return match_label(self.matches, self._line)

    def advance(self, has_time: Callable[[], bool]) -> None:
        """Scan while ``has_time()`` is true, and show the first match."""
        self.matches.step(has_time)
        pane, had_match = self._pane, self.has_match
        if not self.has_match:
            if pane.reader is not None and pane.hit >= 0:
                self._line = pane.reader.line_in(self._stream, pane.hit)
            elif not pane.is_busy:
                self.step(-1)
        is_folded = self.has_match and isinstance(pane.reader, ActionLog)
        if is_folded and self.matches.done and not self.matches.number(self._line):
            # The one line of a folded step stands for several lines of the stream.
            self._line = self.matches.next_match(self._line, newer=True) or self._line
        if self.matches.done or self.has_match != had_match:
            pane.update_lines()

    def step(self, direction: int) -> None:
        """Show the next or the previous match."""
        line = self.matches.next_match(self._line, newer=direction > 0)
        if line is None or (event := self._stream.event_at(line)) is None:
            return
        self._line = line
        app, grid = self._app, self._app.store.grid
        if event.target:
            app.selection.reveal(grid.row_of(event.target), grid.find_column(event.task))
        reader = app.bridge.reader((event.target, event.task))
        if reader is not self._pane.reader:
            self._pane.open(reader, self._pane.subject)
            self._pane.search(self.matches.needle, wider=self)
        self._pane.show_hit(self._stream.line_in(reader, line))
        self.run_line_at = None if event.target else app.cursor
        app.paint(app.collect())
