"""Find the cause of a failure in a command's output.

The cause is one of the last lines of stderr and stdout. In order of preference, it is:

1. the last line of stderr that gives a reason, such as "denied", or has a label and a quoted name,
   such as ``KeyError: 'url'``, or else the last line with a label, such as ``error:``;
2. such a line of stdout;
3. the first line that complains, with a word such as "failed", from stderr before stdout;
4. the last line of stderr.

The searches skip sign-offs, such as "exiting".

The event bus recognises a secret only if it is whole, or if its parts are on adjacent lines.
Overwriting a line, or quoting one line out of many, can leave just a part. So the output is masked
before each step that drops text, and again after it, since dropping text can also join a secret.

The SDK has the same rules in ``preflight_sdk/failed_output.py``, since neither may import the
other. A test compares them. A plugin knows no secrets, so :func:`lines_with_secret_parts` tells the
host what else it must mask in a plugin's message.
"""

from __future__ import annotations

from collections.abc import Callable

from preflight.events.masking import MASK
from preflight.interfaces.target import ExecResult
from preflight.system.patterns import lazy_pattern
from preflight.system.terminal_text import shown_text, simplified, without_colours

_SEARCHED_LINES = 50
_QUOTED_LINES = 5  # the last lines that CommandFailed quotes besides the cause

# No repeat in these patterns can scan a long line again and again.
_REASONS = (
    r"no (?:such|space)|not (?:found|exists?|permitted|recognized)|denied|refused|rejected"
    r"|timed out|unreachable|in use|read-only|busy|unknown|unrecognized|invalid|unexpected"
    r"|undefined|missing|conflicts?|expired"
)
_REASON = lazy_pattern(rf"(?i)\b({_REASONS})\b")
_LABEL = lazy_pattern(r"(?i)(error|exception|fatal|panic)(\[\w{1,20}\]| [a-z]{0,5}\d{1,6})?:|^E: ")
_COMPLAINT = lazy_pattern(r"(?i)\b(errors?|fail(s|ed|ure)?|fatal|cannot|unable|not|no)\b|n['’]t\b")
_SIGN_OFF = lazy_pattern(r"(?i)\bexit(ing|ed)?\b|(?<!\*)\*\*\*(?!\*)")
_NAME = lazy_pattern(r"""(?<!\w)['"`‘][^\s'"`‘]""")  # the start of a quoted name
# The group introduces a credential, and the rest is its value. This is wider than what masking
# takes for a credential, since the output still has the whole line.
_CREDENTIAL = lazy_pattern(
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
_LINE_END = lazy_pattern(r"[\n\v\f]")


def terminal_lines(output: str, mask: Callable[[str], str] = str) -> list[str]:
    """Return the non-empty lines that ``output`` leaves on a terminal, without their colours."""
    text = mask(without_colours(output))
    text = mask(simplified(text))
    lines = [shown for line in _LINE_END.split(text) if (shown := shown_text(line).rstrip())]
    return mask("\n".join(lines)).split("\n") if lines else []


def failure_cause(result: ExecResult, mask: Callable[[str], str]) -> str:
    """Return the masked line that explains a failure, or "" if there is none to quote."""
    return without_credential_values(likely_cause(*_streams(result, mask))).strip()


def last_error_line(result: ExecResult, mask: Callable[[str], str]) -> str:
    """Return the masked last line of stderr, or "" if stderr shows nothing."""
    last = "".join(terminal_lines(result.error_text, mask)[-1:])
    return without_credential_values(last).strip()


def lines_with_secret_parts(result: ExecResult, mask: Callable[[str], str]) -> list[str]:
    """Return the lines that the SDK would quote, but in which ``mask`` would miss a secret."""
    stderr, stdout = _streams(result, str)
    safe_stderr, safe_stdout = _streams(result, mask)
    quoted = quoted_lines(stderr, stdout)
    return [
        shown.strip()
        for lines, safe in ((stderr, safe_stderr), (stdout, safe_stdout))
        for line, shown in zip(quoted, map(without_credential_values, quoted), strict=True)
        if line in lines
        and line not in safe
        and _masked_within_text(shown, mask) not in map(without_credential_values, safe)
    ]


def _streams(result: ExecResult, mask: Callable[[str], str]) -> tuple[list[str], list[str]]:
    return terminal_lines(result.error_text, mask), terminal_lines(result.text, mask)


def _masked_within_text(line: str, mask: Callable[[str], str]) -> str:
    """Mask a line as inside a message, since ``mask`` finds more at the two ends of a text."""
    return mask(f"({line})")[1:-1]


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


def complaint_after(cause: str, lines: list[str]) -> str:
    """Return the last of the masked lines that reports a problem, if it follows ``cause``."""
    for line in reversed(lines):
        shown = without_credential_values(line).strip()
        if shown == cause:
            break
        if _quotable([line]) and not _SIGN_OFF.search(line):
            return shown
    return ""


def without_credential_values(line: str) -> str:
    """Hide the values that look like credentials, and leave the rest of a line readable."""
    return _CREDENTIAL.sub(rf"\1\2\3{MASK}", line)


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
