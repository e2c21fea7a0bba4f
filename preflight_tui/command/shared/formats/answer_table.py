"""Print what a one-off command has answered as CSV, with a row for each machine."""

from __future__ import annotations

from typing import TextIO

from preflight.errors import Problem
from preflight.events import (
    Diagnostic,
    Event,
    RunFinished,
    RunStarted,
    TargetFinished,
    TaskFinished,
)
from preflight_tui.command.shared.formats.spreadsheet import Lines, encode_csv
from preflight_tui.command.shared.terminal.printing import show_warning
from preflight_tui.views.results.answers import KEPT_CHARS, Answer, Answers
from preflight_tui.views.results.plans import Plans
from preflight_tui.views.results.warnings import Warnings
from preflight_tui.views.text.sanitize import plain_output

_COLUMNS = ("target", "status", "exit_code", "stdout", "stderr", "note")


class AnswerTable:
    """An event sink that writes the table, and the warnings to stderr, when the run has ended."""

    def __init__(self, out: TextIO) -> None:
        self._out = out
        self._answers = Answers()
        self._plans = Plans()
        self._warnings = Warnings()
        self._rows: dict[str, dict[str, object]] = {}

    def __call__(self, event: Event) -> None:
        self._answers(event)
        self._plans(event)
        match event:
            case RunStarted():
                self._rows = {name: {"target": name} for name in event.targets}
            case Diagnostic(level="warning"):
                self._warnings.add(event, self._plans.task_name)
            case TaskFinished(status="ok" | "changed"):
                self._rows[event.target]["exit_code"] = 0
            case TaskFinished() if event.error_parts and event.error_parts.exit_code:
                self._rows[event.target]["exit_code"] = event.error_parts.exit_code
            case TaskFinished() if event.error:
                self._rows[event.target]["note"] = event.error
            case TargetFinished():
                row = self._rows[event.target]
                row["status"] = event.status
                if "exit_code" not in row:
                    row.setdefault("note", event.message)
            case RunFinished():
                self._write(event.run_id)
            case _:
                pass

    def _write(self, run_id: str) -> None:
        for answer in self._answers.all():
            cells = _output_cells(answer, run_id)
            for name in answer.machines:
                self._rows[name] = {**cells, **self._rows[name]}
        self._out.buffer.write(encode_csv(_COLUMNS, self._rows.values()))
        self._out.buffer.flush()
        for warning in self._warnings:
            show_warning(Problem(warning.describe()))


def _output_cells(answer: Answer, run_id: str) -> dict[str, object]:
    cells: dict[str, object] = {
        "stdout": Lines(map(plain_output, answer.out.lines())),
        "stderr": Lines(map(plain_output, answer.err.lines())),
    }
    if not (answer.out.is_whole and answer.err.is_whole):
        cells["note"] = f"cut after {KEPT_CHARS} characters; for all: preflight replay {run_id}"
    return cells
