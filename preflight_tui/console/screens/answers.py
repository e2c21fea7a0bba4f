"""The summary screen of a one-off command on several machines, with a line for each answer."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import ClassVar

from textual.binding import BindingType
from textual.widget import Widget

from preflight_tui.console.keys.table import Key, bindings, by_id
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.screens.summary import SummaryScreen
from preflight_tui.views.results.answer_text import Block, blocks_of
from preflight_tui.views.run_screens.answer_rows import AnswerRow, answer_rows
from preflight_tui.views.run_screens.summary import ProblemRow
from preflight_tui.views.store import Changes
from preflight_tui.views.text.parts import Parts, text_of

_BORDER = 2
_MIN_RESULT_HEIGHT = 4  # for the run's state and the count of machines
_MIN_DETAIL_HEIGHT = 5
_MAX_NOTES_HEIGHT = 3
_MARGIN = 8  # the border, the cursor and the mark
_FEW_ENTRIES = 6  # may take two rows each


class AnswersScreen(SummaryScreen):
    """The selected line's machines, or the marked ones, are those of the next command."""

    KEY_CONTEXTS = ("answers",)
    BINDINGS: ClassVar[list[BindingType]] = bindings("answers")

    DEFAULT_CSS = """
    AnswersScreen #answer { height: 1fr; }
    """

    def __init__(self) -> None:
        super().__init__()
        self._blocks: list[Block] = []
        self._answered = 0  # how many machines the blocks cover
        self._entries: list[AnswerRow] = []
        self._lines: list[Parts] = []
        self._listed_for: object = None

    def body(self) -> Iterable[Widget]:
        """Create the panes."""
        yield ListPane(indent=9, id="result", focusable=False)
        yield ListPane(selectable=True, indent=4, id="problems")
        yield ListPane(id="answer")
        yield ListPane(id="notes", focusable=False)

    def hints(self) -> list[Key]:
        """The next command is what this screen is for."""
        command = by_id("run.command")._replace(hint="command", rank=0)
        mark = by_id("run.mark")._replace(hint="mark", rank=2)
        return [command, mark, *super().hints()]

    def hint_labels(self) -> dict[str, str]:
        return super().hint_labels() | dict.fromkeys(("run.diff", "run.sort"), "")

    def show_body(self, changes: Changes | None) -> None:
        """Update the result, the list and the selected answer."""
        result = self._show_result()
        self._update_entries()
        marked = self.console_app.marked
        pane = self.query_one("#problems", ListPane)
        self._keep_selection(pane, [entry.place for entry in self._entries])
        hints = [pane.hint("nav.open", "opens")] if self._entries else []
        pane.frame(
            f"Answers ({len(self._blocks)})", f"{len(marked)} marked" if marked else "", hints
        )
        nothing: Parts = [("No answers." if self.console_app.over else "No answers yet.", "muted")]
        pane.show(self._with_marks() or [nothing])

        detail, entry = self.query_one("#answer", ListPane), self._selected_entry()
        detail.frame(entry.place.machines if entry else "")
        detail.show(entry.details() if entry else [])

        notes = self.query_one("#notes", ListPane)
        notes.show(self._notes())
        notes_height = min(notes.content_height, _MAX_NOTES_HEIGHT)
        notes.can_focus = notes_height < notes.content_height  # to scroll it

        # The list comes first. The result gets its last lines only if there is room to spare.
        room = self.query_one("#body").size.height - notes_height - _MIN_DETAIL_HEIGHT
        list_height = max(
            _BORDER + 1, min(pane.content_height + _BORDER, room - _MIN_RESULT_HEIGHT)
        )
        spare = room - list_height - _MIN_DETAIL_HEIGHT
        result.styles.height = max(_MIN_RESULT_HEIGHT, min(result.content_height + _BORDER, spare))
        pane.styles.height, notes.styles.height = list_height, notes_height

    def _update_entries(self) -> None:
        """Word the list again if the run or the width has changed, but not for a mere key."""
        store, width = self.store, self.size.width - _MARGIN
        if (state := (store.events, self.console_app.over, width)) == self._listed_for:
            return
        self._listed_for = state
        if store.answers is not None and store.answers.count != self._answered:
            self._answered = store.answers.count
            self._blocks = blocks_of(store.answers.all(), max_lines=1)
        self._entries = answer_rows(store, self._blocks)
        rows = 2 if len(self._entries) <= _FEW_ENTRIES else 1
        self._lines = [entry.within(width, rows) for entry in self._entries]

    def _with_marks(self) -> list[Parts]:
        if not (marked := self.console_app.marked):
            return self._lines
        return [
            [("[x] " if marked.issuperset(self._machines(entry)) else "[ ] ", "key"), *line]
            for entry, line in zip(self._entries, self._lines, strict=True)
        ]

    def _machines(self, entry: AnswerRow) -> set[str]:
        return {self.store.grid.rows[row].target for row in entry.place.rows}

    def _selected_entry(self) -> AnswerRow | None:
        selected = self.query_one("#problems", ListPane).selected
        return self._entries[selected] if 0 <= selected < len(self._entries) else None

    def selected(self) -> ProblemRow | None:
        return entry.place if (entry := self._selected_entry()) else None

    @property
    def text_to_copy(self) -> str:
        """The result and the list."""
        result = self.query_one("#result", ListPane).lines
        lines = [*result, *(entry.parts for entry in self._entries), *self._notes()]
        return "\n".join(text_of(line).rstrip() for line in lines)

    def undo_step(self) -> Callable[[], object] | None:
        """Escape also clears the marks."""
        marked = self.console_app.marked
        return super().undo_step() or (marked.clear if marked else None)

    def action_mark(self) -> None:
        """Mark the machines of the selected line, or unmark them."""
        if (entry := self._selected_entry()) is None:
            return
        marked, machines = self.console_app.marked, self._machines(entry)
        if marked.issuperset(machines):
            marked.difference_update(machines)
        else:
            marked.update(machines)
        self.console_app.paint(None)

    def action_mark_odd(self) -> None:
        """Mark exactly the machines that succeeded with an uncommon answer."""
        app = self.console_app
        if odd := self.store.answers.odd_machines() if self.store.answers else []:
            app.marked.clear()
            app.marked.update(odd)
            app.paint(None)
        else:
            app.notify("No machine has succeeded with another answer.")
