"""Filter the displayed targets, and list the marked ones."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from preflight_tui.console.interface import Console
from preflight_tui.console.screens.dialogs import Prompt
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import first_few

_MAX_NAMES = 8  # targets named in a dialog
_HINT = "failed, changed, running, group:NAME, os:NAME, a machine, a task; !word excludes"


def ask(app: Console, undo: Callable[[], None]) -> None:
    """Prompt for a target filter, applying it while typing. Escape calls ``undo``."""
    query = "" if app.selection.rows else app.selection.query
    prompt = Prompt("show only machines with", _HINT, query, lambda text: set_filter(app, text))
    app.push_screen(prompt, lambda text: undo() if text == query else set_filter(app, text or ""))


def set_filter(app: Console, text: str, rows: Sequence[int] = ()) -> None:
    """Show only the targets that match ``text``, or exactly ``rows`` if given."""
    if (text.strip(), rows) != (app.selection.query, app.selection.rows):
        app.selection.set_filter(text.strip(), rows)
        app.paint(None)


def join_names(names: list[str]) -> str:
    """Join names for a dialog, truncating a long list."""
    return first_few([plain(name) for name in names], _MAX_NAMES)


def marked(app: Console) -> list[str]:
    """Return the marked targets in run order."""
    return [row.target for row in app.store.grid.rows if row.target in app.marked]


def marked_or_selected(app: Console) -> list[str]:
    """Return the marked targets, or else the selected ones, on which the cursor then stays."""
    rows = app.store.grid.rows
    same_answer = app.subject_rows if app.store.answers is not None else ()
    selected = [rows[row].target for row in same_answer or app.subject[:1] if 0 <= row < len(rows)]
    if selected and app.selection.follows_run:  # the next key is meant for the same target
        app.move_cursor(app.cursor[0], None, pin=False)
    return marked(app) or selected
