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
_REPEAT_TOKEN = re.compile(r"\\.|\[(?>\\.|[^\]\\])*+\]|[()]|\{([0-9]{1,20}),?[0-9]*\}", re.DOTALL)
_MAX_REPEATS = 100_000
_ESCAPE = re.compile(r"\\([0-9]+|.)", re.DOTALL)
_OCTAL = re.compile(r"0[0-7]{2}")
_LOST_BOUNDARY = re.compile(r"\x08[\w(]|[\w)]\x08")


def compile_regex(pattern: str, flags: int = 0) -> Pattern[str]:
    """Compile a pattern. Raises ``ValueError`` if it is invalid.

    Literal braces are escaped, because ``regex`` reads them as fuzzy matching: ``x{d}`` would match
    any text, and ``{id}`` would be an error.
    """
    import regex  # deferred: slow to import

    _check_repeats(pattern)
    escaped = _BRACE_TOKEN.sub(lambda token: r"\{" if token[0] == "{" else token[0], pattern)
    try:
        return regex.compile(escaped, flags)
    except regex.error as exc:
        message = str(exc)
        if escaped != pattern:  # escaping has shifted the position
            message = message.partition(" at position ")[0]
        raise ValueError(message) from exc


def _check_repeats(pattern: str) -> None:
    """Limit the minimum counts, as in ``(a{999}){999}``, which ``regex`` unrolls in memory."""
    totals, last = [0], 1  # of each open group, and of the item that a count would repeat
    end = 0
    for token in _REPEAT_TOKEN.finditer(pattern):
        last = last if token.start() == end else 1
        end = token.end()
        if token[0] == "(":
            totals.append(0)
        elif token[0] == ")" and len(totals) > 1:
            last = max(1, totals.pop())
            totals[-1] += last
        elif token[1]:
            last *= max(1, int(token[1]))
            totals[-1] += last
        else:
            last = 1
        if totals[-1] > _MAX_REPEATS:
            raise ValueError(f"it requires more than {_MAX_REPEATS:,} repetitions")


def check_boundaries(pattern: str) -> None:
    r"""Raise ``ValueError`` if quoting has turned a ``\b`` into a backspace."""
    if _LOST_BOUNDARY.search(pattern):
        raise ValueError(r"\b has become a backspace: write \\b, with two backslashes")


def explicit_groups(replacement: str, groups: int) -> str:
    r"""Rewrite the numbered references of a replacement as ``\g<1>``.

    Python reads ``\1`` followed by ``10.0.0.5`` as the octal escape ``\110``. Here it is group 1,
    as in sed, and only ``\0NN`` is octal. Raises ``ValueError`` if a reference is unclear.
    """

    def rewrite(escape: re.Match[str]) -> str:
        digits = escape[1]
        if digits[0] not in "0123456789" or _OCTAL.match(digits):
            return escape[0]
        if digits[0] == "0":
            raise ValueError(r"\0 is a NUL character: write \g<0> for the whole match")
        length = 2 if int(digits[:2]) <= groups else 1
        if length == 2 and len(digits) > 2:
            raise ValueError(rf"\{digits[:3]} is ambiguous: write the group as \g<{digits[0]}>")
        if int(digits[:length]) > groups:
            raise ValueError(rf"there is no group {digits[0]}: write \\ for a backslash")
        return rf"\g<{digits[:length]}>{digits[length:]}"

    return _ESCAPE.sub(rewrite, replacement)
