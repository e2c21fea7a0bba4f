"""Build the error messages for plugin start failures, crashes and protocol errors."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

from preflight.errors import ErrorParts, PluginError, Reason
from preflight.plugins.crash_cause import find_cause, quote_stderr
from preflight.plugins.exec_errors import env_failure_reason, is_python
from preflight.plugins.protocol import SUPPORTED_VERSIONS, version_advice
from preflight.plugins.rpc.messages import NO_COMMON_VERSION, PARSE_ERROR, TOO_LARGE, RpcError
from preflight.plugins.rpc.state import MessageTooLargeError
from preflight.system.processes import describe_exit, signal_name

_HOW_TO_DEBUG = (
    "breakpoint() has no terminal here: remove it, or debug with preflight plugin run NAME"
)
# What pdb prints first: an event, or a path, whose end may have been cut off.
_PDB_STOP = re.compile(r"starting with '(--(Call|Return)--|> (/|[A-Za-z]:))")
_OWN_VERSIONS = re.compile(r"plugin speaks (\d{1,9})")  # as the SDK words its refusal
_HINTS = (  # matched against the cause of a crash; the first match wins
    (
        re.compile("No module named 'preflight_sdk'$"),
        "its Python ignores PYTHONPATH, which supplies the SDK: remove -I or -E from "
        "its first line, or copy the folder preflight_sdk beside the plugin",
    ),
    (
        re.compile("No module named '[^']+'$"),
        "put the module beside the plugin, or declare it in a '# /// script' block, "
        "which needs uv on PATH",
    ),
    (
        re.compile("future feature annotations is not defined$"),
        "the Python in the plugin's #! line is too old: preflight_sdk needs 3.11",
    ),
    (
        re.compile("Cannot find (module|package) '"),
        "build a Node plugin and its imports into one file: see preflight help esbuild",
    ),
)
# Exit codes for an uncaught error in Python or Node, Go, the SDK and Rust. With any other code, a
# traceback comes from a handled exception and is not the cause.
_UNCAUGHT = (1, 2, 70, 101)
_NOT_FOUND = 127  # the exit code of env and sh for a missing program
_NOT_SERVED = "a plugin must run until stdin closes"
_HOW_TO_SERVE = "in Python, end the file with a serve call"
_START_REASONS = {
    NO_COMMON_VERSION: Reason.PLUGIN_PROTOCOL,
    PARSE_ERROR: Reason.PLUGIN_PROTOCOL,
    TOO_LARGE: Reason.PLUGIN_MESSAGE_TOO_LARGE,
}


class NotReadyError(PluginError):
    """A plugin started but never became ready. ``stderr_tail`` is its last output."""

    def __init__(self, failure: PluginError, stderr_tail: list[str]) -> None:
        super().__init__(failure.reason, failure.message)
        self.parts = failure.parts
        self.stderr_tail = stderr_tail


def start_error(
    exc: Exception,
    path: Path,
    *,
    method: str,
    timeout_s: float,
    pid: int,
    returncode: int | None,
    noise: str,
    stderr: Sequence[str],
) -> PluginError:
    """Return the error for a plugin that failed during ``method``, quoting its stderr."""
    if isinstance(exc, PluginError):
        return _with_stderr(exc.reason, exc.message, stderr)
    if isinstance(exc, MessageTooLargeError):
        message = f"cannot send the config to {path}: {exc}; reduce plugins.NAME.config"
        return PluginError(Reason.PLUGIN_MESSAGE_TOO_LARGE, message)
    if isinstance(exc, TimeoutError) and _PDB_STOP.search(noise):  # pdb has read the request
        message = f"{path} stopped in the debugger before responding to {method}; {_HOW_TO_DEBUG}"
        return _with_stderr(Reason.PLUGIN_INIT_TIMEOUT, message, stderr)
    if isinstance(exc, TimeoutError):
        message = (
            f"{path} did not respond to {method} in {timeout_s:.1f} s; its process {pid} was "
            "killed (flush each response as one line of JSON, or raise "
            f"settings.init_timeout in preflight.yml){_suffix(noise)}"
        )
        return _with_stderr(Reason.PLUGIN_INIT_TIMEOUT, message, stderr)
    if isinstance(exc, RpcError):
        reason = _START_REASONS.get(exc.code, Reason.PLUGIN_START)
        message = f"{path} rejected {method}: {exc.message} ({exc.code})"
        if exc.code == NO_COMMON_VERSION:
            message += _suffix(_refusal_advice(exc.message))
        return _with_stderr(reason, message, stderr)
    status = "closed its stdout" if returncode is None else describe_exit(returncode)
    hint = env_failure_reason(path) if returncode == _NOT_FOUND else ""
    if returncode == 0:
        hint = f"{_NOT_SERVED}: {_HOW_TO_SERVE}" if is_python(path) else _NOT_SERVED
    message = f"{path} {status} before responding to {method}"
    return _with_stderr(Reason.PLUGIN_START, message, stderr, returncode, diagnosis=hint)


def crash_error(
    name: str,
    *,
    returncode: int | None,
    close_reason: str,
    method: str,
    elapsed_s: float,
    noise: str,
    stderr: Sequence[str],
) -> PluginError:
    """Return the error for a plugin that crashed during a call.

    ``returncode`` is None if the process outlived its connection. ``stderr`` is its output during
    the call.
    """
    status = (
        f"connection lost ({close_reason})" if returncode is None else describe_exit(returncode)
    )
    message = f"plugin {name} crashed: {status} during {method} after {elapsed_s:.1f} s"
    return _with_stderr(Reason.PLUGIN_CRASHED, message + _suffix(noise), stderr, returncode)


def response_error(name: str, method: str, exc: RpcError, cause: str = "") -> PluginError:
    """Return the error for a call that received a JSON-RPC error response."""
    reason = Reason.PLUGIN_MESSAGE_TOO_LARGE if exc.code == TOO_LARGE else Reason.PLUGIN_PROTOCOL
    return PluginError(reason, f"plugin {name}: {method} failed: {exc.message} ({exc.code}){cause}")


def _refusal_advice(refusal: str) -> str:
    """Return the fix for a plugin that refuses our protocol versions."""
    low, high = SUPPORTED_VERSIONS
    if own := _OWN_VERSIONS.search(refusal):
        return version_advice(plugin_is_newer=int(own[1]) > high)
    return f"preflight supports {low} to {high}: update the side with the lower version"


def _suffix(detail: str) -> str:
    return f"; {detail}" if detail else ""


def _with_stderr(
    reason: Reason,
    message: str,
    stderr: Sequence[str],
    returncode: int | None = None,
    *,
    diagnosis: str = "",
) -> PluginError:
    """Build "MESSAGE; DIAGNOSIS: UNCAUGHT ERROR (HINT); stderr: LINES" from what there is."""
    was_handled = reason is Reason.PLUGIN_CRASHED and returncode not in _UNCAUGHT
    uncaught = "" if was_handled else find_cause(stderr)
    hint = next((f" ({text})" for pattern, text in _HINTS if pattern.search(uncaught)), "")
    explanation = f": {uncaught}{hint}" if uncaught else ""
    summary = message + _suffix(diagnosis) + explanation
    cause, ending = (diagnosis + explanation, message) if diagnosis else (uncaught, message + hint)
    lines = stderr[:-1] if uncaught and stderr[-1] == uncaught else stderr
    signal = signal_name(-returncode) if returncode and returncode < 0 else ""
    parts = ErrorParts(
        exit_code=None if signal else returncode,
        signal=signal,
        cause=cause,
        ending=ending if cause else "",
        summary=summary if lines else "",
        stderr="\n".join(lines),
    )
    error = PluginError(reason, summary + quote_stderr(lines))
    return error if parts == ErrorParts() else error.with_parts(parts)
