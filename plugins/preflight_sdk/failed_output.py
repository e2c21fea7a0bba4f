"""Read a failed command's output as a terminal would show it, and find the failure's cause.

The engine has the same rules in ``preflight/scripting/failed_output.py``, since neither may
import the other. The two files must yield the same lines, because the host works out from its own
copy which quoted lines would show a part of a secret. A test compares them.
"""

from __future__ import annotations

import re

_SEARCHED_LINES = 20
_CANNOT_RUN = (126, 127)  # the exit codes of a shell for a command that it could not start
_SHELL_REFUSALS = ("not found", "Permission denied", "No such file or directory")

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


def cause_index(lines: list[str], exit_code: int) -> int:
    """Return the index of the line that explains a failure. ``lines`` must not be empty."""
    last = len(lines) - 1
    if exit_code in _CANNOT_RUN:  # the rest of a pipeline complains after the shell's refusal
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
