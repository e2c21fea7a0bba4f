"""Read a failed command's output as a terminal would show it, and find the failure's cause.

The engine has the same rules in ``preflight/scripting/failed_output.py`` and
``preflight/system/terminal_text.py``, where they are explained, since neither package may import
the other. Both must yield the same lines, because the host works out from its own copy which quoted
lines would show a part of a secret. A test compares them.
"""

from __future__ import annotations

import re
import unicodedata

_MASK = "******"
_SEARCHED_LINES = 50
_QUOTED_LINES = 5  # the last lines that CommandFailed quotes besides the cause

# No repeat in these patterns can scan a long line again and again.
_REASONS = (
    r"no (?:such|space)|not (?:found|exists?|permitted|recognized)|denied|refused|rejected"
    r"|timed out|unreachable|in use|read-only|busy|unknown|unrecognized|invalid|unexpected"
    r"|undefined|missing|conflicts?|expired"
)
_REASON = re.compile(rf"(?i)\b({_REASONS})\b")
_LABEL = re.compile(r"(?i)(error|exception|fatal|panic)(\[\w{1,20}\]| [a-z]{0,5}\d{1,6})?:|^E: ")
_COMPLAINT = re.compile(r"(?i)\b(errors?|fail(s|ed|ure)?|fatal|cannot|unable|not|no)\b|n['’]t\b")
_SIGN_OFF = re.compile(r"(?i)\bexit(ing|ed)?\b|(?<!\*)\*\*\*(?!\*)")
_NAME = re.compile(r"""(?<!\w)['"`‘][^\s'"`‘]""")  # the start of a quoted name
# The group introduces a credential, and the rest is its value. This is wider than what masking
# takes for a credential, since the output still has the whole line.
_CREDENTIAL = re.compile(
    r"(?i)(?!(?:^|(?<=^ch))passwd: )"  # these are the names of programs
    r"((?:pass(?:word|wd|phrase)?|pwd|secret|token|psk|key|credentials?|auth(?:orization)?"
    r"""|sig(?:nature)?)["']?(?:\s+value=(?=["'])|[ \t]*+(?:=>?|>|:(?!:)"""
    rf"(?! (?:permission |access |operation |connection )?(?:{_REASONS}|cannot|not?)\b)))"
    r"""[ \t]*+(?:(?:Basic|Bearer|Token) |"[\w.:-]+"\s+value=)?|\bBearer |\bsshpass -p ?"""
    r"""|--(?:pass(?:word)?|token|api-key)(?: +|["'], ?)"""
    r"""|(?<![\w-])(?:-u|--user)(?:[ =]?|["'], ?)(?=["']?[\w.@\\-]{1,80}:))"""
    r"""(?:"[^"]*"(?!\w)|'[^']*'(?!\w)|\S+)"""
    r"|(://)(?!git@)[^\s/]+(?=@)|(PRIVATE KEY-----|AGE-SECRET-KEY-).+"
)

_ERASE = "\0"  # marks "erase to the end of the line"; the text has no other NUL by then
_COLOUR = re.compile(r"\x1b\[[0-9;:]*m")
_TO_FIRST_COLUMN = re.compile(r"\x1b\[[01]?G")
_ERASE_LINE = re.compile(r"\x1b\[[12]K")
_ERASE_REST = re.compile(r"([\r\b])([^\r\b\n\v\f]*?)\x1b\[0?[KJ]")
_IGNORED = re.compile(
    r"(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]"
    r"|(?:\x1b[\]PX^_]|[\x90\x98\x9d-\x9f])[^\x07\x1b\n\x90-\x9f]*(?:\x07|\x1b\\|\x9c)"
    r"|\x1b[ -/]*[0-Z\\^-~]"
    r"|[\x01-\x07\x0e-\x1f\x7f-\x9f]"
)
_LINE_END = re.compile(r"[\n\v\f]")


def terminal_lines(output: str) -> list[str]:
    """Return the non-empty lines that ``output`` leaves on a terminal, without their colours."""
    redraws = map(_last_redraw, _LINE_END.split(_simplified(output)))
    return [line for redraw in redraws if (line := _with_backspaces_applied(redraw).rstrip())]


def likely_cause(stderr: list[str], stdout: list[str]) -> str:
    """Return the line that explains a failure, or "" if there is none to quote."""
    errors = [line for line in stderr[-_SEARCHED_LINES:] if not _SIGN_OFF.search(line)]
    printed = [line for line in _quotable(stdout[-_SEARCHED_LINES:]) if not _SIGN_OFF.search(line)]
    searches = (
        (_is_specific, reversed(errors)),
        (_LABEL.search, reversed(errors)),
        (_is_specific, reversed(printed)),
        (_LABEL.search, reversed(printed)),
        (_COMPLAINT.search, errors),
        (_COMPLAINT.search, printed),
    )
    found = (line for matches, lines in searches for line in lines if matches(line))
    return next(found, stderr[-1] if stderr else "")


def quoted_lines(stderr: list[str], stdout: list[str]) -> list[str]:
    """Return the lines of the SDK's ``CommandFailed``: the cause, and the other last lines."""
    cause = likely_cause(stderr, stdout)
    last = stderr[-_QUOTED_LINES:] or _quotable(stdout[-_QUOTED_LINES:])
    return [cause, *(line for line in last if line != cause)]


def without_credential_values(line: str) -> str:
    """Hide the values that look like credentials, and leave the rest of a line readable."""
    return _CREDENTIAL.sub(rf"\1\2\3{_MASK}", line)


def _is_specific(line: str) -> bool:
    """Return whether a line says what went wrong, unlike a summary such as "error: gave up"."""
    return bool(_REASON.search(line) or (_LABEL.search(line) and _NAME.search(line)))


def _quotable(stdout: list[str]) -> list[str]:
    """Return the lines that report a problem. The others are data, which may be confidential."""
    return [
        line
        for line in stdout
        if any(pattern.search(line) for pattern in (_REASON, _LABEL, _COMPLAINT))
    ]


def _simplified(text: str) -> str:
    """Remove the controls, other than those that overwrite, erase or end a line."""
    text = _COLOUR.sub("", text).replace(_ERASE, "")
    text = _ERASE_LINE.sub(f"\r{_ERASE}", _TO_FIRST_COLUMN.sub("\r", text))
    return _IGNORED.sub("", _ERASE_REST.sub(rf"\1{_ERASE}\2", text))


def _last_redraw(line: str) -> str:
    """Return what was drawn after the last carriage return that was followed by anything."""
    last, length = "", 0
    for redraw in line.split("\r"):
        if redraw.strip() or len(redraw) >= length:  # enough spaces erase the line
            last, length = redraw, len(redraw.rstrip())
    return last


def _with_backspaces_applied(redraw: str) -> str:
    if "\b" not in redraw:
        return redraw.replace(_ERASE, "")
    row: list[str] = []  # the second cell of a wide character has no text
    column = 0
    for char in redraw:
        if char == "\b":
            column = max(0, column - 1)
        elif char == _ERASE:
            del row[column:]
        elif column and unicodedata.category(char) in ("Mn", "Me", "Cf"):  # it has no width
            row[column - 1 if row[column - 1] else column - 2] += char
        else:
            is_wide = unicodedata.east_asian_width(char) in ("W", "F")
            end = column + (2 if is_wide else 1)
            if column < len(row) and not row[column]:
                row[column - 1] = " "
            if end < len(row) and not row[end]:
                row[end] = " "
            row[column:end] = [char, ""] if is_wide else [char]
            column = end
    return "".join(row)
