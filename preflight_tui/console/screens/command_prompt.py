"""The prompt for a one-off command, with the project's earlier commands under the arrow keys.

The history stores nothing. It reads the playbooks that are kept with the commands' runs, which the
engine erases if they have a secret.
"""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from preflight_tui.console.feed.history import earlier_commands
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
