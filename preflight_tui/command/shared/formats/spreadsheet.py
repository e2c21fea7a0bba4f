"""Print CSV whose text a spreadsheet neither runs nor converts.

CSV has no types, and its quotation marks do not keep ``1.10`` from becoming a number or a date. So
such a value is written as ``="1.10"``, which displays unchanged. Text that would start a formula
may come from a target, and gets the usual apostrophe instead.
"""

from __future__ import annotations

import csv
import io
import re
import sys
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime

from preflight.text import escape_controls

# In many countries, Excel starts a new cell at each semicolon.
_FORMULA_START = re.compile(r'(?:^|(?<=;))(?=[\s"]*[-=+@])')
_WORD = re.compile(r"[^\W\d_]+")
_PART_OF_VALUE = re.compile(
    r"(?i)[et]|[ap]m|(jan|feb|m[aä]r|apr|ma[iy]|ju[nl]|aug|sep|o[ck]t|nov|de[cz])[a-z]{0,6}"
)
_VALUE_CHARS = re.compile(r"[\w .,:/%$€£()+-]{1,255}")  # 255: Excel's limit for text in a formula


class Lines(tuple[str, ...]):
    """A cell that keeps its line breaks, which become spaces in ordinary text."""

    __slots__ = ()


def print_csv(names: Sequence[str], rows: Iterable[Mapping[str, object]]) -> None:
    """Print rows under their column names."""
    sys.stdout.flush()
    sys.stdout.buffer.write(encode_csv(names, rows))


def encode_csv(names: Sequence[str], rows: Iterable[Mapping[str, object]]) -> bytes:
    """Return rows under their column names. Without the byte order mark, Excel misreads UTF-8."""
    text = io.StringIO()
    writer = csv.writer(text)
    writer.writerow(map(_cell, names))
    writer.writerows([_cell(row.get(name)) for name in names] for row in rows)
    return text.getvalue().encode("utf-8-sig", "replace")


def _cell(value: object) -> str:
    if value is None:
        return ""
    if isinstance(value, datetime):
        return value.astimezone().strftime("%Y-%m-%d %H:%M")
    if isinstance(value, int | float):
        return str(value)
    lines = value if isinstance(value, Lines) else [str(value)]
    texts = [escape_controls(" ".join(line.splitlines())) for line in lines]
    if len(texts) == 1 and _would_be_converted(texts[0]):
        return f'="{texts[0]}"'
    # Where Excel splits at semicolons, it misses the quotation marks, and each line starts a row.
    return "\n".join(_FORMULA_START.sub("'", text) for text in texts)


def _would_be_converted(text: str) -> bool:
    """Return whether a text may be read as a number, date, time or truth value."""
    if text.lower() in ("true", "false"):
        return True
    if not _VALUE_CHARS.fullmatch(text) or not any(map(str.isdigit, text)):
        return False
    return all(map(_PART_OF_VALUE.fullmatch, _WORD.findall(text)))
