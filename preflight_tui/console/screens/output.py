"""The full-screen output views, for one task and for all targets."""

from __future__ import annotations

from collections.abc import Iterable
from functools import lru_cache
from typing import ClassVar, cast

from textual.binding import BindingType
from textual.widget import Widget

from preflight_tui.console.keys.table import Key, bindings
from preflight_tui.console.screens.output_keys import ScreenWithOutput
from preflight_tui.views.logs.log import LogRow
from preflight_tui.views.store import Changes
from preflight_tui.views.text.cells import aligned, cell_width, fit_width

_TASK_SHARE = 6  # the names of tasks take at most a sixth of the pane


class OutputScreen(ScreenWithOutput):
    """The output of the selected task."""

    TAB = "output"
    KEY_CONTEXTS: tuple[str, ...] = ("output", "one_task")
    line_to_select: int | None = None
    """A line of the task under the cursor, which the next update selects."""

    def body(self) -> Iterable[Widget]:
        """Create the pane."""
        yield self.output

    def hints(self) -> list[Key]:
        """On a screen that is all output, the filter matters as much as the copy keys."""
        return [key._replace(rank=4) if key.id == "find.filter" else key for key in super().hints()]

    def show_body(self, changes: Changes | None) -> None:
        """Show the output of the cell under the cursor."""
        self.show_output()
        if (line := self.line_to_select) is not None:
            self.line_to_select = None
            self.output.search("")
            self.output.set_filter("")
            self.output.show_selected(line)


class StreamScreen(OutputScreen):
    """The output of all targets, with the task's and the target's name before each line."""

    TAB = "stream"
    KEY_CONTEXTS = ("output", "stream")
    BINDINGS: ClassVar[list[BindingType]] = bindings("stream")

    def __init__(self) -> None:
        super().__init__()
        self.output.margin = self._task_name

    @property
    def output_title(self) -> str:
        return "All machines"

    @property
    def searches_run(self) -> bool:
        """The pane has the whole run."""
        return False

    def _task_name(self, row: LogRow, width: int) -> str:
        grid = self.store.grid
        name = self.console_app.bridge.stream().name_of(*row.key)
        names = _margins(tuple(each.name for each in grid.columns), width // _TASK_SHARE)
        return f"{names.get(name) or fit_width(name, cell_width(names['']))} "

    def action_open(self) -> None:
        """Open the output of the selected line's task, at that line."""
        app, grid, pane = self.console_app, self.store.grid, self.output
        if pane.selected is None or pane.lines is None:
            return
        line = pane.selected.cursor
        target, task = key = pane.lines.row(line).key
        if not target:
            self.notify("This line is about the whole run.")
            return
        app.selection.reveal(grid.row_of(target), grid.find_column(task))
        screen = cast("OutputScreen", app.named_screen("output"))
        screen.line_to_select = app.bridge.stream().line_in(
            app.bridge.reader(key), pane.lines.origin(line)
        )
        app.action_go("output")
        screen.show()

    def show_body(self, changes: Changes | None) -> None:
        """Show the newly arrived lines."""
        view = self.output
        view.start_at, view.empty = self.store.grid.started_at, "No output yet."
        view.open(self.console_app.bridge.stream(), self.output_title)
        if changes is not None and changes.reshaped:  # a new task may widen the margin
            view.redraw()
        view.update_lines()


@lru_cache(1)
def _margins(names: tuple[str, ...], width: int) -> dict[str, str]:
    """Fit the tasks' names, and the empty one, to a common width, keeping them distinct."""
    return dict(zip(("", *names), aligned(("", *names), width), strict=True))
