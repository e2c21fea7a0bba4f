"""Copy text, write output to a file, and open that file in a pager."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from preflight_tui.console.external import copy, run_program
from preflight_tui.console.interface import Console
from preflight_tui.views.logs.log import Lines
from preflight_tui.views.text.sanitize import plain_output


def text_lines(reader: Lines) -> Iterator[str]:
    """Yield sanitized output lines, each prefixed with its time and kind."""
    for event in range(reader.events):
        for row in reader.rows(event)[1]:
            yield f"{row.ts[11:23]:<12} {row.kind:<6} {plain_output(row.text)}"


def copy_text(app: Console, text: str) -> None:
    """Copy text to the clipboard, or to a file among the exports if it is too long."""
    try:
        copy(app, text, _export_folder(app))
    except OSError as exc:
        app.notify(f"Cannot create a temporary directory: {exc}", severity="error")


def export(app: Console, reader: Lines, title: str) -> Path | None:
    """Write output to a file named after ``title``. Return its path, or None if that failed."""
    name = _file_name(title)
    try:
        path = _export_folder(app) / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch(mode=0o600)
        with path.open("w", encoding="utf-8") as file:
            file.writelines(f"{line}\n" for line in text_lines(reader))
    except OSError as exc:
        app.notify(f"Cannot write {name}: {exc}", severity="error")
        return None
    return path


def open_pager(app: Console, path: Path) -> None:
    """Open a file in ``$PAGER`` or less, and report any failure to start it."""
    if error := run_program(app, os.environ.get("PAGER", "") or "less", str(path)):
        message = f"Cannot start the pager: {error}. Set PAGER, or open {path}"
        app.notify(message, severity="error")


def _file_name(title: str) -> str:
    """Derive a safe file name from a pane title."""
    safe = "".join(char if char.isalnum() or char in "-_." else "-" for char in title)
    return "-".join(part for part in safe.strip(".").split("-") if part)[:80] + ".txt"


def _export_folder(app: Console) -> Path:
    """Return the export directory: in the run directory if writable, otherwise temporary."""
    base = Path(app.options.record).parent
    if not app.options.record or not os.access(base, os.W_OK):
        base = _temporary_folder()
    return base / "exports"


@cache
def _temporary_folder() -> Path:
    """Create a private temporary directory with an unpredictable name."""
    return Path(tempfile.mkdtemp(prefix="preflight-tui-"))
