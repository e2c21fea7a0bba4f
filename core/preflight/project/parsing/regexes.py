"""Compile users' regular expressions with ``regex``, which unlike ``re`` supports timeouts."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from regex import Pattern

REGEX_TIMEOUT_S = 2
"""Time limit for applying a playbook's pattern to one text."""

# Escapes and quantifiers come first, so a match of "{" alone is a literal brace.
_BRACE_TOKEN = re.compile(r"\\[NpP]\{|\\.|\{[0-9]*,?[0-9]*\}|\{", re.DOTALL)


def compile_regex(pattern: str, flags: int = 0) -> Pattern[str]:
    """Compile a pattern. Raises ``ValueError`` if it is invalid.

    Literal braces are escaped, because ``regex`` reads them as fuzzy matching: ``x{d}`` would match
    any text, and ``{id}`` would be an error.
    """
    import regex  # deferred: slow to import

    escaped = _BRACE_TOKEN.sub(lambda token: r"\{" if token[0] == "{" else token[0], pattern)
    try:
        return regex.compile(escaped, flags)
    except regex.error as exc:
        message = str(exc)
        if escaped != pattern:  # escaping has shifted the position
            message = message.partition(" at position ")[0]
        raise ValueError(message) from exc
