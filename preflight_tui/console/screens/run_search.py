"""Search a whole run from a pane that shows one *log*, the output of one task on one target.

Two searches run side by side. The pane's own highlights its lines and steps through them. The other
scans the *stream*, the lines of all logs in arrival order. It counts the matches, and knows which
other logs have any. A step moves to the next such log once each match of this log has been shown.
"""

from __future__ import annotations

from collections.abc import Callable

from preflight.events import AnyEvent
from preflight_tui.console.interface import Console
from preflight_tui.console.panes.output_pane import OutputPane, match_label
from preflight_tui.views.logs.log import LogReader, LogRow
from preflight_tui.views.logs.search import Search
from preflight_tui.views.run_screens.action_log import ActionLog


class _Stream(LogReader):
    def rows_of(self, event: AnyEvent) -> list[LogRow]:
        """Name the log on an event's first row, where the search looks for it."""
        rows = super().rows_of(event)
        if rows:
            rows[0] = rows[0]._replace(key=(event.target, event.task))
        return rows


class RunSearch:
    """The matches of a text in the output of all targets.

    With ``has_match``, it continues a search of the pane, and so does not move to a first match.
    """

    def __init__(self, app: Console, needle: str, *, has_match: bool = False) -> None:
        self._app = app
        store = app.store
        self._stream = _Stream(
            app.bridge.record, store.stream, dry_run=store.is_check, scripts=store.scripts
        )
        self.matches = Search(self._stream, needle)
        self.has_match = has_match
        """Whether a match has been shown."""
        self.run_line_at: tuple[int, int] | None = None
        """Where the cursor stayed, if the current match is about the run and has no target."""
        self._shown: set[int] = set()  # the matches of this log that have been current
        self._furthest: dict[int, int] = {}  # the last of these that each direction has added
        self._way_back = (-1, 0)  # the match and the direction that undo the step into this log

    @property
    def is_ready(self) -> bool:
        """Whether it is known which logs have matches."""
        return self.matches.has_reached_start

    def label(self, pane: OutputPane) -> str:
        return match_label(self.matches, self._current_line(pane))

    def _current_line(self, pane: OutputPane) -> int:
        """Return the pane's current match as a line of the stream, or -1."""
        if pane.reader is None or pane.hit < 0:
            return -1
        line = pane.reader.line_in(self._stream, pane.hit)
        if isinstance(pane.reader, ActionLog) and not self.matches.number(line):
            # The one line of a folded step stands for several lines of the stream.
            return self.matches.next_match(line, newer=True) or line
        return line

    def advance(self, pane: OutputPane, has_time: Callable[[], bool]) -> None:
        """Scan while ``has_time()`` is true, and show the first match."""
        self.matches.step(has_time)
        had_match = self.has_match
        self.has_match |= pane.hit >= 0
        has_none_here = not self.has_match and (pane.find is None or pane.find.done)
        if has_none_here and (line := self._first_match_elsewhere(pane)) is not None:
            self._show(pane, line)
        if self.matches.done or self.has_match != had_match:
            pane.update_lines()

    def _first_match_elsewhere(self, pane: OutputPane) -> int | None:
        """Return the run's newest match if the pane follows, or else the first after its view."""
        if pane.viewport.follow or not pane.reader:
            return self.matches.next_match(0, newer=False)
        return self.matches.first_match_from(pane.reader.line_in(self._stream, pane.viewport.first))

    def step(self, pane: OutputPane, direction: int) -> None:
        """Show the next or the previous match."""
        if pane.hit >= 0 and not self._shown:
            self._shown, self._furthest = {pane.hit}, {1: pane.hit, -1: pane.hit}
        line = pane.next_hit(direction)
        if line is None or self._is_finished_with(pane, direction):
            elsewhere = self._match_in_next_log(pane, direction)
            if elsewhere is not None:
                self._show(pane, elsewhere)
                self._way_back = pane.hit, -direction
                return
        if line is not None:
            if self._shown and line not in self._shown:
                self._shown.add(line)
                self._furthest[direction] = line
            pane.show_hit(line)

    def _is_finished_with(self, pane: OutputPane, direction: int) -> bool:
        """Return whether a step leaves the pane's log, instead of wrapping around within it."""
        if pane.find is None or not pane.is_at_hit:
            return False
        if (pane.hit, direction) == self._way_back:
            return True
        furthest = self._furthest[direction]
        is_furthest = pane.hit == furthest or not pane.find.number(furthest)  # if it was rewritten
        return is_furthest and len(self._shown) >= pane.find.count

    def _match_in_next_log(self, pane: OutputPane, direction: int) -> int | None:
        """Return the first match of the next log, or the last match of the previous log.

        The logs are in the order of their first matches. None means that no other log has one.
        """
        extents = self.matches.extents
        logs = sorted(extents, key=extents.__getitem__, reverse=direction < 0)
        current = self._current_line(pane)
        event = self._stream.event_at(current) if current >= 0 else None
        if event is not None and (here := (event.target, event.task)) in extents:
            at = logs.index(here)
            logs = logs[at + 1 :] + logs[:at]
            if isinstance(pane.reader, ActionLog):  # unfolded, the step may have more matches
                logs.append(here)
        lines = (line for log in logs for line in extents[log][::direction])
        return next(filter(self.matches.number, lines), None)  # a line may have been rewritten

    def _show(self, pane: OutputPane, line: int) -> None:
        """Move the cursor to the log that has a line of the stream, and show that line."""
        if (event := self._stream.event_at(line)) is None:
            return
        self.has_match, self._shown = True, set()
        app, grid = self._app, self._app.store.grid
        if event.target:
            app.selection.reveal(grid.row_of(event.target), grid.find_column(event.task))
        reader = app.bridge.reader((event.target, event.task))
        if reader is not pane.reader:
            pane.open(reader, pane.subject)
            pane.search(self.matches.needle, wider=self)
        pane.show_hit(self._stream.line_in(reader, line))
        self.run_line_at = None if event.target else app.cursor
        app.paint(app.collect())
