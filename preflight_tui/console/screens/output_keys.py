"""The base of the screens that show output, with the keys that search, filter and export it."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import ClassVar

from textual.binding import BindingType

from preflight_tui.console.interface import display_path
from preflight_tui.console.keys.table import bindings
from preflight_tui.console.panes.output_pane import OutputPane
from preflight_tui.console.screens import exports
from preflight_tui.console.screens.base import ConsoleScreen
from preflight_tui.console.screens.dialogs import Prompt
from preflight_tui.console.screens.run_search import RunSearch
from preflight_tui.views.logs.search import FILTER_HINT, Term
from preflight_tui.views.run_screens.detail import cell_title, no_output_message, state_label
from preflight_tui.views.text.sanitize import plain

MAX_COPY_LINES = 100_000
_FIRST_SCAN_S = 0.03  # before the next key, which may be meant for the match


class ScreenWithOutput(ConsoleScreen):
    """A screen with an output pane, whose keys work whichever pane has the focus."""

    BINDINGS: ClassVar[list[BindingType]] = bindings("output")
    KEY_CONTEXTS: tuple[str, ...] = ("output",)

    def __init__(self) -> None:
        super().__init__()
        self.output = OutputPane(zone=self.console_app.options.zone, id="output")

    @property
    def output_title(self) -> str:
        """The title of the displayed output."""
        return cell_title(self.store, *self.console_app.cursor)

    @property
    def is_scanning(self) -> bool:
        return self.output.is_busy or not (self._search is None or self._search.matches.done)

    @property
    def _search(self) -> RunSearch | None:
        wider = self.output.wider
        return wider if isinstance(wider, RunSearch) else None

    def scan(self, has_time: Callable[[], bool]) -> None:
        self.output.advance(has_time)
        if (search := self._search) is None or (search.has_match and search.matches.done):
            return
        had_match = search.has_match
        search.advance(has_time)
        if search.has_match and not had_match:
            self.focus_output()
        elif search.matches.done and not search.matches.count:
            self.output.search("")
            self._find_name(search.matches.needle)

    def focus_output(self) -> None:
        """Move the focus to the output."""
        self.set_focus(self.output)
        self.show_keys()

    def hint_labels(self) -> dict[str, str]:
        labels = super().hint_labels()
        if self.output.find is None:
            labels |= {"find.next": "", "find.previous": ""}
        if self.focused is not self.output:
            labels |= dict.fromkeys(("copy.line", "copy.all", "log.wrap", "log.time"), "")
        return labels

    @property
    def holds_cursor(self) -> bool:
        is_searching = self._search is not None and not self._search.has_match
        return is_searching or not self.output.viewport.follow

    @property
    def text_to_copy(self) -> str:
        """The visible lines of the output."""
        return self.output.text or super().text_to_copy

    def show_output(self) -> None:
        """Display the output of the cell under the cursor."""
        store, grid, view = self.store, self.store.grid, self.output
        row, column = self.console_app.cursor
        if (text := no_output_message(store, row, column)) != view.empty:
            view.empty = text
            view.refresh()
        if self._search is not None and self._search.run_line_at == (row, column):
            view.subject = "Messages of the run"
            view.update_lines()
            return
        if not 0 <= row < len(grid.rows):
            view.update_lines()
            return
        task = grid.columns[column].key if 0 <= column < len(grid.columns) else ""
        view.start_at = grid.started_at
        details = self.query("#detail")
        subject = "Output"
        if not details or not details.first().display:  # nothing else names the cell
            now = f" · {text}" if (text := state_label(store, row, column)) else ""
            subject = cell_title(store, row, column, view.title_width - len(now)) + now
        bridge = self.console_app.bridge
        if action := store.outline.folded_builtin_at(column):
            is_reading = self.holds_cursor or view.find is not None
            view.open(bridge.action_log(row, action, keep_lines=is_reading), subject)
        else:
            view.open(bridge.reader((grid.rows[row].target, task)), subject)
        view.update_lines()

    def undo_step(self) -> Callable[[], object] | None:
        """Escape first ends the search, then removes the filter."""
        if self.output.find is not None:
            return lambda: self.output.search("")
        if self.output.filter is not None:
            return lambda: self.output.set_filter("")
        return super().undo_step()

    def action_find(self) -> None:
        """Prompt for text to find in the run, or in the lines that pass the filter."""
        query = self.output.find.needle if self.output.find is not None else ""
        scope = "the run" if self.output.filter is None else "the filtered lines"
        prompt = Prompt(f"find in {scope}", "output, a machine or a task", query)
        self.console_app.push_screen(prompt, lambda needle: self.find(needle or ""))

    def find(self, needle: str) -> None:
        """Go to the target of that name, or else search the output. "" ends the search."""
        if not needle or self.output.filter is not None:
            self.find_in_pane(needle)
        elif any(row.name == needle for row in self.store.grid.rows):
            self.output.search("")
            self._find_name(needle)
        else:
            self.output.search(needle, wider=RunSearch(self.console_app, self.output, needle))
            deadline = self.console_app.monotonic() + _FIRST_SCAN_S
            self.scan(lambda: self.console_app.monotonic() < deadline)

    def find_in_pane(self, needle: str) -> None:
        """Search only the displayed lines."""
        self.output.search(needle)
        if needle:
            self.focus_output()

    def _find_name(self, needle: str) -> None:
        """Go to the target or task with ``needle`` in its name, or say that nothing has it."""
        app, grid, term = self.console_app, self.store.grid, Term(needle)
        rows = [at for at, row in enumerate(grid.rows) if term.allows(row.name)]
        columns = [at for at, task in enumerate(grid.columns) if term.allows(task.name)]
        if rows:
            app.selection.reveal(min(rows, key=lambda at: grid.rows[at].name != needle), None)
        elif columns:
            app.selection.reveal(app.cursor[0], columns[0])
        else:
            self.notify(f'"{plain(needle)}" was not found in this run.')
        app.paint(None)

    def action_filter(self) -> None:
        """Prompt for the words that the displayed lines must have."""
        query = self.output.filter.text if self.output.filter is not None else ""
        prompt = Prompt("show only lines with", FILTER_HINT, query)
        self.console_app.push_screen(prompt, lambda text: self.output.set_filter(text or ""))

    def action_mark(self) -> None:
        """Mark a line of the output."""
        self.output.toggle_mark()

    def action_go_mark(self) -> None:
        """Go to the next marked line."""
        self.output.next_mark()

    def action_follow(self) -> None:
        """Toggle following the running task and the end of its output."""
        app, viewport = self.console_app, self.output.viewport
        follow = not (app.selection.follows_run and viewport.follow)
        if follow != viewport.follow:
            self.output.toggle_follow()
        app.selection.follow(follow)
        app.paint(app.collect())

    def action_wrap(self) -> None:
        """Toggle line wrapping."""
        self.output.toggle_wrap()

    def action_time(self) -> None:
        """Cycle through the timestamp modes."""
        self.output.next_time()

    def action_copy_all(self) -> None:
        """Copy all lines that pass the filter, up to ``MAX_COPY_LINES``."""
        view = self.output
        if view.lines is None:
            return
        if view.filter is not None and not view.filter.done:
            self.notify("The filter is still scanning: try again.")
        elif len(view.lines) > MAX_COPY_LINES:
            hint = view.hint("out.export", "writes it to a file.")
            self.console_app.toast([("Too long to copy: ", ""), hint])
        else:
            exports.copy_text(self.console_app, "\n".join(exports.text_lines(view.lines)))

    def action_export(self) -> None:
        """Write the output to a file."""
        if (path := self._export()) is not None:
            self.notify(f"Written to {display_path(path)}")

    def action_pager(self) -> None:
        """Open the output in the operator's pager."""
        if (path := self._export()) is not None:
            exports.open_pager(self.console_app, path)

    def _export(self) -> Path | None:
        if self.output.reader is None:
            return None
        return exports.export(self.console_app, self.output.reader, self.output_title)
