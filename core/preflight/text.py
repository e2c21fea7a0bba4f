"""Turn names and sizes into text that is safe and quick to read."""

from __future__ import annotations

import unicodedata

# Controls, line separators, and invisible format characters such as right-to-left marks.
_ESCAPED_CATEGORIES = frozenset({"Cc", "Cf", "Zl", "Zp"})


def escape_controls(text: str) -> str:
    r"""Replace each control character by an escape such as ``\n``, ``\x1b`` or ``\u202e``.

    Every output format shows the control characters in names, messages and diffs in this way.
    """
    if text.isprintable():
        return text
    hidden = (char for char in set(text) if unicodedata.category(char) in _ESCAPED_CATEGORIES)
    return text.translate({ord(char): ascii(char)[1:-1] for char in hidden})


def format_bytes(size: int) -> str:
    """Return a size in decimal units, such as ``1.5 MB``."""
    for unit, factor in (("GB", 10**9), ("MB", 10**6), ("kB", 10**3)):
        if size >= factor:
            return f"{size / factor:.1f} {unit}"
    return f"{size} B"


def change_so_far(*, is_certain: bool, is_possible: bool) -> str:
    """Say what a cancelled task has done to its machine, or nothing if it has left it as it was."""
    if is_certain:
        return "it had already changed the machine"
    return "it may have changed the machine" if is_possible else ""
