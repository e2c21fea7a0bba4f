"""The text of a log, whether it is followed on a target or was fetched."""

from __future__ import annotations

import codecs
import os
from pathlib import Path
from typing import NamedTuple

from preflight.text import format_bytes

MAX_BYTES = 64 * 1024
"""The most that one reply of a target has of a followed log."""
_MAX_FILE_BYTES = 8 * 1024 * 1024


class LogUpdate(NamedTuple):
    """New lines, not yet sanitized. ``note`` tells of a gap before them."""

    path: str
    lines: list[str]
    note: str = ""
    is_connected: bool = True


def encoding_of(head: bytes) -> str:
    """Return a log's encoding from its first bytes. Windows PowerShell writes UTF-16."""
    return "utf-16-le" if head.startswith(codecs.BOM_UTF16_LE) else "utf-8"


def read_fetched(path: Path) -> LogUpdate:
    """Read a local file, or the end of a large one."""
    with path.open("rb") as file:
        encoding = encoding_of(file.read(2))
        start = file.seek(max(0, file.seek(0, os.SEEK_END) - _MAX_FILE_BYTES))
        text = file.read(_MAX_FILE_BYTES).decode(encoding, "replace").removeprefix("\ufeff")
    lines = text.replace("\r\n", "\n").removesuffix("\n").split("\n") if text else []
    note = f"{format_bytes(start)} left out: an editor shows it all" if start else ""
    return LogUpdate(str(path), lines, note)
