"""Read why something failed from its text."""

from __future__ import annotations

import re

from msgspec.structs import replace

from preflight.errors import ErrorParts, Reason
from preflight.events.types import AnyEvent, HealthChecked, ItemFinished, PluginFailed, TaskFinished

# What a loop and a dry run put before an error.
_PREFIX = re.compile(
    r"(\d+ [\w ,]+; first: item .*?: )?(cannot be checked until earlier changes are applied: )?"
)
_COMMAND = re.compile(
    r"(?:(?P<cause>.+) \()?"
    r"(?P<ended>(?:[^():]|:\S|\([^()]*\))+ ended with exit code (?P<code>-?\d+)(?: \(SIG\w+\))?)"
    r"(?(cause)\)(?P<hint>;.*)?)"
)
_FAILED_WHEN = re.compile(r"(.*) \((failed_when: .*)\)", re.DOTALL)
_PLUGIN_EXIT = re.compile(
    r"(?:exited \(status (?P<code>\d+)\)|killed by (?P<signal>SIG\w+)|closed its stdout) "
    r"(?:before responding to \w+(?:; (?P<diagnosis>.+))?|during \w+ after [\d.]+ s)"
)
_PLUGIN_REJECTION = re.compile(r" rejected \w+: .*? \(-?\d+\)(?=: |$)")
_PLUGIN_HINT = re.compile(r" \((its Python ignores|put the module beside|the Python in the) .*")
_UNCAUGHT = re.compile(r"(panic|fatal error|[\w.]*(Error|Exception)( \[\w+\])?): ")
_STORED_SIGNAL = re.compile(r"crashed during a run \((SIG\w+)\)")
_UNREACHABLE = "unreachable: "
_LAUNCHER_EXIT = " (preflight-app ended with exit code 1)"  # up to release 0.7
_START_ADVICE = "'preflight-app start "  # of every launcher that is installed on a machine
_NO_VERDICT_YET = "no health check has finished yet"


def fill(event: AnyEvent) -> AnyEvent:
    if isinstance(event, TaskFinished | ItemFinished | PluginFailed) and event.error:
        return replace(event, error_parts=error_parts(event.reason, event.error))
    if isinstance(event, HealthChecked):
        failed = (c.name for c in event.checks if c.verdict == "unhealthy" and not c.ignored)
        return replace(event, **health_fields(event.verdict, event.reason, next(failed, "")))
    return event


def health_fields(verdict: str | None, reason: str, failed_check: str) -> dict[str, object]:
    """Return ``cause`` and ``is_unreachable`` for an event or a stored verdict."""
    if verdict == "unhealthy":
        return {"cause": reason.removesuffix(_LAUNCHER_EXIT).removeprefix(f"{failed_check}: ")}
    if reason.startswith(_UNREACHABLE):
        return {"cause": reason.removeprefix(_UNREACHABLE), "is_unreachable": True}
    return {}


def is_awaited(reason: str) -> bool:
    """Return whether a stored verdict only stands in for the first one."""
    return reason == _NO_VERDICT_YET


def is_app_stopped(reason: str) -> bool:
    """Return whether a verdict quotes a launcher whose app needs a start, and no restart."""
    return _START_ADVICE in reason


def error_parts(reason: str, error: str) -> ErrorParts | None:
    """Return the parts of the error of an event, or of a plugin's stored last start."""
    own = _PREFIX.sub("", error, count=1)
    if reason == Reason.ASSERTION_FAILED:
        parts = ErrorParts(cause=own.partition(" is false: ")[2])
    elif reason.startswith("plugin_"):
        parts = _plugin_parts(own)
    else:
        parts = _command_parts(own)
    if parts == ErrorParts():
        return None
    return parts if own == error else parts.after(error.removesuffix(own))


def _command_parts(error: str) -> ErrorParts:
    if found := _FAILED_WHEN.fullmatch(error):
        return ErrorParts(cause=found[1], ending=found[2])
    own = error.removeprefix("unless: ")
    if " ended with exit code " not in own or not (found := _COMMAND.fullmatch(own)):
        return ErrorParts()
    if own != error or not found["cause"]:
        return ErrorParts(exit_code=int(found["code"]))
    ending = found["ended"] + (found["hint"] or "")
    return ErrorParts(exit_code=int(found["code"]), cause=found["cause"], ending=ending)


def _plugin_parts(error: str) -> ErrorParts:
    if stored := _STORED_SIGNAL.fullmatch(error):
        return ErrorParts(signal=stored[1])
    summary, _, quoted = error.partition("; stderr:")
    parts = ErrorParts(summary=summary, stderr=quoted[1:]) if quoted[1:] else ErrorParts()
    if ended := _PLUGIN_EXIT.search(summary):
        code = int(ended["code"]) if ended["code"] else None
        parts = replace(parts, exit_code=code, signal=ended["signal"] or "")
        if cause := ended["diagnosis"]:
            return replace(parts, cause=cause, ending=summary.removesuffix(f"; {cause}"))
    opening = ended or _PLUGIN_REJECTION.search(summary)
    without_hint = _PLUGIN_HINT.sub("", summary)
    for colon in re.compile(": ").finditer(without_hint, opening.end() if opening else 0):
        cause = without_hint[colon.end() :]
        follows_opening = opening is not None and opening.end() == colon.start()
        if follows_opening or _UNCAUGHT.match(cause) or cause in parts.stderr.split("\n"):
            ending = summary[: colon.start()] + summary[len(without_hint) :]
            return replace(parts, cause=cause, ending=ending)
    return parts
