"""Turn styled text into a line for a terminal or a pipe."""

from __future__ import annotations

from preflight_tui.views.text.parts import Parts

_CODES = {
    "bold": "1",
    "muted": "2",
    "command": "1;36",
    "error": "31",
    "ok": "32",
    "changed": "33",
    "skipped": "2",
    "failed": "1;31",
    "ignored": "35",
    "cancelled": "36",
    "unreachable": "1;31",
    "refused": "1;31",
    "not_started": "2",
    "warning": "1;33",
    "healthy": "32",
    "unhealthy": "1;31",
    "unknown": "1;33",
}


def paint(line: Parts, *, colour: bool) -> str:
    """Join sanitized parts, with escape sequences for their styles if ``colour`` is set."""
    return "".join(
        f"\x1b[{_CODES[style]}m{text}\x1b[0m" if colour and style in _CODES else text
        for text, style in line
    )
