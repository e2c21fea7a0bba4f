"""Read a failed command's output as a terminal would show it, and find the failure's cause.

The engine has the same rules in ``preflight/scripting/failed_output.py``, since neither may
import the other. The two files must yield the same lines, because the host works out from its own
copy which quoted lines would show a part of a secret. A test compares them.
"""

from __future__ import annotations

import re

_SEARCHED_LINES = 50
_QUOTED_LINES = 5  # the last lines that CommandFailed quotes besides the cause

# No repeat in these patterns can scan a long line again and again.
_REASON = re.compile(
    r"(?i)\b(no (such|space)|not (found|exists?|permitted|recognized)|denied|refused|rejected"
    r"|timed out|unreachable|in use|read-only|busy|unknown|unrecognized|invalid|unexpected"
    r"|undefined|missing|conflicts?|expired)\b"
)
_LABEL = re.compile(r"(?i)(error|exception|fatal|panic)(\[\w{1,20}\]| [a-z]{0,5}\d{1,6})?:|^E: ")
_COMPLAINT = re.compile(r"(?i)\b(errors?|fail(s|ed|ure)?|fatal|cannot|unable|not|no)\b|n['’]t\b")
_SIGN_OFF = re.compile(r"(?i)\bexit(ing|ed)?\b|(?<!\*)\*\*\*(?!\*)")
# This is wider than what masking takes for a credential, since a wrong match only skips a line.
_CREDENTIAL = re.compile(
    r"(?i)(pass(word|wd|phrase)?|pwd|secret|token|psk|key|credentials?|auth(orization)?"
    r"""|sig(nature)?)["']?([ \t]*[=:>]|\s+value=)"""
    r"|--(pass(word)?|token|api-key) |\bBearer \S|://[^\s/@]+@|PRIVATE KEY-----|AGE-SECRET-KEY-"
)

_COLOUR = re.compile(r"\x1b\[[\d;:]*m")
_TO_FIRST_COLUMN = re.compile(r"\x1b\[[01]?G")
_ERASE_LINE = re.compile(r"\x1b\[2K|\r\x1b\[0?K")
_SEQUENCE = re.compile(
    r"(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]"  # such as a movement of the cursor
    r"|\x1b[\]PX^_][^\x07\x1b\n]*(?:\x07|\x1b\\)"  # such as a link or a window's title
    r"|\x1b[ -/]*[0-~]"
)
_CONTROL = re.compile(r"[\x01-\x07\x0e-\x1f\x7f-\x9f]")
_LINE_END = re.compile(r"[\n\v\f]")
_ERASED = "\r\0\r"  # a redraw that stands for an erased line; the text has no other NUL by then


def terminal_lines(output: str) -> list[str]:
    """Return the non-empty lines that ``output`` leaves on a terminal, without their colours."""
    text = _without_controls(_COLOUR.sub("", output))
    lines = map(_last_redraw, _LINE_END.split(text))
    return [line for line in lines if line]


def likely_cause(stderr: list[str], stdout: list[str]) -> str:
    """Return the line that explains a failure, or "" if there is none to quote."""
    errors = [line for line in stderr[-_SEARCHED_LINES:] if not _SIGN_OFF.search(line)]
    printed = [line for line in _quotable(stdout[-_SEARCHED_LINES:]) if not _SIGN_OFF.search(line)]
    searches = (
        (_REASON, reversed(errors)),
        (_LABEL, reversed(errors)),
        (_REASON, reversed(printed)),
        (_LABEL, reversed(printed)),
        (_COMPLAINT, errors),
        (_COMPLAINT, printed),
    )
    found = (line for pattern, lines in searches for line in lines if pattern.search(line))
    return next(found, stderr[-1] if stderr else "")


def quoted_lines(stderr: list[str], stdout: list[str]) -> list[str]:
    """Return the lines of the SDK's ``CommandFailed``: the cause, and the other last lines."""
    cause = likely_cause(stderr, stdout)
    last = stderr[-_QUOTED_LINES:] or _quotable(stdout[-_QUOTED_LINES:])
    return [cause, *(line for line in last if line != cause)]


def _quotable(stdout: list[str]) -> list[str]:
    """Return the lines that report a problem. The others are data, which may be confidential."""
    return [
        line
        for line in stdout
        if any(pattern.search(line) for pattern in (_REASON, _LABEL, _COMPLAINT))
        and not _CREDENTIAL.search(line)
    ]


def _without_controls(text: str) -> str:
    """Remove the control sequences and characters, other than those that overwrite or end lines."""
    text = _TO_FIRST_COLUMN.sub("\r", text.replace("\0", ""))
    text = _ERASE_LINE.sub(_ERASED, text)
    return _CONTROL.sub("", _SEQUENCE.sub("", text))


def _last_redraw(line: str) -> str:
    """Return what was drawn after the last carriage return that was followed by anything."""
    shown = ""
    for redraw in line.split("\r"):
        if redraw == "\0":
            shown = ""
        elif redraw.strip() or len(redraw) >= len(shown):  # enough spaces erase the line
            shown = _with_backspaces_applied(redraw).rstrip()
    return shown


def _with_backspaces_applied(text: str) -> str:
    if "\b" not in text:
        return text
    cells: list[str] = []
    column = 0
    for char in text:
        if char == "\b":
            column = max(0, column - 1)
        else:
            cells[column : column + 1] = char
            column += 1
    return "".join(cells)
