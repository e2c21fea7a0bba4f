"""Find the line of a plugin's stderr that explains its crash, among the lines of a stack."""

from __future__ import annotations

from collections.abc import Sequence

from preflight.errors import ErrorParts, Reason
from preflight.system.patterns import lazy_pattern

_CAUSE = lazy_pattern(
    r"(panic|fatal error): "  # Go
    r"|[\w.]*(Error|Exception)( \[\w+\])?: "  # Python and Node
    r"|Exception in thread \"|Unhandled exception\. "  # Java and .NET
)
_RUST_PANIC = lazy_pattern(r"thread .* panicked at .*:$")  # the message follows


def find_cause(stderr: Sequence[str]) -> str:
    """Return the last line in which a known runtime names an error, or ""."""
    cause, is_announced = "", False
    for line in stderr:
        if line.startswith("Traceback (") or _RUST_PANIC.match(line):
            is_announced = True
        elif _CAUSE.match(line) or (is_announced and line[:1].strip()):
            cause, is_announced = line, False
    return cause


def quote_stderr(lines: Sequence[str]) -> str:
    """Return the suffix of a message that quotes these lines, if there are any."""
    label = "; stderr: " if len(lines) == 1 else "; stderr:\n"
    return label + "\n".join(lines) if lines else ""


def without_stderr(error: str, parts: ErrorParts | None) -> str:
    """Return an error without the stderr that it quotes, unless that is a single line."""
    return parts.summary if parts and "\n" in parts.stderr else error


def first_line(error: str, parts: ErrorParts | None) -> str:
    return without_stderr(error, parts).partition("\n")[0]


def crash_cause(reason: str, parts: ErrorParts | None, stderr: Sequence[str]) -> str:
    """Return the line that explains a plugin's failure better than its error does, or ""."""
    parts = parts or ErrorParts()
    has_died = reason in (Reason.PLUGIN_START, Reason.PLUGIN_CRASHED)
    if not has_died or parts.signal not in ("", "SIGABRT"):  # only a process that aborts says why
        return ""
    last_line = next((line for line in reversed(stderr) if line.strip()), "")
    return (parts.cause or find_cause(stderr) or last_line).strip()


def without_stack(error: str, parts: ErrorParts | None) -> str:
    """Return an error without the lines of stderr that it quotes, if it names their cause."""
    if parts is None:
        return error
    uncaught = find_cause(parts.stderr.splitlines())  # one in the last line is not quoted again
    names_uncaught = _CAUSE.search(parts.cause) or (uncaught and uncaught in parts.cause)
    return without_stderr(error, parts) if names_uncaught else error
