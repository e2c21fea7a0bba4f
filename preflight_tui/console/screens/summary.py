"""The summary screen, with the run's result, its problems and its changes."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from textual.widget import Widget

from preflight_tui.console.panes.base import wrap
from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.screens.base import ConsoleScreen
from preflight_tui.views.run_screens import diagnostics, summary, unfinished
from preflight_tui.views.run_screens.cancel_text import notes
from preflight_tui.views.run_screens.target_filter import query_for
from preflight_tui.views.store import Changes
from preflight_tui.views.text.cells import cell_width
from preflight_tui.views.text.parts import Parts, clickable, text_of
from preflight_tui.views.text.sanitize import plain

_MIN_PROBLEMS_HEIGHT = 8  # including the border
_MIN_LIST_HEIGHT = 6  # when notes are shown below the list
_MIN_HEIGHT_FOR_REASON = 18  # body height needed to show the full reason
_MIN_RESULT_HEIGHT = 8
_MIN_CHANGES_HEIGHT = 7
_MAX_NOTES_HEIGHT = 8  # unless the problem list leaves more


class SummaryScreen(ConsoleScreen):
    """Shows the result and one line per group of problems. Enter jumps to a problem."""

    TAB = "summary"

    DEFAULT_CSS = """
    SummaryScreen #body { layout: vertical; }
    SummaryScreen #result { height: 9; }
    SummaryScreen #problems { height: 1fr; }
    SummaryScreen #changed { display: none; }
    SummaryScreen #notes { height: auto; border: none; padding: 0 0 0 2; }
    """

    def body(self) -> Iterable[Widget]:
        """Create the panes."""
        yield ListPane(indent=9, id="result", focusable=False)
        yield ListPane(selectable=True, wrap=False, id="problems")
        yield ListPane(id="notes", focusable=False)
        yield ListPane(indent=4, id="changed")

    def __init__(self) -> None:
        super().__init__()
        self._change_cache: tuple[int, list[Parts]] = (-1, [])  # with the width
        self._listed: list[summary.ProblemRow] = []

    def show_body(self, changes: Changes | None) -> None:
        """Update the result and the problem list."""
        result = self._show_result()
        problems = summary.find_problems(self.store, self.console_app.size.width)
        pane = self.query_one("#problems", ListPane)
        self._keep_selection(pane, problems)
        count = sum(len(problem.rows) for problem in problems)
        has_count = problems or not (diagnostics.fails_on_warning(self.store) or self._final_error)
        title = f"Problems ({count})" if has_count else "Problems"
        pane.frame(title, hints=[pane.hint("nav.open", "opens")] if problems else [])
        reason = self._full_reason(problems)
        if any(reason):  # it stands below the list, so its row does not begin it too
            selected = min(pane.selected, len(problems) - 1)
            problems[selected] = problems[selected]._replace(reason="")
        pane.show([problem.parts for problem in problems] or [self._no_problems_line()])
        notes_pane = self.query_one("#notes", ListPane)
        notes_pane.show([*reason, *self._notes()])
        height = self.query_one("#body").size.height
        spare = height - (result.content_height + 2) - max(_MIN_LIST_HEIGHT, len(problems) + 2)
        below = min(notes_pane.content_height, max(_MAX_NOTES_HEIGHT, spare))
        available = height - max(_MIN_PROBLEMS_HEIGHT, below + _MIN_LIST_HEIGHT)
        notes_pane.can_focus = below < notes_pane.content_height  # to scroll it
        notes_pane.styles.height = below
        above = min(result.content_height + 2, max(4, available))
        spare = height - above - below - (max(1, len(problems)) + 2)
        # If the changes need it, the result gives up its last lines, such as the record's path.
        taken = self._show_changes(spare, spare + max(0, above - _MIN_RESULT_HEIGHT))
        result.styles.height = above - max(0, taken - max(0, spare))

    def _show_result(self) -> ListPane:
        app = self.console_app
        result = self.query_one("#result", ListPane)
        result.frame("Result")
        result.show(
            summary.result_lines(
                self.store,
                live=app.bridge.live,
                record=app.options.record_display_path,
                replay=app.options.replay and not app.bridge.ended,
            )
        )
        return result

    def _keep_selection(self, pane: ListPane, problems: list[summary.ProblemRow]) -> None:
        """Move the cursor with its group, which may overtake another. At the top, it stays."""
        before, self._listed = self._listed, list(problems)
        if 0 < pane.selected < len(before):
            old = before[pane.selected]
            for index, new in enumerate(problems):
                if new.column == old.column and old.rows[0] in new.rows:
                    pane.selected = index
                    break

    def _show_changes(self, spare: int, most: int) -> int:
        """List the changes in what room the problems leave, and return the rows that they take.

        Comparing a fleet's changes is too slow for each frame, so this waits for the run's end.
        """
        pane, width = self.query_one("#changed", ListPane), self.size.width - 4
        if self.console_app.over and self._change_cache[0] != width:
            self._change_cache = width, summary.change_lines(self.store, width)
        lines = self._change_cache[1]
        rows = max(spare, min(most, len(lines) + 2, _MIN_CHANGES_HEIGHT))
        pane.display = bool(lines) and rows > 2
        pane.frame("What would change" if self.store.is_check else "What changed")
        pane.show(lines)
        pane.styles.height = max(0, rows)
        return rows if pane.display else 0

    def _notes(self) -> list[Parts]:
        """Return the warnings shown below the list."""
        cancelled = summary.cancelled_line(self.store)
        entries = [*notes(self.store), *diagnostics.lines(self.store)]
        return [*entries, cancelled] if cancelled else entries

    def _full_reason(self, problems: Sequence[summary.ProblemRow]) -> list[Parts]:
        """Return the selected problem's full reason if the list truncates it.

        The result is padded to the longest reason, so the layout stays still as the selection
        moves.
        """
        pane, width = self.query_one("#problems", ListPane), self.size.width - 3
        truncated = [
            problem
            for problem in problems
            if cell_width(text_of(problem.parts)) > pane.size.width - 2
        ]
        if not truncated or self.query_one("#body").size.height < _MIN_HEIGHT_FOR_REASON:
            return []
        available = max(len(wrap([(problem.reason, "")], width)) for problem in truncated)
        selected = problems[min(pane.selected, len(problems) - 1)]
        lines = wrap([(selected.reason, "error")], width) if selected in truncated else []
        padding: list[Parts] = [[] for _ in range(available - len(lines))]
        return lines + padding

    def on_list_pane_selected(self) -> None:
        """Show the reason of the line that was selected."""
        self.show_body(None)

    @property
    def _final_error(self) -> str:
        finished = self.store.grid.finished
        return finished.error if finished else ""

    def _no_problems_line(self) -> Parts:
        """Return the message for an empty list, mentioning any error or unfinished tasks."""
        if diagnostics.fails_on_warning(self.store):
            return [(f"{diagnostics.FAILS_ON_WARNING}: see below.", "error")]
        if self.store.grid.finished is None:
            return [("No problems so far.", "ok")]
        if self._final_error:
            return [(plain(self._final_error), "error")]
        app = self.console_app
        if not (remaining := unfinished.by_row(self.store)):
            if not (rest := app.partly_retried_run()):
                return [("No problems.", "ok")]
            text = unfinished.remaining_hint(rest, self.key("screen.runs"))
            return [clickable(f"No problems here; {text}.", "warning", "screen.runs")]
        count = unfinished.count_tasks(self.store, *remaining.values())
        text = unfinished.format_count(count, len(remaining))
        retry = clickable(
            f"press {self.key('run.retry_all')} to retry.", "warning", "run.retry_all"
        )
        return [(f"No failures. Unfinished: {text}; ", "warning"), retry]

    @property
    def subject(self) -> tuple[int, int]:
        """The row and column of the selected problem."""
        problem = self.selected()
        return (problem.rows[0], problem.column) if problem is not None else super().subject

    @property
    def subject_rows(self) -> Sequence[int]:
        problem = self.selected()
        return problem.rows if problem is not None else ()

    @property
    def text_to_copy(self) -> str:
        """The whole summary as a plain-text report, without abbreviations."""
        run, result = self.store.grid.run, self.query_one("#result", ListPane).lines
        head = f"{plain(run.playbook)}, {run.mode}" if run is not None else ""
        entries = [problem.parts for problem in summary.find_problems(self.store)]
        lines = map(text_of, [*result, *entries, *self._notes(), *self._change_cache[1]])
        return "\n".join([head, *(line.rstrip() for line in lines)])

    def selected(self) -> summary.ProblemRow | None:
        problems = summary.find_problems(self.store)
        selected = self.query_one("#problems", ListPane).selected
        return problems[selected] if 0 <= selected < len(problems) else None

    def on_list_pane_opened(self, message: ListPane.Opened) -> None:
        """Jump to the problem, filtering to its targets if there are several."""
        if (problem := self.selected()) is not None:
            text, rows = "", []
            if len(problem.rows) > 1 and not (
                text := query_for(self.store, problem.rows, problem.column)
            ):
                text, rows = problem.reason or "same failure", problem.rows
            self.console_app.show_targets(text, rows)
            self.console_app.move_cursor(problem.rows[0], problem.column, pin=False)
