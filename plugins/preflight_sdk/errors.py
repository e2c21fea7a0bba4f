"""Exceptions for plugin handlers, and the JSON-RPC error codes."""

from __future__ import annotations

import sys

if sys.version_info < (3, 11):  # noqa: UP036 - a vendored copy may run on any Python
    version = ".".join(str(part) for part in sys.version_info[:3])
    raise ImportError(f"preflight_sdk needs Python 3.11 or newer; {sys.executable} is {version}")

TYPE_CHECKING = False
if TYPE_CHECKING:
    from preflight_sdk.results import RunResult

PARSE_ERROR = -32700
INVALID_REQUEST = -32600
METHOD_NOT_FOUND = -32601
INVALID_PARAMS = -32602
INTERNAL_ERROR = -32603
OP_FAILED = -32000
NO_TARGET = -32001
VERSION_MISMATCH = -32010
OUT_OF_ORDER = -32011
TOO_LARGE = -32020
CANCELLED = -32800


class Cancelled(BaseException):
    """The host cancelled this call. Clean up and let the exception propagate.

    It derives from BaseException so that ``except Exception`` cannot swallow it.
    """


class HandleError(Exception):
    """A handle operation failed. The message is the target's error.

    ``code`` is the JSON-RPC error code: -32000 for a failure on the target.
    """

    def __init__(self, message: str, code: int = OP_FAILED) -> None:
        super().__init__(message)
        self.code = code


class NotFound(HandleError):
    """The file does not exist."""


class Denied(HandleError):
    """The account may not read or write the file, which may well exist."""


class ConnectionLost(HandleError):
    """The target cannot be reached. An operation that was running may or may not have finished."""


class CommandFailed(HandleError):
    """A script that was run with ``check=True`` exited with another code than 0.

    The message begins with the line that explains the failure, and then quotes the other last
    lines, as a terminal would show them. It quotes a line of stdout only if that line reports a
    problem, and hides what looks like a credential. ``result`` has the output unchanged.
    """

    def __init__(self, result: RunResult) -> None:
        super().__init__(_describe_failure(result))
        self.result = result


def _describe_failure(result: RunResult) -> str:
    # Imported late, because compiling its patterns would slow every plugin's start.
    from preflight_sdk.failed_output import quoted_lines, terminal_lines, without_credential_values

    ended = f"the command ended with exit code {result.exit_code}"
    lines = quoted_lines(terminal_lines(result.stderr), terminal_lines(result.stdout))
    cause, *others = map(without_credential_values, lines)
    return "\n".join([f"{cause.strip()} ({ended})" if cause else ended, *others])


class OpTimeout(HandleError):
    """A handle operation exceeded its ``timeout`` and was cancelled."""


class MessageTooLarge(HandleError):
    """A message exceeded the size limit, so it was not sent or was dropped."""

    def __init__(self, message: str) -> None:
        super().__init__(message, TOO_LARGE)


class InvalidParams(Exception):
    """The task's params are invalid. The message becomes the task's error, with no traceback."""


class InvalidMessage(Exception):
    """A line is not a valid frame. ``code`` is the error code for the response."""

    def __init__(self, code: int, message: str) -> None:
        super().__init__(message)
        self.code = code


def too_large(method: str, size: int, limit: int) -> str:
    """Return the error message for an oversized frame.

    Sizes are in bytes. Because of base64, a file can use three quarters of the limit.
    """
    mib = max(0, limit - 1024) * 3 // 4 * 10 // (1 << 20)
    may_have_file = method.endswith(("_file", "message"))
    file = f" (about {mib // 10}.{mib % 10} MiB of file)" if may_have_file else ""
    return (
        f"{method}: a message of {size} bytes is over the limit of {limit} bytes{file}; "
        "raise max_message_bytes or send less"
    )
