"""The run screen: the matrix, task list, details and output."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from textual.geometry import Region
from textual.widget import Widget

from preflight_tui.console.panes.base import wrap
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.panes.matrix import Matrix
from preflight_tui.console.screens.frame import TIP_LINES
from preflight_tui.console.screens.output_keys import ScreenWithOutput
from preflight_tui.console.screens.run_layout import Needs, arrange
from preflight_tui.views.run_screens.action_detail import SUMMED_UP, action_lines
from preflight_tui.views.run_screens.detail import cell_lines, cell_title
from preflight_tui.views.run_screens.task_params import brief_lines
from preflight_tui.views.run_screens.task_tree import task_lines
from preflight_tui.views.store import Changes
from preflight_tui.views.text.parts import Parts

_BARS_HEIGHT = 4  # the title, the tabs and the keys
_DETAIL_INDENT = 11


class RunScreen(ScreenWithOutput):
    """The overview of a run."""

    TAB = "run"

    DEFAULT_CSS = "RunScreen #body > * { position: absolute; }"
    _regions: dict[str, Region] | None = None
    _is_reading = False

    def body(self) -> Iterable[Widget]:
        """Create the panes."""
        yield Matrix(self.store, id="matrix")
        yield ListPane(selectable=True, wrap=False, id="tasks")
        yield ListPane(indent=_DETAIL_INDENT, id="detail")
        yield self.output

    def show_body(self, changes: Changes | None) -> None:
        """Show the panes; only what changed is painted."""
        app = self.console_app
        row, column = app.cursor
        matrix = self.query_one(Matrix)
        details = self._details(row, column)
        matrix.sorting, matrix.marked = app.sorting, app.marked
        matrix.filter_text, matrix.filtered_rows = app.selection.query, app.selection.shown
        self._place_panes(details)
        dirty = None if changes is None or changes.reshaped else changes.rows
        matrix.show(dirty, (row, column))
        self._show_tasks(row, column)
        detail = self.query_one("#detail", ListPane)
        detail.frame(cell_title(self.store, row, column, detail.title_width))
        detail.show(details)
        self.show_output()

    def undo_step(self) -> Callable[[], object] | None:
        """Escape also clears the target filter, then the marks, and returns to the matrix."""
        app, matrix = self.console_app, self.query_one(Matrix)
        if (step := super().undo_step()) is not None:
            return step
        if app.selection.query:
            return lambda: app.selection.set_filter("")
        if app.marked:
            return app.marked.clear
        return None if self.focused in (matrix, None) else matrix.focus

    def _details(self, row: int, column: int) -> list[Parts]:
        store = self.store
        action = store.outline.folded_builtin_at(column)
        if action is None:
            return [*cell_lines(store, row, column), *self._param_summary(row, column)]
        if store.outline.state(row, action.columns) in SUMMED_UP:
            return action_lines(store, row, action, self.query_one(Matrix).key("run.unfold"))
        return cell_lines(store, row, column)

    def _param_summary(self, row: int, column: int) -> list[Parts]:
        """Return a summary of the task's params and source location."""
        grid = self.store.grid
        if not grid.has_cell(row, column):
            return []
        reader = self.console_app.bridge.reader((grid.rows[row].target, grid.columns[column].key))
        return brief_lines(self.store, column, reader.started())

    def _needs(self, details: list[Parts]) -> Needs:
        def detail_height(width: int) -> int:
            inner = width - 3  # the border and the padding
            return sum(len(wrap(line, inner, _DETAIL_INDENT)) for line in details) + 2

        count = len(self.store.outline.lines)
        tasks = count + 2 if count > 1 else 0  # the other panes name a lone task
        return Needs(self.query_one(Matrix).wanted_height, detail_height, tasks)

    def _place_panes(self, details: list[Parts]) -> None:
        app = self.console_app
        height = app.size.height - _BARS_HEIGHT - (0 if app.tip is None else TIP_LINES)
        regions = arrange(
            app.size.with_height(height), self._needs(details), is_reading=self._is_reading
        )
        if self.maximized is not None:
            regions[self.maximized.id or ""] = app.size.region
        if regions == self._regions:
            return
        self._regions = regions
        for pane in self.query_one("#body").children:
            region = regions.get(pane.id or "")
            pane.set_class(region is None, "-hidden")
            if region is not None:
                pane.styles.offset = region.offset
                pane.styles.width, pane.styles.height = region.width, max(0, region.height)
                if pane.outer_size.width != region.width:  # its text is fitted to its width
                    self._fit_soon()

    def _show_tasks(self, row: int, column: int) -> None:
        tasks = self.query_one("#tasks", ListPane)
        if not 0 <= row < len(self.store.grid.rows) or tasks.has_class("-hidden"):
            return
        tasks.frame(f"Tasks of {self.store.grid.rows[row].name}")
        lines = task_lines(self.store, row, tasks.size.width)
        tasks.show(lines or [[("none", "muted")]], self.store.outline.line_of(column))

    def focus_output(self) -> None:
        """Go to the output, which takes rows from a long matrix until that has the focus again."""
        super().focus_output()
        self._is_reading = True
        self.show()

    def on_descendant_focus(self) -> None:
        if self._is_reading and isinstance(self.focused, Matrix):
            self._is_reading = False
            self.show()

    def on_matrix_moved(self, message: Matrix.Moved) -> None:
        self.console_app.move_cursor(message.row, message.column, pin=message.pin)

    def on_matrix_marked(self, message: Matrix.Marked) -> None:
        """Mark the targets, or unmark them if all are already marked."""
        marked = self.console_app.marked
        targets = {self.store.grid.rows[row].target for row in message.rows}
        if targets <= marked:
            marked -= targets
        else:
            marked |= targets
        self.show(None)

    def on_matrix_opened(self) -> None:
        """Go to the output."""
        self.focus_output()

    def on_list_pane_selected(self, message: ListPane.Selected) -> None:
        """Follow the task that was selected."""
        if message.pane.id == "tasks":
            row, column = self.console_app.cursor
            self.console_app.move_cursor(
                row, self.store.outline.column_at(message.line, row, column)
            )

    def on_list_pane_opened(self) -> None:
        """Go to the output of the selected task."""
        self.focus_output()

    def on_list_pane_entered(self) -> None:
        """Go from the details to the output."""
        self.focus_output()
