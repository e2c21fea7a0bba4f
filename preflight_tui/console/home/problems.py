"""Show errors at their source lines, and the screen for a broken ``preflight.yml``."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from typing import ClassVar

from preflight.events.masking import MASK
from preflight.events.masking.names import HIDDEN_IN_SOURCE_EXCERPT
from preflight.parsing.text_file import decode, read_limited
from preflight.project.root import CONFIG_NAME
from preflight_tui.console.home.base import HomeScreen
from preflight_tui.console.home.validation import Finding, findings
from preflight_tui.console.interface import display_path
from preflight_tui.console.keys.table import bindings
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain

_MAX_EXCERPTS = 10
_MAX_LINE_CHARS = 200


def finding_lines(items: Sequence[Finding], style: str) -> list[Parts]:
    """Return each finding's location and message, and for an error its source line."""
    lines: list[Parts] = []
    for index, finding in enumerate(items):
        if finding.file:
            number = f":{finding.line}" if finding.line else ""
            lines.append([(plain(display_path(finding.file)) + number, "bold")])
        # A warning may point at a plain-text password.
        if style == "error" and index < _MAX_EXCERPTS and (source := _source_line(finding)):
            lines.append([(f"{finding.line:>4} │ ", "muted"), (source, "")])
        lines += [[(plain(finding.message), style)], []]
    return lines


def _source_line(finding: Finding) -> str:
    # In a CSV inventory, nothing marks a value as a password.
    if not finding.line or not finding.file.endswith((".yml", ".yaml")):
        return ""
    try:
        line = re.split(r"\r\n?|\n", decode(read_limited(Path(finding.file))))[finding.line - 1]
    except (OSError, UnicodeDecodeError, IndexError):
        return ""
    return plain(HIDDEN_IN_SOURCE_EXCERPT.sub(rf"\1 {MASK}", line[:_MAX_LINE_CHARS]))


class BrokenProjectScreen(HomeScreen):
    """Replaces the targets tab while the inventory cannot be loaded."""

    BINDINGS = bindings("broken")
    AUTO_FOCUS = "#detail"
    HINTS: ClassVar = {"home.edit": "edit at the error", "home.reload": "reload"}
    DEFAULT_CSS = "BrokenProjectScreen #list { display: none; }"

    def show_detail(self) -> None:
        self.detail.frame("The project cannot be loaded", "reloads when you save")
        self.detail.show(finding_lines(findings(self.home.overview.problems), "error"))

    async def action_edit(self) -> None:
        """Edit the file at its first error."""
        for first in findings(self.home.overview.problems)[:1]:
            await self.home.edit(first.file or self.home.folder / CONFIG_NAME, first.line)
