"""Find the message and line of the error with which a user's PowerShell script has failed.

As PowerShell exits, it appends its last error record to stderr, in a line that we remove again.
The script may have handled that error, so the record counts only if stderr ends with its display.
Without a record, as for an error of a nested PowerShell, the message is read from the layout.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from itertools import takewhile
from urllib.parse import unquote

from msgspec.structs import replace

from preflight.events import Stream
from preflight.events.masking.wrapping import squeeze
from preflight.events.whole_lines import edited
from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import ExecResult
from preflight.module_support.script_output import error_lines

_RECORD = r"preflight-error-record:(\d{0,9}):([^:\s]*):(\S*)\r?\n?"  # line, command, message
_MAX_WRAPPED_LINES = 3
# "At C:\a.ps1:1 char:1" or "Au caractère Ligne:1 : 1": up to two words, a source, two numbers.
_POSITION = re.compile(r"([^\s:]+ ){1,2}(([A-Z]:\\|/|\\\\)[^:]*|\w+):\d+ ?[^\s:]*\s?: ?\d+")


def hiding_record(ctx: TaskContext) -> TaskContext:
    """Return a context that leaves the record out of the task's output."""

    def output(stream: Stream, line: str) -> None:
        rest = re.sub(_RECORD, "", line) if stream == "err" else line
        if rest or not line:
            ctx.output(stream, edited(line, rest))

    return replace(ctx, output=output)


def without_record(result: ExecResult) -> ExecResult:
    return replace(result, stderr=re.sub(_RECORD.encode(), b"", result.stderr))


def displays_record(result: ExecResult) -> bool:
    """Return whether the end of stderr has the last error's message, so it was not handled."""
    shown = squeeze("".join(error_lines(without_record(result))[-60:]))
    records = re.findall(_RECORD, result.error_text)
    return any(encoded and squeeze(unquote(encoded)) in shown for _, _, encoded in records)


def last_error(result: ExecResult, mask: Callable[[str], str]) -> tuple[str, str]:
    """Return the masked message of the error that ends stderr, and its line number or "".

    The message is empty if stderr does not end with an error of PowerShell.
    """
    lines = error_lines(without_record(result))[-60:]
    classic = _classic_head(lines)
    for number, command, encoded in re.findall(_RECORD, result.error_text):
        message = unquote(encoded)
        source = f"{unquote(command)} : " if command else ""
        for text in (source + message, message):
            is_last = squeeze("".join(lines)).endswith(squeeze(text))
            if message and (is_last or squeeze(text) in squeeze("".join(classic))):
                return " ".join(mask(text).split()), number
    wrapped = _classic_message(classic) or _concise_message(lines)
    return mask("\n".join(wrapped)).replace("\n", " "), ""


def _classic_head(lines: list[str]) -> list[str]:
    """Return the message and position, if ``lines`` end with an error in the layout of 5.1."""
    ends = [index for index, line in enumerate(lines) if line.startswith("+ FullyQualifiedErrorId")]
    if not ends or len(lines) - ends[-1] > _MAX_WRAPPED_LINES:
        return []
    display = lines[ends[-2] + 1 :] if len(ends) > 1 else lines
    return list(takewhile(lambda line: not line.startswith("+ "), display))


def _classic_message(head: list[str]) -> list[str]:
    """Drop the position, which may be wrapped, and whatever was printed before the message."""
    positions = (at for at in range(len(head)) if _POSITION.fullmatch("".join(head[at:])))
    head = head[: max(positions, default=None)]
    starts = (index for index, line in enumerate(head) if re.match(r"\S+ : ", line))
    return head[max(starts, default=-_MAX_WRAPPED_LINES) :]


def _concise_message(lines: list[str]) -> list[str]:
    """7 shows the source line, a row of tildes, and the wrapped message, all after a ``|``."""
    tail = [line[1:].strip() for line in takewhile(lambda line: line[0] == "|", reversed(lines))]
    return tail[::-1] if tail and set(tail.pop()) == {"~"} else []
