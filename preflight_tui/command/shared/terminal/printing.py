"""Print tables, JSON and error messages."""

from __future__ import annotations

import shutil
import sys
import textwrap
from argparse import Namespace
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import cast

import msgspec

from preflight.errors import Problem
from preflight.events import to_json
from preflight.text import escape_controls
from preflight.warnings import NamedWarning, WarningPolicy
from preflight_tui.views.text.cells import abbreviate, cell_width, fit_width, padded
from preflight_tui.views.text.sanitize import one_line, plain

_TIME_COLUMNS = ("started", "at")
"""The columns that hold timestamps such as ``2026-12-22 08:34:48``."""

_GAP = "  "
_NEVER_TRUNCATED = (*_TIME_COLUMNS, "status")
_MIN_PROSE_WIDTH = 20
_MIN_WIDTH = 8  # a narrower column is unreadable
_PROSE_COLUMNS = ("description", "message", "error", "problem")


def print_table(names: Sequence[str], rows: Iterable[Sequence[str]], *, wrap: bool = False) -> None:
    """Print sanitized rows under their column names.

    On a terminal the table is truncated to fit, or with ``wrap`` its last column is wrapped.
    """
    max_width = terminal_width()
    sanitizers = [one_line if name in _PROSE_COLUMNS else plain for name in names]
    sanitized = [[clean(cell) for clean, cell in zip(sanitizers, row, strict=True)] for row in rows]
    lines = _fit(
        names, _wrap_last_column(names, sanitized, max_width) if wrap else sanitized, max_width
    )
    widths = [max(map(cell_width, cells)) for cells in zip(*lines, strict=True)]
    for line in lines:
        cells = (padded(cell, width) for cell, width in zip(line, widths, strict=True))
        print(_GAP.join(cells).rstrip())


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
    if name in _TIME_COLUMNS and value:
        return datetime.fromisoformat(str(value)).astimezone().strftime("%Y-%m-%d %H:%M:%S")
    return "" if value is None else str(value)


def print_line(text: str = "") -> None:
    """Print one line, with its control characters escaped."""
    print(escape_controls(text))


def print_error(message: str) -> None:
    """Print one line to stderr, with its control characters escaped."""
    print(escape_controls(message), file=sys.stderr)


def print_warning(policy: WarningPolicy, warning: NamedWarning) -> None:
    """Print a warning outside a run. Raises :class:`ConfigError` if it is an error."""
    if policy.sift([warning]):
        show_warning(warning)


def show_warning(warning: Problem) -> None:
    """Print a warning to which the policy has been applied."""
    print_error(f"warning: {warning.labelled if isinstance(warning, NamedWarning) else warning}")


def _fit(names: Sequence[str], rows: Sequence[Sequence[str]], max_width: int) -> list[list[str]]:
    """Return the header and the rows, fitted to ``max_width`` cells.

    The first column, times and statuses stay intact. The widest of the others are truncated. If
    that is not enough, columns are dropped from the right and the header ends with an ellipsis.
    """
    columns = {name: [_heading(name), *cells] for name, *cells in zip(names, *rows, strict=True)}
    first = names[0]
    if _width(columns) > max_width:
        columns = {
            name: cells for name, cells in columns.items() if name == first or any(cells[1:])
        }
        for name in set(_TIME_COLUMNS) & set(columns):
            columns[name][1:] = map(_short_time, columns[name][1:])
    suffix = ""
    while (truncated := _truncate_columns(columns, max_width - len(suffix))) is None:
        others = [name for name in columns if name not in (first, *_NEVER_TRUNCATED)]
        if not others:
            break
        del columns[others[-1]]
        suffix = " …"
    result = [*(truncated or columns).values()]
    result[-1][0] += suffix
    return [list(line) for line in zip(*result, strict=True)]


def _wrap_last_column(
    names: Sequence[str], rows: Sequence[Sequence[str]], max_width: int
) -> list[Sequence[str]]:
    """Wrap the last column onto continuation rows."""
    columns = list(zip(names, *rows, strict=True))
    other_width = sum(max(map(cell_width, cells)) + len(_GAP) for cells in columns[:-1])
    longest = max(cell_width(row[-1]) for row in rows) if rows else 0
    if not _MIN_PROSE_WIDTH <= max_width - other_width < longest:
        return [*rows]
    result: list[Sequence[str]] = []
    for *cells, prose in rows:
        first, *continuation = _wrap(prose, max_width - other_width)
        result.append([*cells, first])
        result += [[*("" for _ in cells), line] for line in continuation]
    return result


def _wrap(text: str, width: int) -> list[str]:
    """Wrap to ``width`` cells. textwrap counts characters, and some take two cells."""
    tries = (textwrap.wrap(text, length) or [""] for length in range(width, 0, -1))
    return next(lines for lines in tries if max(map(cell_width, lines)) <= width)


def _heading(name: str) -> str:
    return name.replace("_", " ").upper()


def _truncate_columns(
    columns: Mapping[str, list[str]], max_width: int
) -> dict[str, list[str]] | None:
    """Truncate the widest columns to fit, or return ``None`` if they would get too narrow."""
    widths = {name: max(map(cell_width, cells)) for name, cells in columns.items()}
    truncatable = [name for name in [*columns][1:] if name not in _NEVER_TRUNCATED]
    for _ in range(_width(columns) - max_width):
        widest = max(truncatable, key=widths.__getitem__, default="")
        if widths.get(widest, 0) <= _MIN_WIDTH:
            return None
        widths[widest] -= 1
    return {name: _truncate_cells(name, cells, widths[name]) for name, cells in columns.items()}


def _truncate_cells(name: str, cells: list[str], width: int) -> list[str]:
    """Truncate cells at the end, or elsewhere if that keeps different names distinct."""
    truncated = [fit_width(cell, width).rstrip() for cell in cells]
    ambiguous = len(set(truncated)) < len(set(cells))
    return abbreviate(cells, width) if ambiguous and name != "description" else truncated


def _width(columns: Mapping[str, list[str]]) -> int:
    widest = (max(map(cell_width, cells)) for cells in columns.values())
    return sum(widest) + len(_GAP) * (len(columns) - 1)


def _short_time(text: str) -> str:
    """Shorten a timestamp like ``ls --time-style=iso``: drop the current year, or else the time."""
    year = datetime.now().astimezone().strftime("%Y-")
    return text[5:16] if text.startswith(year) else text[:10]
