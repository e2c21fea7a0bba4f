"""The engine's exceptions, and its stable error codes and exit codes."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from enum import StrEnum
from typing import Self, TypeVar

import msgspec

EXIT_OK = 0
EXIT_FAILED = 1
EXIT_USAGE = 2
EXIT_REFUSED = 3
EXIT_PENDING = 4
EXIT_BUG = 70
EXIT_CANCELLED = 130

_ONE_OFF_PLAYBOOK = re.compile(r"\.preflight[/\\](commands|runs[/\\][^/\\]+)[/\\][^/\\]+\.yml$")


class Reason(StrEnum):
    """The stable code for a failure or skip, used in events. See docs/reference/errors.md."""

    UNKNOWN_MODULE = "unknown_module"
    UNSUPPORTED_ON_RUNTIME = "unsupported_on_runtime"
    MISSING_PREREQUISITE = "missing_prerequisite"
    INVALID_PARAMS = "invalid_params"
    TEMPLATE_ERROR = "template_error"
    UNKNOWN_VALUE = "unknown_value"
    SECRET_ERROR = "secret_error"
    ASSERTION_FAILED = "assertion_failed"
    WARNING_AS_ERROR = "warning_as_error"
    UNHEALTHY = "unhealthy"
    HEALTH_UNKNOWN = "health_unknown"
    MODULE_ERROR = "module_error"
    TIMEOUT = "timeout"
    CANCELLED = "cancelled"
    HALTED = "halted"
    TARGET_UNREACHABLE = "target_unreachable"
    TARGET_ERROR = "target_error"
    ANTIVIRUS = "blocked_by_antivirus"
    UNKNOWN_OUTCOME = "unknown_outcome"
    STATE_NOT_SAVED = "state_not_saved"
    REBOOT_REQUIRED = "reboot_required"
    REQUIRES_ROOT = "requires-root-violation"
    SUDO_MISSING = "sudo-missing"
    SUDO_PASSWORD_REQUIRED = "sudo-password-required"
    SUDO_AUTH_FAILED = "sudo-auth-failed"
    PLUGIN_START = "plugin_start"
    PLUGIN_INIT_TIMEOUT = "plugin_init_timeout"
    PLUGIN_PROTOCOL = "plugin_protocol"
    PLUGIN_NAME_MISMATCH = "plugin_name_mismatch"
    PLUGIN_BECOME = "plugin_become"
    PLUGIN_CRASHED = "plugin_crashed"
    PLUGIN_MESSAGE_TOO_LARGE = "plugin_message_too_large"
    PLUGIN_INVALID_PARAMS = "plugin_invalid_params"
    PLUGIN_CONFIGURE = "plugin_configure"
    NOT_RESUMABLE = "not_resumable"
    STALE_RETRY = "stale_retry"
    OVERLAPPED = "overlapped"
    TARGET_BUSY = "target_busy"
    TAG_FILTERED = "tag-filtered"
    WHEN_FALSE = "when-condition-false"
    DEPENDENCY_FAILED = "dependency-failed"
    ACTION_FAILED = "action-failed"
    NOTHING_CHANGED = "nothing-changed"
    CANNOT_TELL = "cannot-tell"
    NOT_APPLICABLE = "not-applicable"
    NOT_CREATED = "not-created"
    NOT_APPROVED = "not-approved"
    NOT_AS_REVIEWED = "not-as-reviewed"


class ErrorParts(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The parts of an error about a command, a plugin's process, an ``assert`` or a capture.

    ``cause`` explains the failure: a line of stderr, a diagnosis, or an assertion's ``fail_msg``.
    ``ending`` says how the process ended, for a reader who has seen the cause.
    ``stderr`` is a plugin's further output that the error quotes, and ``summary`` all before it.
    ``is_display_down``: a capture found the display absent, switched off or frozen.
    ``is_dark``: it found a kiosk dark because of its ``screen_hours``, and did not wake it.
    """

    exit_code: int | None = None
    signal: str = ""
    cause: str = ""
    ending: str = ""
    summary: str = ""
    stderr: str = ""
    is_display_down: bool = False
    is_dark: bool = False

    def after(self, prefix: str) -> ErrorParts:
        """Return the parts of the error with ``prefix``, for which its ending cannot stand."""
        summary = self.summary and prefix + self.summary
        return msgspec.structs.replace(self, summary=summary, ending="")


class PreflightError(Exception):
    """Base class of run-time errors, with a stable ``reason`` and a human-readable ``message``.

    ``obstacle`` names an existing object that blocks the task. It is empty if the cause is that
    something is missing.
    """

    obstacle: str = ""
    may_retry: bool = True  # if the reason allows it
    parts: ErrorParts | None = None
    depends_on: tuple[str, ...] | None = None  # if set, only a change of these paths can help
    has_changed: bool | None = None  # whether the apply that failed made a change, if it says
    resources: tuple[tuple[str, ...], ...] = ()  # inspected by the check that failed

    def __init__(self, reason: Reason, message: str) -> None:
        super().__init__(message)
        self.reason = reason
        self.message = message

    def with_parts(self, parts: ErrorParts | None) -> Self:
        self.parts = parts
        return self


def is_generated(playbook: str) -> bool:
    """Return whether a playbook was written for a one-off command, and so is no place to look."""
    return _ONE_OFF_PLAYBOOK.search(playbook) is not None


class Problem:
    """An error or warning about user input, with its source location if known."""

    __slots__ = ("column", "file", "line", "message", "pointer")

    def __init__(
        self, message: str, *, file: str = "", line: int = 0, column: int = 0, pointer: str = ""
    ) -> None:
        self.message = message
        self.file = file
        self.line = line
        self.column = column
        self.pointer = pointer

    def __str__(self) -> str:
        if is_generated(self.file):
            within_task = re.sub(r"^/tasks/\d+", "", self.pointer)
            return str(Problem(self.message, pointer=within_task))
        location = self.file
        if self.line:
            location += f":{self.line}" + (f":{self.column}" if self.column else "")
        prefix = f"{location}: " if location else ""
        pointer = f"at {self.pointer}: " if self.pointer else ""
        return f"{prefix}{pointer}{self.message}"

    def __repr__(self) -> str:
        return f"Problem({str(self)!r})"


ProblemT = TypeVar("ProblemT", bound=Problem)


def sort_problems(problems: Iterable[ProblemT]) -> list[ProblemT]:
    """Sort problems by position within each file, keeping files in order of appearance."""
    unsorted = list(problems)
    files = {
        file: rank for rank, file in enumerate(dict.fromkeys(problem.file for problem in unsorted))
    }
    return sorted(unsorted, key=lambda problem: (files[problem.file], problem.line, problem.column))


class ConfigError(Exception):
    """The command line, playbook or configuration is invalid; no target was contacted.

    ``problems`` lists all errors, in file order. ``warnings`` were found with them, and may explain
    them.
    """

    def __init__(self, problems: Sequence[Problem] | str, warnings: Sequence[Problem] = ()) -> None:
        self.warnings = list(warnings)
        all_problems = [Problem(problems)] if isinstance(problems, str) else problems
        # Remove duplicates, which come from files used twice and from YAML aliases.
        first: dict[object, Problem] = {}
        for problem in all_problems:
            location = (
                (problem.file, problem.line, problem.column) if problem.column else str(problem)
            )
            first.setdefault((location, problem.message), problem)
        self.problems = list(first.values())
        super().__init__("\n".join(str(problem) for problem in self.problems))


class ModuleError(PreflightError):
    """A module could not bring the target into the desired state."""

    def __init__(
        self, message: str, reason: Reason = Reason.MODULE_ERROR, *, obstacle: str = ""
    ) -> None:
        super().__init__(reason, message)
        self.obstacle = obstacle


class SourceError(ModuleError):
    """The file or folder that a task's params call ``source`` lacks its content."""

    def __init__(self, message: str, source: str) -> None:
        super().__init__(message)
        self.source = source


class EmptySourceError(SourceError):
    """A source has no files."""


class NotStartedError(ModuleError):
    """A task's command could not be started, so it has left nothing half done."""


class TargetError(PreflightError):
    """The target was reached, but refused or failed an operation."""

    def __init__(self, message: str, reason: Reason = Reason.TARGET_ERROR) -> None:
        super().__init__(reason, message)


class CommandLostError(TargetError):
    """The connection was lost while a command ran. ``operation_id`` identifies its processes."""

    def __init__(self, message: str, operation_id: str) -> None:
        super().__init__(message, Reason.UNKNOWN_OUTCOME)
        self.operation_id = operation_id


class TargetUnreachable(PreflightError):
    """The connection to the target could not be established or was lost."""

    notices: tuple[str, ...] = ()  # for the operator, from the steps that succeeded

    def __init__(self, message: str) -> None:
        super().__init__(Reason.TARGET_UNREACHABLE, message)


class TargetOfflineError(TargetUnreachable):
    """The target did not answer. Unlike a rejected login, this is safe to retry indefinitely."""


class NoNetworkError(TargetOfflineError):
    """The controller has no network that leads to the target, which may well be running."""


class ProxyCommandError(TargetOfflineError):
    """The program of a ``ProxyCommand`` could not be run, so the target may well be running."""


class PluginError(PreflightError):
    """A plugin or the communication with it failed."""
