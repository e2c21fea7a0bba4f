"""Show a task's params and open its source in an editor."""

from __future__ import annotations

import os
import shutil
from contextlib import suppress

from textual.app import App

from preflight.events import TaskSource
from preflight_tui.console.external import run_program, split_command
from preflight_tui.console.interface import Console
from preflight_tui.console.panes.hints import key_hint
from preflight_tui.console.screens.dialogs import ParamsDialog
from preflight_tui.views.run_screens.detail import cell_title
from preflight_tui.views.run_screens.task_params import format_location, param_lines, source_of

# Editors, grouped by how they accept a line number. Others get only the file name.
_PLUS_LINE_EDITORS = (
    "ed emacs emacsclient gvim jed joe kak mcedit mg micro nano ne nvi nvim pico vi view vim"
)
_COLON_LINE_EDITORS = "hx helix subl zed"
_GOTO_EDITORS = "code codium"


def show(app: Console) -> None:
    """Show the params and source location of the selected task."""
    row, column = app.subject
    grid = app.store.grid
    if not grid.has_cell(row, column):
        app.notify("No task is under the cursor.")
        return
    source = source_of(app.store, column)
    started = app.bridge.reader((grid.rows[row].target, grid.columns[column].key)).started()
    warning = source_warning(app, source) if source is not None else ""
    lines = param_lines(app.store, column, started, warning)
    hints = [key_hint(app, "task.edit_here", "edit")] if source is not None else []
    app.push_screen(ParamsDialog(cell_title(app.store, row, column), lines, indent=11, hints=hints))


def open_editor(app: App[int], source: TaskSource) -> bool:
    """Open a source location in the operator's editor, and return whether the editor started."""
    program = os.environ.get("VISUAL") or os.environ.get("EDITOR") or _default_editor()
    if error := run_program(app, program, *editor_arguments(program, source)):
        message = f"Cannot start the editor: {error}. Set EDITOR, or open {format_location(source)}"
        app.notify(message, severity="error")
    return not error


def _default_editor() -> str:
    """Prefer an editor that shows how to leave it."""
    if os.name == "nt":
        return "notepad"
    return next(filter(shutil.which, ("nano", "vi", "vim")), "vi")


def editor_arguments(program: str, source: TaskSource) -> list[str]:
    """Return the editor arguments that open the file at the task's line."""
    name = ""
    with suppress(ValueError, IndexError):
        name = os.path.basename(split_command(program)[0])
    if source.line and name in _PLUS_LINE_EDITORS.split():
        return [f"+{source.line}", source.file]
    if source.line and name in _COLON_LINE_EDITORS.split():
        return [f"{source.file}:{source.line}"]
    if source.line and name in _GOTO_EDITORS.split():
        return ["--goto", f"{source.file}:{source.line}"]
    return [source.file]


def source_warning(app: Console, source: TaskSource) -> str:
    """Return a warning if the source file is missing or changed after the run started."""
    try:
        written_at = os.stat(source.file).st_mtime
    except OSError as exc:
        return f"cannot be opened: {exc.strerror}"
    if written_at > app.store.grid.started_at:
        return "was changed after this run began: the task may have moved"
    return ""
