"""Read a failed command's output as a terminal would show it, and find the failure's cause.

A carriage return starts a redraw, which replaces the whole line, as in the console's output.

The event bus recognises a secret only if it is whole, or if its parts are on adjacent lines.
Overwriting a line, or quoting one line out of many, can leave just a part. So the output is masked
before each step that drops text, and again after it, since dropping text can also join a secret.

The SDK has the same rules in ``preflight_sdk/failed_output.py``, since neither may import the
other. A test compares them. A plugin knows no secrets, so :func:`lines_with_secret_parts` tells the
host what else it must mask in a plugin's message.
"""

from __future__ import annotations

from collections.abc import Callable

from preflight.interfaces.target import ExecResult
from preflight.system.patterns import lazy_pattern

_SEARCHED_LINES = 20
_QUOTED_BY_SDK = 5  # the last lines that CommandFailed quotes besides the cause
CANNOT_RUN = (126, 127)  # the exit codes of a shell for a command that it could not start
_SHELL_REFUSALS = ("not found", "Permission denied", "No such file or directory")

_COLOUR = lazy_pattern(r"\x1b\[[\d;:]*m")
# Programs write these in the middle of a word, for example around each match of grep.
_DECORATION = lazy_pattern(
    r"\x1b\[[\d;:]*[mK]|\x1b\[\?\d+[hl]|\x1b\]8;[^\x07\x1b\n]*(?:\x07|\x1b\\)"
)
_TO_FIRST_COLUMN = lazy_pattern(r"\x1b\[[01]?G")
_ERASE_LINE = lazy_pattern(r"\x1b\[2K|\r\x1b\[0?K")
_SEQUENCE = lazy_pattern(
    r"(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]"  # such as a movement of the cursor
    r"|\x1b[\]PX^_][^\x07\x1b\n]*(?:\x07|\x1b\\)"  # such as a link or a window's title
    r"|\x1b[ -/]*[0-~]"
)
_CONTROL = lazy_pattern(r"[\x01-\x07\x0e-\x1f\x7f-\x9f]")
_LINE_END = lazy_pattern(r"[\n\v\f]")
_ERASED = "\r\0\r"  # a redraw that stands for an erased line; the text has no other NUL by then


def without_decoration(text: str) -> str:
    """Remove colours, links and the like. No character of the text itself is lost."""
    return _DECORATION.sub("", text)


def terminal_lines(output: str, mask: Callable[[str], str] = str) -> list[str]:
    """Return the non-empty lines that ``output`` leaves on a terminal, without their colours."""
    text = mask(_COLOUR.sub("", output))
    text = mask(_without_controls(text))
    lines = [line for line in map(_last_redraw, _LINE_END.split(text)) if line]
    return mask("\n".join(lines)).split("\n") if lines else []


def failure_cause(result: ExecResult, mask: Callable[[str], str]) -> str:
    """Return the masked line of stderr that explains a failure, or "" if stderr shows nothing."""
    lines = terminal_lines(result.error_text, mask)
    return lines[cause_index(lines, result.exit_code)].strip() if lines else ""


def lines_with_secret_parts(result: ExecResult, mask: Callable[[str], str]) -> list[str]:
    """Return the lines that the SDK would quote, but in which ``mask`` would miss a secret."""
    for output in (result.error_text, result.text):
        if lines := terminal_lines(output):
            quoted = [lines[cause_index(lines, result.exit_code)], *lines[-_QUOTED_BY_SDK:]]
            safe = set(terminal_lines(output, mask))
            cut = (line for line in quoted if _masked_within_text(line, mask) not in safe)
            return [line.strip() for line in cut if line not in safe]
    return []


def _masked_within_text(line: str, mask: Callable[[str], str]) -> str:
    """Mask a line as inside a message, since ``mask`` finds more at the two ends of a text."""
    return mask(f"({line})")[1:-1]


def cause_index(lines: list[str], exit_code: int) -> int:
    """Return the index of the line that explains a failure. ``lines`` must not be empty."""
    last = len(lines) - 1
    if exit_code in CANNOT_RUN:  # the rest of a pipeline complains after the shell's refusal
        refusals = [at for at, line in enumerate(lines) if line.endswith(_SHELL_REFUSALS)]
        return refusals[-1] if refusals else last
    for at in range(max(0, len(lines) - _SEARCHED_LINES), len(lines)):
        if "error:" in lines[at] or "fatal:" in lines[at]:
            return at
    return last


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
