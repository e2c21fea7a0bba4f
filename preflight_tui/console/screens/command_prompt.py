"""The prompt for a one-off command, with the project's earlier commands under the arrow keys.

The history stores nothing. It reads the playbooks that are kept with the commands' runs, which the
engine erases if they have a secret.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from typing import NamedTuple

from textual.app import App

from preflight_tui.console.feed.history import earlier_commands
from preflight_tui.console.screens.dialogs import Answer, ChoiceDialog
from preflight_tui.console.screens.history_prompt import HistoryPrompt
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain

_MAX_LINES = 8  # keeps the confirmation's answers on an 80x24 screen


def script_lines(script: str) -> list[Parts]:
    """Show a script in its confirmation."""
    lines: list[Parts] = [[(plain(line), "bold")] for line in script.expandtabs().split("\n")]
    if len(lines) > _MAX_LINES + 1:
        lines[_MAX_LINES:] = [[(f"and {len(lines) - _MAX_LINES} more lines", "warning")]]
    return lines


class HowToRun(NamedTuple):
    """What the operator has chosen in a script's confirmation, named like the flags of ``exec``."""

    become: bool
    read_only: bool


def confirm_script(
    app: App[int],
    lines: list[Parts],
    yes: Answer,
    run: Callable[[HowToRun], None],
    *,
    read_only: bool = False,
) -> None:
    """Ask whether to ``run`` a script, and how. ``yes`` has the first answer's key and label."""
    switch = partial(confirm_script, app, lines, yes, run, read_only=not read_only)
    as_user = partial(run, HowToRun(become=False, read_only=read_only))
    as_root = partial(run, HowToRun(become=True, read_only=read_only))
    if read_only:
        title, label = "Run a read-only script", "Switch read-only off"
        note: list[Parts] = [[("It is not listed as a change, so it must not make one.", "muted")]]
    else:
        title, label, note = "Run a script", "Switch to read-only: do not list it as a change", []
    answers = [
        yes._replace(action=as_user),
        Answer("script.root", "Run it as root", as_root),
        Answer("script.read_only", label, switch),
    ]
    ChoiceDialog(title, [*lines, *note], *answers).open(app)


class CommandPrompt(HistoryPrompt):
    """Asks for a script to run on ``subject``."""

    def __init__(self, subject: str, project: Path) -> None:
        super().__init__(
            f"run on {subject}", "sh, or PowerShell on Windows; up recalls; asks first"
        )
        self._project = project

    def earlier(self) -> Iterable[str]:
        return earlier_commands(self._project)

    def paste_lines(self, text: str) -> None:
        """Go on to the confirmation, which can show several lines."""
        self.dismiss(text.replace("\r\n", "\n").replace("\r", "\n"))
