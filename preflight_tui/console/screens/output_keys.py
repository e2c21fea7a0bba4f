"""The base of the screens that show output, with the keys that search, filter and export it."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import ClassVar

from textual.binding import BindingType

from preflight_tui.console.interface import display_path
from preflight_tui.console.keys.table import Key, bindings, keys_of
from preflight_tui.console.panes.output_pane import OutputPane
from preflight_tui.console.screens import exports
from preflight_tui.console.screens.base import ConsoleScreen
from preflight_tui.console.screens.dialogs import Prompt
from preflight_tui.console.screens.history_prompt import SearchPrompt
from preflight_tui.console.screens.run_search import RunSearch
from preflight_tui.views.logs.search import FILTER_HINT, Term
from preflight_tui.views.run_screens.detail import cell_title, no_output_message, state_label
from preflight_tui.views.store import Changes
from preflight_tui.views.tasks.grid import Cell
from preflight_tui.views.text.sanitize import plain

MAX_COPY_LINES = 100_000
_FIRST_SCAN_S = 0.03  # before the next key, which may be meant for the match
_PREVIEW_SCAN_S = 0.005  # before the key that was typed is painted


class ScreenWithOutput(ConsoleScreen):
    """A screen with an output pane, whose keys work whichever pane has the focus."""

    BINDINGS: ClassVar[list[BindingType]] = bindings("output")
    KEY_CONTEXTS: tuple[str, ...] = ("output",)

    def __init__(self) -> None:
        super().__init__()
        self.output = OutputPane(zone=self.console_app.options.zone, id="output")
        self._is_typing = False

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
        search.advance(self.output, has_time)
        if search.has_match and not had_match:
            self.focus_output()
        elif search.matches.done and not (search.matches.count or had_match or self._is_typing):
            self.output.search("")
            self._find_name(search.matches.needle)

    def focus_output(self) -> None:
        """Move the focus to the output."""
        self.set_focus(self.output)
        self.show_keys()

    def hints(self) -> list[Key]:
        """With a selection, even a narrow key bar keeps the key that copies it."""
        urgent = "" if self.output.selected is None else "copy.line"
        return [key._replace(rank=0) if key.id == urgent else key for key in super().hints()]

    def hint_labels(self) -> dict[str, str]:
        labels = super().hint_labels()
        if self.output.find is None:
            labels |= {"find.next": "", "find.previous": ""}
        if self.focused is not self.output:
            labels |= dict.fromkeys(("copy.line", "copy.all", "log.wrap", "log.time"), "")
        is_bound = bool(keys_of("log.select", self.console_app.key_overrides))
        if self.focused is not self.output or self.output.selected is not None or not is_bound:
            labels["log.select"] = ""
        if self.output.selected is None:
            labels["nav.open_task"] = ""
        return labels

    @property
    def is_following(self) -> bool:
        return self.console_app.selection.follows_run and self.output.viewport.follow

    def show(self, changes: Changes | None = None) -> None:
        self.output.has_ended = self.console_app.over
        super().show(changes)

    @property
    def holds_cursor(self) -> bool:
        is_searching = self._search is not None and not self._search.has_match
        return is_searching or self.output.selected is not None or not self.output.viewport.follow

    @property
    def text_to_copy(self) -> str:
        """The selected lines of the output, or else the visible ones."""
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
        view.show_cause(grid.details.get((row, column)) or Cell())
        view.update_lines()

    def undo_step(self) -> Callable[[], object] | None:
        """Escape first ends the selection and the search, then removes the filter."""
        if self.output.find is not None or self.output.selected is not None:
            return self.output.end_selection
        if self.output.filter is not None:
            return lambda: self.set_filter("")
        return super().undo_step()

    def on_output_pane_mode_changed(self) -> None:
        self.show_keys()

    def action_select_line(self) -> None:
        """Go to the output, and select a line there."""
        self.focus_output()
        if self.output.viewport.shown:
            self.output.action_select_line()
        else:  # the pane was hidden, and has no size yet
            self.call_after_refresh(self.output.action_select_line)

    def bookmark(self) -> Callable[[], None]:
        """Return a function that puts the cursor and the output back where they are now."""
        app, outline = self.console_app, self.store.outline
        cursor, folds, view = app.selection.save(), outline.folded, self.output.save()

        def go_back() -> None:
            outline.folded = folds
            app.selection.restore(cursor)
            self.output.restore(view)

        return go_back

    def action_find(self, from_tab: str = "") -> None:
        """Prompt for text to find in the run, or in the lines that pass the filter.

        Each edit searches from the view as it is now, to which Escape returns.
        """
        app, pane = self.console_app, self.output
        go_back, earlier_search, focused = self.bookmark(), pane.find, self.focused

        def preview(needle: str) -> None:
            go_back()
            self.search_output(needle, _PREVIEW_SCAN_S)
            app.paint(app.collect())

        def close(needle: str | None) -> None:
            self._is_typing = False
            is_shown = pane.find is not earlier_search and pane.find is not None and pane.hit >= 0
            if not (is_shown and pane.find and pane.find.needle == needle) or self._is_name(needle):
                go_back()
                self.set_focus(focused)
                if needle is not None:
                    self.find(needle)
                elif from_tab:
                    app.action_go(from_tab)
            app.paint(None)

        self._is_typing = True
        scope = "the run" if pane.filter is None else "the filtered lines"
        query = pane.find.needle if pane.find is not None else ""
        hint = "text or a pattern, a machine or a task; up recalls"
        app.push_screen(SearchPrompt(f"find in {scope}", hint, query, preview), close)

    def find(self, needle: str) -> None:
        """Go to the target of that name, or else search the output. "" ends the search."""
        if self._is_name(needle):
            self.output.search("")
            self._find_name(needle)
        else:
            self.search_output(needle, _FIRST_SCAN_S)

    @property
    def searches_run(self) -> bool:
        """Whether a search goes beyond the displayed lines."""
        return self.output.filter is None

    def _is_name(self, needle: str | None) -> bool:
        return self.searches_run and any(row.name == needle for row in self.store.grid.rows)

    def search_output(self, needle: str, scan_s: float) -> None:
        """Start a search, and scan for ``scan_s`` seconds at once."""
        app, is_wide = self.console_app, bool(needle) and self.searches_run
        self.output.search(needle, wider=RunSearch(app, needle) if is_wide else None)
        if needle and not is_wide:
            self.focus_output()
        deadline = app.monotonic() + scan_s
        self.scan(lambda: app.monotonic() < deadline)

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
        self.console_app.push_screen(prompt, lambda text: self.set_filter(text or ""))

    def set_filter(self, text: str) -> None:
        """Filter the output. Once the filter is lifted, a search covers the whole run again."""
        pane = self.output
        pane.set_filter(text)
        if pane.find is not None and pane.wider is None and self.searches_run:
            pane.wider = RunSearch(self.console_app, pane.find.needle, has_match=True)

    def action_mark(self) -> None:
        """Mark lines of the output."""
        self.output.toggle_mark()

    def action_go_mark(self) -> None:
        """Go to the next marked line."""
        self.output.next_mark()

    def action_follow(self) -> None:
        """Toggle following the running task and the end of its output."""
        app, viewport = self.console_app, self.output.viewport
        follow = not self.is_following
        if follow != viewport.follow:
            self.output.toggle_follow()
        app.selection.follow(follow)
        if follow:
            self.output.unselect()
        app.paint(None)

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
