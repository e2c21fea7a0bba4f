"""Print tables, JSON and error messages."""

from __future__ import annotations

import shutil
import sys
from argparse import Namespace
from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import cast

import msgspec

from preflight.events import to_json
from preflight.events.escaping import escape_controls
from preflight_tui.command.shared.table_layout import GAP, TIME_COLUMNS, fit, wrap_last_column
from preflight_tui.views.cells import cell_width, padded
from preflight_tui.views.sanitize import one_line, plain

_PROSE_COLUMNS = ("description", "message", "error", "problem")


def print_table(names: Sequence[str], rows: Iterable[Sequence[str]], *, wrap: bool = False) -> None:
    """Print sanitized rows under their column names.

    On a terminal the table is truncated to fit, or with ``wrap`` its last column is wrapped.
    """
    max_width = terminal_width()
    sanitizers = [one_line if name in _PROSE_COLUMNS else plain for name in names]
    sanitized = [[clean(cell) for clean, cell in zip(sanitizers, row, strict=True)] for row in rows]
    lines = fit(
        names, wrap_last_column(names, sanitized, max_width) if wrap else sanitized, max_width
    )
    widths = [max(map(cell_width, cells)) for cells in zip(*lines, strict=True)]
    for line in lines:
        cells = (padded(cell, width) for cell, width in zip(line, widths, strict=True))
        print(GAP.join(cells).rstrip())


def terminal_width() -> int:
    """Return the terminal's width, or ``sys.maxsize`` if stdout is not a terminal."""
    if not sys.stdout.isatty():
        return sys.maxsize
    return shutil.get_terminal_size((0, 0)).columns or sys.maxsize


def print_json(value: object, *, compact: bool = False) -> None:
    """Print a value as JSON, in UTF-8 whatever the locale (RFC 8259)."""
    data = to_json(value)
    sys.stdout.flush()
    sys.stdout.buffer.write((data if compact else msgspec.json.format(data)) + b"\n")


def print_records(rows: list[dict[str, object]], args: Namespace) -> None:
    """Print rows as JSON or as a table. A table needs at least one row."""
    if args.output == "json":
        print_json(rows)
    else:
        print_table(list(rows[0]), [[_cell(*item) for item in row.items()] for row in rows])


def _cell(name: str, value: object) -> str:
    if isinstance(value, list):
        return ", ".join(map(str, cast("list[object]", value)))
    if name in TIME_COLUMNS and value:
        return datetime.fromisoformat(str(value)).astimezone().strftime("%Y-%m-%d %H:%M:%S")
    return "" if value is None else str(value)


def print_line(text: str = "") -> None:
    """Print one line, with its control characters escaped."""
    print(escape_controls(text))


def print_error(message: str) -> None:
    """Print one line to stderr, with its control characters escaped."""
    print(escape_controls(message), file=sys.stderr)
