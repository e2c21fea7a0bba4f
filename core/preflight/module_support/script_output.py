"""Build the shell scripts that modules run, and parse their output and errors."""

from __future__ import annotations

import shlex
from collections.abc import Sequence

from preflight.errors import ModuleError, Reason
from preflight.events.masking.excerpts import excerpt
from preflight.interfaces.target import ExecResult
from preflight.scripting.posix import without_errno
from preflight.system.terminal_text import without_colours, without_decoration

NO_TOOL = 124
"""The exit code for a missing program, whose name is the last line of stderr."""

MAX_MESSAGE_CHARS = 200

NEED = f"""
LC_ALL=C; export LC_ALL
PATH=$PATH:/usr/sbin:/sbin
need() {{
  for tool; do
    command -v "$tool" >/dev/null 2>&1 || {{ echo "$tool" >&2; exit {NO_TOOL}; }}
  done
}}
"""
"""A script prologue that sets the C locale and defines ``need``, which requires programs."""

LOOK_UP = r"""
look_up() {
  entry=$(getent "$1" "$2") && return
  [ $? != 2 ] || return 1
  echo "getent cannot read the $1 database" >&2
  exit 1
}
"""
"""Defines ``look_up DATABASE KEY``, which sets ``$entry``, or returns 1 if there is none."""

CLOCK = r"""
read_clock() { read -r clock _ </proc/uptime || clock=$(date +%s).00; } 2>/dev/null
read_clock
started=$clock
elapsed() {
  read_clock
  echo $(( (${clock%.*} - ${started%.*}) * 100 + 1${clock#*.} - 1${started#*.} ))
}
"""
"""Defines ``elapsed``, which prints the hundredths of a second since the script started.

It prefers the uptime, because the wall clock jumps when a machine without a battery syncs its time.
"""


def assign(**variables: str | int | None) -> str:
    """Return a line of shell assignments. ``None`` and ``False`` become empty strings."""
    assignments = (
        f"{name}={'' if value is None or value is False else shlex.quote(str(value))}"
        for name, value in variables.items()
    )
    return " ".join(assignments) + "\n"


def flush(*paths: str) -> str:
    """Return the lines that write the file systems of ``paths``, given as shell words, to disk.

    Paths may be missing. A ``sync`` without ``-f`` writes all file systems.
    """
    return (
        f"\nfor flushed in {' '.join(paths)}; do\n"
        '  [ ! -e "$flushed" ] || sync -f -- "$flushed" 2>/dev/null || sync || exit 1\n'
        "done\n"
    )


def fields(text: str) -> dict[str, str]:
    """Parse ``name=value`` lines, ignoring all others."""
    return dict(line.split("=", 1) for line in text.splitlines() if "=" in line)


def padded(values: Sequence[str], count: int) -> list[str]:
    """Return exactly ``count`` values, with empty strings for those that a script left out."""
    return list(values[:count]) + [""] * (count - len(values))


def expect(result: ExecResult, context: str, *, prefer: Sequence[str] = ()) -> None:
    """Raise a :class:`ModuleError` that starts with ``context`` if the script failed.

    The cause is the first stderr line that starts with one of ``prefer``, or else the last line.
    """
    if result.exit_code == 0:
        return
    cause = without_errno(error_summary(result, prefer=prefer))
    if result.exit_code == NO_TOOL:
        message = f"{context}: {cause} not found on the target: install it"
        raise ModuleError(message, Reason.MISSING_PREREQUISITE)
    raise ModuleError(f"{context}: {cause}")


def only_line(result: ExecResult, otherwise: str) -> str:
    """Return the output if it is one short line, else ``otherwise``.

    Reviews hash this line, so it must keep every control sequence other than colours.
    """
    lines = without_colours(result.text).strip().splitlines()
    return lines[0] if len(lines) == 1 and len(lines[0]) <= MAX_MESSAGE_CHARS else otherwise


def error_lines(result: ExecResult) -> list[str]:
    """Return the non-empty lines of stderr, without colours and links."""
    lines = without_decoration(result.error_text).splitlines()
    return [line.strip() for line in lines if line.strip()]


def error_summary(result: ExecResult, *, prefer: Sequence[str] = ()) -> str:
    """Return the most informative line of stderr, or else the exit code."""
    lines = error_lines(result)
    preferred = [line for line in lines if line.startswith(tuple(prefer))]
    chosen = (preferred or lines[-1:] or [f"exit code {result.exit_code}"])[0]
    return excerpt(chosen, MAX_MESSAGE_CHARS)
