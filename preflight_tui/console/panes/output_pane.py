"""The output pane: a scrolling view of the record that reads only the lines it displays.

A task's output can be very long, so the pane never holds all of it. The *reader* fetches lines from
the run's record on demand, and an optional *filter* selects some of them. Filtering and searching
proceed in small slices (:meth:`OutputPane.advance`), so that keys stay responsive.

``output_state.py`` defines the pane's states, and its coordinates: origins, lines and rows.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable
from copy import copy
from datetime import UTC, tzinfo
from typing import NamedTuple

from rich.segment import Segment
from textual import events
from textual.message import Message
from textual.selection import Selection
from textual.strip import Strip

from preflight_tui.console.keys.table import bindings
from preflight_tui.console.panes.base import Pane, wrap
from preflight_tui.console.panes.output_cause import DisplayedRows, gap_label, with_cause, with_gap
from preflight_tui.console.panes.output_line import (
    HIT_NOW,
    MAX_CELLS,
    TIMES,
    Hit,
    WrappedLine,
    find_styled,
    is_underline,
    row_strips,
    stamp_text,
    with_marked_text,
)
from preflight_tui.console.panes.output_selection import (
    Drag,
    SelectedLines,
    as_written,
    with_overlay,
)
from preflight_tui.console.panes.output_state import (
    NOWHERE,
    Anchor,
    Finding,
    Line,
    ViewState,
    WaitingKeys,
    WiderSearch,
    Y,
)
from preflight_tui.console.panes.viewport import Viewport
from preflight_tui.views.logs.cause import CauseSearch
from preflight_tui.views.logs.log import Lines, LogReader, LogRow
from preflight_tui.views.logs.search import Filter, Search
from preflight_tui.views.run_screens.action_log import ActionLog
from preflight_tui.views.tasks.grid import Cell
from preflight_tui.views.text.parts import Part, Parts, clickable
from preflight_tui.views.text.sanitize import plain, plain_output

_MAX_CACHED_LINES = 512
_MIN_WIDTH_FOR_TIME = 48  # in a narrower pane, timestamps would leave too little for the text
_MIN_WIDTH_FOR_CLOCK = 84  # in a narrower pane, they show only on request
_MIN_HEIGHT_FOR_QUOTE = 12  # in a lower pane, an error does not repeat the line that is marked


class SavedView(NamedTuple):
    """The operator's place: the position, the search, the filter and the selection."""

    state: ViewState
    viewport: Viewport


class _Painted:
    """What the pane last displayed, so that it repaints and reports only what has changed."""

    def __init__(self) -> None:
        self.lines: OrderedDict[tuple[Line, int], WrappedLine] = OrderedDict()
        """The recently wrapped lines, by line and width."""
        self.rows: dict[Y, Strip] = {}
        self.length = 0
        self.revision = 0
        self.mode: tuple[bool, bool] = False, True
        """Whether there was a selection, and whether the view followed."""


class OutputPane(Pane, can_focus=True):
    """Displays a reader's lines and follows the end until the operator scrolls up."""

    BACK_KEY = "nav.back"
    BINDINGS = bindings("log")
    ALLOW_SELECT = True

    class ModeChanged(Message):
        """A selection or following has begun or ended, so other keys apply."""

    def __init__(self, *, zone: tzinfo | None = UTC, id: str | None = None) -> None:
        super().__init__(id=id)
        self.viewport = Viewport(lambda line: len(self._line(line).strips))
        self.wrap = True
        self.subject = "Output"
        self.empty = ""
        self.start_at = 0.0
        self.has_ended = False
        """Whether no more lines can arrive, so that there is nothing to follow."""
        self.margin: Callable[[LogRow, int], str] = lambda _row, _width: ""
        """Returns what stands between a line's time and its kind, in a pane of a given width."""
        self._zone = zone
        self._chosen_time = ""
        self._state = ViewState()
        self._waiting = WaitingKeys()
        self._painted = _Painted()

    @property
    def reader(self) -> LogReader | None:
        """The unfiltered source of lines."""
        return self._state.reader

    @property
    def filter(self) -> Filter | None:
        return self._state.filter

    @property
    def lines(self) -> Lines | None:
        """The lines to display, after any filter."""
        return self._state.lines

    @property
    def find(self) -> Search | None:
        """The search of the pane's own lines."""
        return self._state.finding.search

    @property
    def wider(self) -> WiderSearch[OutputPane] | None:
        return self._state.finding.wider

    @wider.setter
    def wider(self, search: WiderSearch[OutputPane] | None) -> None:
        self._state.finding.wider = search

    @property
    def hit(self) -> Line:
        """The line of the current match, or ``NOWHERE``."""
        origin = self._state.finding.hit
        return self.lines.nearest(origin) if self.lines and origin != NOWHERE else NOWHERE

    @property
    def selected(self) -> SelectedLines | None:
        """The selected lines, if any."""
        origins = self._state.selecting.origins
        if origins is None or not self.lines or self._state.awaits_filter:
            return None
        anchor, cursor = origins
        return SelectedLines(self.lines.nearest(anchor), self.lines.nearest(cursor))

    def unselect(self) -> None:
        """End the selection, but not the search."""
        self._state.selecting.forget()
        self.update_lines(force=True)

    @property
    def time(self) -> str:
        """The timestamp mode."""
        is_narrow = self.size.width < _MIN_WIDTH_FOR_CLOCK
        return self._chosen_time or ("off" if is_narrow else "clock")

    def open(self, reader: LogReader | None, subject: str) -> None:
        """Switch to the end of another reader, keeping the filter and clearing the search."""
        self.subject = subject
        if reader is self.reader:
            return
        state = self._state
        if reader is not None and state.reader is not None and reader.has_lines_of(state.reader):
            state.reader = reader  # the bridge has dropped the old one from its cache
            return
        text = state.filter_text
        state.reader = reader
        state.filter = Filter(reader, text) if reader is not None and text else None
        state.last_mark, state.cause = NOWHERE, None
        state.selecting.forget()
        self._waiting = WaitingKeys()
        self._follow_end()
        self.search("")

    def show_cause(self, task: Cell) -> None:
        """Mark the line that the task's error quotes, and keep it in view while following."""
        state, reader, error = self._state, self.reader, task.error
        if error == (state.cause.error if state.cause else ""):
            return
        if not reader or reader.row(len(reader) - 1).kind == "missing":
            return  # the next call may find the log in the record
        state.cause = CauseSearch(reader, error, task.error_parts) if error else None
        self.redraw()

    @property
    def _displayed(self) -> DisplayedRows:
        """The viewport's rows, with the cause above them if the whole log's end is followed."""
        cause, shown = self._state.cause, self.viewport.shown
        is_at_end = self.viewport.follow and self.filter is None
        if cause is None or cause.line is None or not is_at_end:
            return DisplayedRows(shown)
        return with_cause(shown, cause.line, len(self._line(cause.line).strips))

    def set_filter(self, text: str) -> None:
        """Filter the lines by a query, keeping the operator's place. "" removes the filter."""
        state = self._state
        text = text if text.strip() else ""
        if state.reader is None or text == state.filter_text:
            return
        self._hold_place()
        state.set_filter(text)
        anchor = state.place.anchor
        if anchor and anchor.was_following and not state.shows(anchor.origin):
            self._follow_end()
        self._waiting.next_mark = False
        self.redraw()

    def _hold_place(self) -> None:
        """Choose the anchor, before a change after which the rows will show other lines."""
        place, lines, viewport = self._state.place, self.lines, self.viewport
        if not place.pending:
            rows = [(lines.origin(line), piece) for line, piece in viewport.shown] if lines else []
            place.hold(rows, self._state.selecting.last, is_following=viewport.follow)
        if place.pending:
            viewport.follow = False

    def _follow_end(self) -> None:
        self._state.place.release()
        self.viewport.edge(at_end=True)

    def _place(self, anchor: Anchor, lines: Lines) -> None:
        """Scroll the anchor to its row, or to the middle if the pane has no such row."""
        place = self._state.place
        line, (width, height) = lines.nearest(anchor.origin), self.size
        strips = self._line(line).strips
        piece = min(anchor.piece, len(strips) - 1) if lines.origin(line) == anchor.origin else 0
        above = anchor.y
        if above is None or line == self.hit:
            hit_piece, start, end = find_styled(strips, self.named_style(HIT_NOW))
            if start < place.x_offset or end > place.x_offset + width:
                place.x_offset = max(0, start - width // 2)
            above = None if above is None else above + hit_piece - piece
            piece = hit_piece
        if above is None or not 0 <= above < height:
            above = height // 2
        self.viewport.go_to(line, piece, above=above)
        self.viewport.fit(self._painted.length, height)
        if self._state.is_filtering:
            return
        place.settle(anchor)
        if anchor.was_following and self.viewport.last == self._painted.length - 1:
            self._follow_end()

    def search(self, needle: str, *, wider: WiderSearch[OutputPane] | None = None) -> None:
        """Find ``needle``; an empty one ends the search."""
        search = Search(self.lines, needle) if needle and self.lines is not None else None
        self._state.finding = Finding(search, wider, is_seeking=search is not None)
        self._state.selecting.origins = None
        self._waiting.hit_steps = []
        self.redraw()

    def save(self) -> SavedView:
        """Return what :meth:`restore` needs."""
        return SavedView(self._state.copy(), copy(self.viewport))

    def restore(self, view: SavedView) -> None:
        """Put the view back as it was, in this pane or in another."""
        self._state = view.state.copy()
        self.viewport.assume(view.viewport)
        self._waiting.hit_steps = []
        if self.is_mounted:
            self.redraw()

    def take_over(self, other: OutputPane) -> None:
        """Continue where the operator was reading in another pane."""
        self.wrap, self._chosen_time = other.wrap, other._chosen_time
        self.restore(other.save())

    def select(self, line: Line, *, extend: bool = False) -> None:
        """Select a line, or all up to it, and bring it into view."""
        if self.selected is None:
            self._state.selecting.followed_at = self.viewport.shown if self.viewport.follow else []
        line = max(0, min(line, self._painted.length - 1))
        self._state.place.release()
        self.viewport.reveal(line, self.size.height)
        self._set_selection(line, extend=extend)
        self.update_lines(force=True)

    def _set_selection(self, line: Line, *, extend: bool = False) -> None:
        if not self.lines or line < 0:
            return
        self._state.selecting.move_to(self.lines.origin(line), extend=extend)
        if self.text_selection is not None:  # a drag, which the copy key would prefer
            self.screen.clear_selection()

    def end_selection(self) -> None:
        """End the selection and the search. Follow again if only selecting had stopped that."""
        followed_at = self._state.selecting.followed_at
        if self.find is None and followed_at and followed_at[:1] == self.viewport.shown[:1]:
            self._follow_end()
        self.search("")

    @property
    def is_busy(self) -> bool:
        """Whether a filter or search still has work to do."""
        if self._waiting.hit_steps:
            return True
        scans = self.filter, self.find, self._state.cause
        return any(scan is not None and not scan.done for scan in scans)

    def advance(self, more: Callable[[], bool]) -> None:
        """Continue filtering and searching while ``more()`` is true."""
        if self.filter is not None and not self.filter.done:
            renumberings = self.filter.renumberings
            self.filter.step(more)
            if self.filter.renumberings != renumberings and self.find is not None:
                # The search's matches have moved.
                self._state.finding.search = Search(self.filter, self.find.needle)
            self.update_lines(force=not len(self.filter))  # refresh the placeholder
            if self._waiting.next_mark and self.filter.done:
                self.next_mark()
        if self.find is not None and not self.find.done:
            self.find.step(more)
            if self.find.done:  # painting each count on the way would take as long as the scan
                self._update_border()
        if (cause := self._state.cause) is not None and not cause.done:
            cause.step(more)
            if cause.done:
                self.redraw()
        if self._state.finding.is_seeking and (line := self._first_match()) is not None:
            self.show_hit(line)
        steps, self._waiting.hit_steps = self._waiting.hit_steps, []
        for direction in steps:
            self.action_hit(direction)

    def _first_match(self) -> Line | None:
        """Return the newest match if following, or else the first from the top row on."""
        if self.find is None or not self.find.count or self._state.is_filtering:
            return None
        if self.viewport.follow:
            return self.find.next_match(0, newer=False)
        return self.find.first_match_from(self.viewport.first)

    def redraw(self) -> None:
        """Discard the cached lines and repaint."""
        self._painted.lines.clear()
        self.update_lines(force=True)

    def update_lines(self, *, force: bool = False) -> None:
        """Repaint the rows that changed since the last call."""
        state, painted, lines = self._state, self._painted, self.lines
        if self.size != state.place.size:
            state.place.size, force = self.size, True
            if not self.viewport.follow:
                self._hold_place()
        length = 0 if lines is None or state.awaits_filter else len(lines)
        if lines is not None and lines.revision != painted.revision:
            if lines.rewritten_since(painted.revision):
                painted.lines.clear()
                force = True
            painted.revision = lines.revision
        anchor = state.place.pending
        if length != painted.length or force or anchor:
            painted.length = length
            if anchor and lines and length and self.size.area:
                self._place(anchor, lines)
            self.viewport.fit(length, self.size.height)
            if self.viewport.follow and self.viewport.shown and not self._is_selection_visible:
                state.selecting.origins = None  # new output has pushed it away
            mode = state.selecting.origins is not None, self.viewport.follow
            if mode != painted.mode:
                painted.mode = mode
                self.post_message(self.ModeChanged())
            width, rows = self.size.width, painted.rows.items()
            self.repaint_rows([y for y, old in rows if self._visible(y, width) != old])
        self._update_border()

    def _update_border(self) -> None:
        """Update the title and the counts in the border."""
        parts = _count_labels(self.reader, self.filter)
        if self.find is not None:
            label = self.wider.label(self) if self.wider else match_label(self.find, self.hit)
            parts.insert(0, label)
        if self.selected is not None and self.selected != (self.hit, self.hit):
            parts.append(f"{len(self.selected.lines)} selected")
        if skipped := self._displayed.skipped:
            parts.append(f"{_number(skipped)} skipped")
        follow = self.viewport.follow
        if (below := self._painted.length - self.viewport.last - 1) > 0 and not follow:
            parts.append(f"{below} below")
        paused = clickable(f"paused, {self.key('log.follow')} follows", "", "log.follow")
        hints = [self.hint("run.unfold", "steps")] if isinstance(self.reader, ActionLog) else []
        following = ("END" if self.has_ended else "FOLLOW", "")
        self.frame(self.subject, " · ".join(parts), [*hints, following if follow else paused])

    def action_vertical(self, direction: int) -> None:
        """Move the selection, or else the view, a line up or down."""
        if self.selected is None:
            self._scroll(direction)
        else:
            self.select(self.selected.cursor + direction)

    def action_extend(self, direction: int) -> None:
        """Extend the selection by a line."""
        if self.selected is not None:
            self.select(self.selected.cursor + direction, extend=True)

    def action_select_line(self) -> None:
        """Select the last line if following, or else the top one, unless a selection is in view."""
        if self.viewport.shown and not self._is_selection_visible:
            self.select(self._current_line)

    def action_horizontal(self, direction: int) -> None:
        """Scroll sideways, unless the lines are wrapped."""
        if not self.wrap:
            self._state.place.x_offset = max(0, self._state.place.x_offset + direction * 16)
            self.refresh()

    def action_page(self, direction: int) -> None:
        """Go a page up or down. A selection goes along."""
        had_selection = self.selected is not None
        self._scroll(direction * max(1, self.size.height - 1))
        if had_selection:
            self._select_edge(direction)

    def action_edge(self, direction: int) -> None:
        """Go to the first line, or to the last one and follow. A selection goes along."""
        had_selection = self.selected is not None
        self._state.place.release()
        self._state.selecting.last = NOWHERE
        self.viewport.edge(at_end=direction > 0)
        self.update_lines(force=True)
        if had_selection:
            self._select_edge(direction)

    def _select_edge(self, direction: int) -> None:
        self._set_selection(self.viewport.last if direction > 0 else self.viewport.first)
        self.update_lines(force=True)

    def action_hit(self, direction: int) -> None:
        """Go to the next or previous match, as soon as the scan can tell which one that is."""
        if self.find is None:
            return
        is_filtered = not self._state.is_filtering
        is_scanned = self.find.has_reached_start and (self.filter is None or self.find.done)
        if not (is_filtered and is_scanned and (self.wider is None or self.wider.is_ready)):
            self._waiting.hit_steps.append(direction)
        elif self.wider is not None:
            self.wider.step(self, direction)
        elif (line := self.next_hit(direction)) is not None:
            self.show_hit(line)

    @property
    def is_at_hit(self) -> bool:
        """Whether the current match is where the operator is, and not one that they have left."""
        is_selected = self.selected is None or self.selected.cursor == self.hit
        return is_selected and self.viewport.first <= self.hit <= self.viewport.last

    def next_hit(self, direction: int) -> Line | None:
        """Return the next or previous match from where the operator is, wrapping around."""
        if self.find is None:
            return None
        if self.selected is not None and self._is_selection_visible:
            start = self.selected.cursor
        elif self.is_at_hit:
            start = self.hit
        else:
            start = self.viewport.first - 1 if direction > 0 else self.viewport.last + 1
        return self.find.next_match(start, newer=direction > 0)

    def show_hit(self, line: Line) -> None:
        """Make a line the current match."""
        self._state.finding.hit = self.lines.origin(line) if self.lines else NOWHERE
        self._state.finding.is_seeking = False
        self.show_selected(line)

    def show_selected(self, line: Line) -> None:
        """Select a line and centre it."""
        self._state.selecting.followed_at = []
        self._set_selection(line)
        self.go_to(line)

    def toggle_mark(self) -> None:
        """Mark the selected lines, or else the current one. If all are marked, unmark them."""
        if self.reader is None or self.lines is None or not self.viewport.shown:
            return
        chosen = [self._current_line] if self.selected is None else self.selected.lines
        origins = [self.lines.origin(line) for line in chosen]
        for origin in set(origins).difference(self.reader.marks) or origins:
            self.reader.mark(origin)
        self._state.last_mark = origins[-1]
        self.redraw()

    def next_mark(self) -> None:
        """Go to the next mark, wrapping around. Deferred until a running filter finishes."""
        self._waiting.next_mark = self._state.is_filtering
        marks = self.reader.marks if self.reader is not None else []
        if self._waiting.next_mark or not self.lines or not marks:
            return
        state = self._state
        state.last_mark = next((mark for mark in marks if mark > state.last_mark), marks[0])
        show = self.go_to if self.selected is None else self.show_selected
        show(self.lines.nearest(state.last_mark))

    def go_to(self, line: Line) -> None:
        """Centre a line, or the current match within it."""
        if self.lines:
            self._state.place.aim(Anchor(self.lines.origin(line)))
            self.viewport.follow = False
        self.redraw()

    def rewrap(self) -> None:
        """Wrap the lines again, keeping the operator's place."""
        if not self.viewport.follow:
            self._hold_place()
        self.redraw()

    def toggle_follow(self) -> None:
        """Start or stop following the end of the output."""
        self._state.place.release()
        self.viewport.toggle_follow()
        if self.viewport.follow:
            self._state.selecting.forget()
        self.update_lines(force=True)

    def toggle_wrap(self) -> None:
        """Toggle line wrapping."""
        self.wrap, self._state.place.x_offset = not self.wrap, 0
        self.rewrap()

    def next_time(self) -> None:
        """Show the time of day, the time since the start, or none."""
        self._chosen_time = TIMES[(TIMES.index(self.time) + 1) % len(TIMES)]
        self.rewrap()

    def render_line(self, y: Y) -> Strip:
        """Paint a line of the window."""
        strip = self._painted.rows[y] = self._visible(y, self.size.width)
        return strip

    def _visible(self, y: Y, width: int) -> Strip:
        if y >= len(self.viewport.shown):
            if self._painted.length:
                return self.blank(width)
            # Always wrap: on a narrow screen, a failure's reason appears only here.
            clear = self.hint(self.BACK_KEY, "clears the filter.", "muted")
            placeholder = wrap(_empty_message(self.filter, self.empty, clear), width)
            return self.strip(placeholder[y], width) if y < len(placeholder) else self.blank(width)
        displayed = self._displayed
        line, piece = displayed.positions[y]
        wrapped = self._line(line)
        strip = wrapped.strip(piece)
        if displayed.is_after_gap(y):
            label = self.displayable(gap_label(displayed.skipped))
            strip = with_gap(strip, wrapped.margin(piece), label, self.named_style("accent"))
        if y == 0 and self.lines and (stamp := self._stamp(self.lines.row(line).ts)):
            # The line that shows the time of this burst may have scrolled away.
            stamped = Strip([Segment(stamp, self.named_style("muted"))])
            strip = Strip.join([stamped, strip.crop(len(stamp))])
        if (selection := self.text_selection) is not None:
            strip = self._drag(selection).highlight(strip, y)
        start = self._left_edge
        strip = strip.crop_extend(start, start + width, self.named_style(""))
        if self.selected is not None and line in self.selected.lines:
            strip = with_overlay(strip, self.panel_style())
        return strip.apply_offsets(0, y)

    @property
    def _left_edge(self) -> int:
        return 0 if self.wrap else self._state.place.x_offset

    def _drag(self, selection: Selection) -> Drag:
        return Drag(selection, self._displayed.positions, self._line, self._left_edge)

    def get_selection(self, selection: Selection) -> tuple[str, str] | None:
        """Return the text under a drag."""
        return self._drag(selection).text(), "\n"

    @property
    def text(self) -> str:
        """The text of the selected lines, or else of the visible ones."""
        lines = self.lines
        if lines is None:
            return ""
        if self.selected is not None:
            return "\n".join(as_written(lines.row(line)) for line in self.selected.lines)
        visible = dict.fromkeys(line for line, _ in self._displayed.positions)
        return "\n".join(plain_output(lines.row(line).text) for line in visible)

    def on_click(self, event: events.Click) -> None:
        """Select the clicked line. Textual also sends a click at the end of a drag."""
        offset = event.get_content_offset(self)
        if self.text_selection is not None:
            self.unselect()
        elif offset is not None and offset.y < len(self.viewport.shown):
            event.prevent_default()  # a double click would select the whole pane
            self.select(self._displayed.positions[offset.y][0], extend=event.shift)

    def selection_updated(self, selection: Selection | None) -> None:
        self.refresh()

    def notify_style_update(self) -> None:
        """Discard the cached lines after a style change."""
        self._painted.lines.clear()
        super().notify_style_update()

    def on_resize(self) -> None:
        """Wrap the lines for the new width."""
        self.rewrap()

    def on_mouse_scroll_down(self, event: events.MouseScrollDown) -> None:
        self._scroll(3, event)

    def on_mouse_scroll_up(self, event: events.MouseScrollUp) -> None:
        self._scroll(-3, event)

    @property
    def _is_selection_visible(self) -> bool:
        selected, view = self.selected, self.viewport
        return selected is not None and view.first <= selected.cursor <= view.last

    @property
    def _current_line(self) -> Line:
        """The line that a key acts on if none is selected."""
        return self.viewport.last if self.viewport.follow else self.viewport.first

    def _scroll(self, by: int, event: events.Event | None = None) -> None:
        if event is not None:
            event.stop()
        if self.viewport.shown:
            self._state.place.release()
        self.viewport.scroll(by, self._painted.length)
        self.update_lines(force=True)

    def _stamp(self, ts: str) -> str:
        time = self.time if self.size.width >= _MIN_WIDTH_FOR_TIME else "off"
        return stamp_text(ts, time, self._zone, self.start_at)

    def _line(self, line: Line) -> WrappedLine:
        """Return a line, wrapped and styled for the current width. Recent lines are cached."""
        width = self.size.width
        key = (line, width)
        strips = self._painted.lines.get(key)
        if strips is not None:
            self._painted.lines.move_to_end(key)
            return strips
        lines, reader = self.lines, self.reader
        assert lines is not None and reader is not None  # noqa: PT018
        row = lines.row(line)
        # Of consecutive lines with the same time, only the first shows it.
        first = line == 0 or lines.row(line - 1).ts != row.ts
        spans = self.find.span(row) if self.find is not None else []
        filter_words = self.filter.span(row) if self.filter is not None else []
        hit = Hit(spans, HIT_NOW if line == self.hit else "hit", filter_words)
        stamp = self._stamp(row.ts if first else "")
        stamp += self.displayable(self.margin(row, width))
        available = width if self.wrap else MAX_CELLS + 64
        origin, cause = lines.origin(line), self._state.cause
        marked = origin in reader.marks
        is_cause = cause is not None and cause.is_quoted and origin == cause.line
        is_low = self.size.height < _MIN_HEIGHT_FOR_QUOTE
        if cause is not None and is_low and self.find is None and self.filter is None:
            row = cause.without_quote(origin, row)  # which leaves its rows to the last output
        if line and is_underline(row.text):
            above = lines.row(line - 1)
            if not is_underline(above.text) and len(self._line(line - 1).strips) > 1:
                row = with_marked_text(row, above)
        strips = row_strips(
            self, row, stamp, hit, available=available, marked=marked, is_cause=is_cause
        )
        if row.kind != "missing":
            self._painted.lines[key] = strips
            if len(self._painted.lines) > _MAX_CACHED_LINES:
                self._painted.lines.popitem(last=False)
        return strips


def match_label(find: Search, hit: Line) -> str:
    """Return a search's text and its count. ``hit`` is the current match's line."""
    number = find.number(hit)  # 0 if the line was rewritten since, and matches no longer
    count = f"{number} of {find.count}" if number else f"{find.count or 'not'} found"
    note = " as typed: the pattern is too slow" if find.is_too_slow else ""
    return f"/{plain(find.needle)} {count}{'' if find.done else ' so far'}{note}"


def _count_labels(reader: LogReader | None, line_filter: Filter | None) -> list[str]:
    """Return the line, filter and mark counts."""
    parts = [_lines(len(reader) if reader is not None else 0)]
    if line_filter is not None:
        suffix = "" if line_filter.done else " so far"
        parts[0] = f"&{plain(line_filter.text)} {len(line_filter)} of {parts[0]}{suffix}"
    if reader is not None and reader.marks:
        parts.append(f"{len(reader.marks)} marked")
    return parts


def _empty_message(line_filter: Filter | None, empty: str, clear: Part) -> Parts:
    """Return the text for an empty pane: ``empty``, unless a filter hides the lines."""
    if line_filter is None:
        return [(empty, "muted")]
    if not line_filter.done:
        return [("filtering the output…", "muted")]
    total = _lines(line_filter.scanned_lines)
    return [(f'0 of {total} match "{plain(line_filter.text)}". ', "muted"), clear]


def _lines(count: int) -> str:
    return f"{_number(count)} line{'' if count == 1 else 's'}"


def _number(count: int) -> str:
    return f"{count:,}".replace(",", " ")
