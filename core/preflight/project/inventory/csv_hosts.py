"""Load hosts from a spreadsheet that was saved as CSV, one host per row.

``assembly.py`` builds a :class:`HostTable` from the project's ``hosts_file``. The file is read as
people keep it in a spreadsheet program:

- The header is the first row with a cell "name". The rows above it are titles, and are skipped.
- A column named like a field of a host sets that field. Every other column is a variable.
- A totals row is skipped, unless it could be a machine.
- A column in which every cell reads as a boolean, such as "yes" or "no", becomes booleans.
"""

from __future__ import annotations

import csv
import io
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

import msgspec

from preflight.errors import ConfigError, Problem
from preflight.parsing.booleans import FOREIGN_WORDS_FOR_NO, parse_answer, parse_boolean
from preflight.parsing.source import read_text, scalar
from preflight.parsing.text_file import paste_error_hint
from preflight.project.inventory.ansible_connection import field_of, lost_setting
from preflight.project.inventory.hosts import MAC_NAME, OUT_OF_SERVICE, HostEntry
from preflight.project.schema import Violation, convert, violations
from preflight.warnings import NamedWarning, Warn

MAX_HOSTS = 100_000
_MAX_PROBLEMS = 100  # explaining a row is slow, and in the wrong file every row is invalid
_FIELDS = {
    name for name in HostEntry.__struct_fields__ if name not in ("vars", "mac", "placeholder")
}
_BOOLEAN_FIELDS = ("https", "ssh_config", OUT_OF_SERVICE)
_LIST_FIELDS = ("groups", "host_key_algorithms")
_LOWERCASE_FIELDS = ("transport", "host_key_policy", "auth")  # spreadsheets capitalise cells
_PLATFORM_SEPARATOR = re.compile(r"\s*/\s*|\s+")
_WORKBOOKS = (".xlsx", ".xls", ".xlsm", ".ods", ".numbers")
_DELIMITERS = ",;\t"
_NAME_CELL = re.compile(r'(^|[,;\t])("|[^\S\t])*name("|[^\S\t])*($|[,;\t])', re.IGNORECASE)
_ASSIGNMENT = re.compile(r"[^,;\t]*(=|:\s)")  # as in Ansible's "columns=id,name"
_FORMULA_ERROR = re.compile(r"#(REF|N/A|NAME|VALUE|DIV/0|NUM|NULL|NV|WERT|BEZUG|ZAHL)[!?]?")
_NUMBER = re.compile(r"(\d+([.,]\d+)?)?")
_TOTALS_LABEL = re.compile(
    r"((grand |sub-?|sous-)?total(s|e|t| général| general)?|totaal|sum|summa|suma|somme|razem|итого"
    r"|count|anzahl|(ins)?gesamt|(gesamt|zwischen|teil)?(summe|ergebnis))( ?:.*| \(.*\))?",
    re.IGNORECASE,
)


class _Row(NamedTuple):
    """A row's first line in the file, and its non-empty cells by column name."""

    line: int
    cells: dict[str, str]


class HostTable:
    """The host ``entries`` of a CSV file, and ``warnings`` about cells that may be misread.

    Columns that are not host fields become variables. Raises :class:`ConfigError` for invalid rows.
    """

    def __init__(self, path: Path) -> None:
        self._file = str(path)
        self.entries: list[HostEntry] = []
        self.warnings: list[NamedWarning] = []
        if path.suffix.lower() in _WORKBOOKS:
            raise self._error("is a workbook: save it as CSV, in UTF-8", 0)
        self._rows = _without_totals(list(self._read_rows(read_text(path))))
        self._check_columns()
        problems: list[Problem] = []
        for index, row in enumerate(self._rows):
            fields = _host_fields(row.cells)
            try:
                self.entries.append(convert(fields, HostEntry))
            except msgspec.ValidationError:
                errors = violations(fields, HostEntry, templates=False)
                problems += [self.problem(index, error) for error in errors]
            if len(problems) >= _MAX_PROBLEMS:
                break
        if problems:
            raise ConfigError(problems)

    def problem(self, index: int, violation: Violation) -> Problem:
        """Locate a violation whose path is relative to the entry at ``index``."""
        column = f"{violation.path[0]}: " if violation.path else ""
        return Problem(f"{column}{violation.message}", file=self._file, line=self._rows[index].line)

    def _read_cells(self, text: str) -> Iterator[tuple[int, list[str]]]:
        """Yield the line number and cells of each non-empty row."""
        reader = csv.reader(io.StringIO(text, newline=""), delimiter=_delimiter(text), strict=True)
        line = 1
        try:
            for row in reader:
                if any(cells := [cell.strip() for cell in row]):
                    yield line, cells
                line = reader.line_num + 1
        except csv.Error as exc:
            raise self._error(f"is not valid CSV: {exc}", line) from exc

    def _read_rows(self, text: str) -> Iterator[_Row]:
        """Yield the data rows, skipping titles, repeated headers and names that start with #."""
        header: list[str] = []
        for count, (line, cells) in enumerate(self._read_cells(text)):
            if count > MAX_HOSTS:
                raise self._error(f"exceeds the limit of {MAX_HOSTS:,} rows: split it", line)
            if error := next(filter(_FORMULA_ERROR.fullmatch, cells), ""):
                raise self._error(f"{error} is a formula error: correct the cell", line)
            if cells[0].startswith("```"):
                raise self._error(paste_error_hint(cells[0]), line)

            names = [_column_name(cell) for cell in cells]
            if not header and "name" in names:
                header = names
                column, uses = Counter(filter(None, header)).most_common(1)[0]
                if uses > 1:
                    raise self._error(f"duplicate column {column!r}: rename one", line)
            elif header and names != header:  # neither a title nor a repeated header
                if any(cells[len(header) :]):
                    message = f"the row has more cells than the header ({len(header)})"
                    message += ": if a cell contains the separator, put it in double quotes"
                    raise self._error(message, line)
                row = {key: cell for key, cell in zip(header, cells, strict=False) if cell and key}
                if not row.get("name", "").startswith("#"):
                    yield _Row(line, row)
        if not header:
            raise self._error("has no column 'name': the first row must name the columns", 1)

    def _check_columns(self) -> None:
        """Translate columns that hold only booleans, and warn about misleading text in others."""
        columns: dict[str, list[_Row]] = {}  # the rows that have a value in each column
        for row in self._rows:
            for column in row.cells:
                if column not in _FIELDS or column in _BOOLEAN_FIELDS:
                    columns.setdefault(column, []).append(row)
        for column, rows in columns.items():
            # In a spreadsheet, a column such as ansible_host is only a variable.
            field = field_of(column.lower(), "ssh")
            if field in _FIELDS and (unset := [row for row in rows if field not in row.cells]):
                message = f"{column} has no effect on the login: name the column {field!r}"
                self._warn(lost_setting(column, message), unset[0].line)

            cells = [row.cells[column] for row in rows]
            if all(parse_boolean(cell) is not None for cell in cells):
                for row, cell in zip(rows, cells, strict=True):
                    row.cells[column] = "true" if parse_boolean(cell) else "false"
            elif column == OUT_OF_SERVICE:
                continue  # the field understands every word for no
            elif cell := next(filter(_misread_hint, cells), ""):  # one warning for each column
                message = f"{column}: {cell!r} is a string, {_misread_hint(cell)}"
                warning = Warn.MISREAD_VALUE.saying(message, is_advisory=True)
                # In a column with other words, this one may be meant.
                if None not in map(parse_answer, cells):
                    warning = warning.concerning(None, [column], cell)
                self._warn(warning, rows[cells.index(cell)].line)

    def _warn(self, warning: NamedWarning, line: int) -> None:
        self.warnings.append(warning.at(Problem("", file=self._file, line=line)))

    def _error(self, message: str, line: int) -> ConfigError:
        return ConfigError([Problem(message, file=self._file, line=line)])


def is_spreadsheet(path: Path) -> bool:
    """Return whether a ``hosts_file`` is a table, by its extension or else by its header."""
    suffix = path.suffix.lower()
    if suffix in (".ini", ".yml", ".yaml", ".json"):
        return False
    if suffix in (".csv", ".tsv", *_WORKBOOKS):
        return True
    headers = filter(_NAME_CELL.search, read_text(path).splitlines())
    return any(not _ASSIGNMENT.match(line) for line in headers)


def _delimiter(text: str) -> str:
    """Return the delimiter from Excel's ``sep=`` line, or the most frequent one in the header."""
    if declared := re.match(r"sep=(.)\r?\n", text):
        return declared[1]
    header = next(filter(_NAME_CELL.search, text.splitlines()), "")
    return max(_DELIMITERS, key=header.count)


def _column_name(cell: str) -> str:
    """Normalize the heading of a host field; other headings are variable names, kept as typed."""
    name = re.sub(r"[\s_-]+", "_", cell.lower())
    return name if name in _FIELDS else cell


def _has_connection(row: _Row) -> bool:
    """Return whether the row has an address or a transport, rather than a count in those cells."""
    return not all(_NUMBER.fullmatch(row.cells.get(key, "")) for key in ("address", "transport"))


def _without_totals(rows: Sequence[_Row]) -> list[_Row]:
    """Drop the totals rows, unless they could be hosts that are reached by their names."""
    hosts = [row for row in rows if not _totals_label(row)]
    if hosts and all(map(_has_connection, hosts)):
        return hosts
    return [row for row in rows if _totals_label(row) in ("", row.cells.get("name"))]


def _totals_label(row: _Row) -> str:
    """Return the cell that marks a totals row, or an empty string for any other row."""
    name = row.cells.get("name", "")
    if name and _has_connection(row):
        return ""
    # If the name is empty or a count, the label may be in any column.
    candidates = row.cells.values() if _NUMBER.fullmatch(name) else [name]
    return next(filter(_TOTALS_LABEL.fullmatch, candidates), "")


def _misread_hint(cell: str) -> str:
    """Return a hint if a cell stays text although it looks like ``false``."""
    word = cell.lower()
    if word in FOREIGN_WORDS_FOR_NO or (word != "false" and parse_boolean(word) is False):
        return "so a condition treats it as true: use only true and false here"
    return ""


def _host_fields(cells: dict[str, str]) -> dict[str, object]:
    """Convert a row's cells to the fields of a :class:`HostEntry`."""
    fields: dict[str, object] = {name: cell for name, cell in cells.items() if name in _FIELDS}
    for name in _LIST_FIELDS:
        if name in fields:
            fields[name] = [item for item in re.split(r"\s*[,;]\s*", cells[name]) if item]
    fields |= {name: cells[name].lower() for name in _LOWERCASE_FIELDS if name in fields}
    if "platform" in fields:  # such as linux/amd64
        system, arch, *_ = [*_PLATFORM_SEPARATOR.split(cells["platform"].lower(), 1), ""]
        fields["platform"] = {"os": system, "arch": arch}
    variables = {name: scalar(cell) for name, cell in cells.items() if name not in fields}
    # These two columns are both host fields and variables.
    if OUT_OF_SERVICE in cells:
        variables[OUT_OF_SERVICE] = scalar(cells[OUT_OF_SERVICE])
    fields["mac"] = next((cells[name] for name in cells if MAC_NAME.fullmatch(name)), "")
    return {**fields, "vars": variables}
