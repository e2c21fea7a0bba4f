"""List the answers to a one-off command in the console, followed by the machines without one."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from preflight_tui.views.results.answer_text import Block, beginning_of
from preflight_tui.views.results.answers import Answer
from preflight_tui.views.run_screens.detail import glyph
from preflight_tui.views.run_screens.summary import ProblemRow, find_problems
from preflight_tui.views.store import Store
from preflight_tui.views.tasks.states import State
from preflight_tui.views.text.cells import cell_width, fit_width
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import join_names

_MAX_DETAIL_LINES = 100
_MAX_NAMES = 30
_MIN_TEXT_CELLS = 30
_FRAME_CELLS = 4  # the symbol, and the gaps around the names


class AnswerRow(NamedTuple):
    """An entry of the list. ``place`` has its machines' rows in the grid."""

    place: ProblemRow
    text: Parts
    block: Block | None = None

    @property
    def parts(self) -> Parts:
        return [self.place.symbol, (f" {self.place.machines}  ", "bold"), *self.text]

    def within(self, width: int, rows: int) -> Parts:
        """Cut the text to about ``rows`` rows. The names stay whole, however long they are."""
        room = max(_MIN_TEXT_CELLS, rows * width - cell_width(self.place.machines) - _FRAME_CELLS)
        text: Parts = []
        for words, style in self.text:
            if cell_width(words) > room:
                text.append((fit_width(words, room), style))
                break
            text.append((words, style))
            room -= cell_width(words)
        return self._replace(text=text).parts

    def details(self) -> list[Parts]:
        """Return what is shown below the list while this entry is selected."""
        if self.block is None:
            return [[(self.place.reason, "error")]]
        answer = self.block.answer
        lines: list[Parts] = [[(self.block.caveat, "warning")]] if self.block.caveat else []
        lines += beginning_of(answer, _MAX_DETAIL_LINES) or self.block.lines
        if self.block.has_many_machines:
            lines.append([(f"on {plain(join_names(answer.machines, _MAX_NAMES))}", "muted")])
        return lines


def answer_rows(store: Store, blocks: Sequence[Block]) -> list[AnswerRow]:
    """Return an entry for each one-line block, and then for each problem that no answer shows."""
    entries: list[AnswerRow] = []
    explained: set[int] = set()
    for block in blocks:
        answer = block.answer
        rows = sorted(map(store.grid.row_of, answer.machines))
        text: Parts = [(f"{answer.ending}  ", "error")] if answer.ending else []
        text += [("not fully compared  ", "warning")] if answer.gaps else []
        text += block.lines[0]
        column = _column_of(store, rows[0])
        reason = answer.ending or "same answer"
        place = ProblemRow(rows, column, glyph(_state(answer)), "", reason, block.machines)
        entries.append(AnswerRow(place, text, block))
        if answer.has_exited:
            explained.update(rows)
    for problem in find_problems(store):
        if problem.column < 0 or not explained.issuperset(problem.rows):
            is_about_task = problem.subject.strip() == store.outline.title(problem.rows[0], 0)
            subject = "" if is_about_task else f"{problem.subject.strip()}  "
            text = [(subject, ""), (problem.reason, "error")]
            entries.append(AnswerRow(problem._replace(machines=problem.machines.strip()), text))
    return entries


def _column_of(store: Store, row: int) -> int:
    """Return the column of the command, which depends on the machine's system."""
    columns = range(len(store.grid.columns))
    return next((column for column in columns if (row, column) in store.grid.details), -1)


def _state(answer: Answer) -> State:
    if answer.ending == "cancelled":
        return State.CANCELLED
    return State.FAILED if answer.ending else State.OK
