"""Show control characters as text, so that a name can neither steer a terminal nor hide a part."""

from __future__ import annotations

import unicodedata

# Controls, line separators, and invisible format characters such as right-to-left marks.
_ESCAPED_CATEGORIES = frozenset({"Cc", "Cf", "Zl", "Zp"})


def escape_controls(text: str) -> str:
    r"""Replace each control character by an escape such as ``\n``, ``\x1b`` or ``\u202e``."""
    if text.isprintable():
        return text
    hidden = (char for char in set(text) if unicodedata.category(char) in _ESCAPED_CATEGORIES)
    return text.translate({ord(char): ascii(char)[1:-1] for char in hidden})
