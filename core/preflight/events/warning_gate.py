"""Apply the user's decisions to the warnings that arise during a run.

A warning whose level is ``error`` becomes an error event, and waits here until it has failed what
it is about. A task asks for its own errors after its check and after its apply. A target asks
before its tasks, and at its end takes whatever is left. Any other error only fails the run.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from msgspec.structs import replace

from preflight.errors import PreflightError, Reason
from preflight.events.types import Diagnostic, Event, PluginWarning, RejectedFile, TargetFinished
from preflight.warnings import NamedWarning, Warn, WarningPolicy
from preflight.warnings.names import OwnCommitWarning
from preflight.warnings.policy import error_text

LEAVING_ALONE = (
    Warn.NEWER_COMMIT,
    Warn.CHECKOUT_OUTDATED,
    Warn.REVIEW_ALREADY_APPLIED,
    Warn.ROLLOUT_STOPPED,
    Warn.RUN_OUTDATED,
)


def warning_event(warning: NamedWarning, target: str = "", task: str = "") -> Diagnostic:
    """Return the event that reports a warning."""
    return Diagnostic(
        target=target,
        task=task,
        level="warning",
        code=warning.name.value,
        summary=str(warning),
        is_own_commit=isinstance(warning, OwnCommitWarning),
        is_advisory=warning.is_advisory,
    )


def was_left_alone(event: TargetFinished) -> bool:
    """Return whether a target has run no task, only because one of these guards forbids it."""
    return event.warning in LEAVING_ALONE


class WarningError(PreflightError):
    """The error that the warning ``name`` has become."""

    def __init__(self, name: str, message: str) -> None:
        super().__init__(Reason.WARNING_AS_ERROR, message)
        self.name = name


class _Source(NamedTuple):
    task: str
    item: int | None


class WarningGate:
    """The policy of a run, and the errors that have yet to fail something, in one process."""

    def __init__(self) -> None:
        self.policy = WarningPolicy()
        self.has_error = False
        """Whether the run has reported a warning as an error, which makes it fail."""
        self._pending: dict[str, dict[_Source, WarningError]] = {}  # the first errors, by target
        self._held_back: dict[tuple[str, str], str] = {}  # the first errors, by target and task
        self._rejected: dict[tuple[str, str], dict[str, RejectedFile]] = {}

    def decide(
        self, event: Diagnostic | PluginWarning, item: int | None = None, *, stops: bool = True
    ) -> Event | None:
        """Return a warning's event as it is, an error in its place, or ``None`` if ignored.

        Unless it ``stops`` its task or target, an error only fails the run: see :meth:`held_back`.
        """
        if self.policy.is_ignored(event.code):
            return None
        if not self._is_error(event):
            return event
        is_plugin = isinstance(event, PluginWarning)
        text = f"plugin {event.plugin}: {event.detail}" if is_plugin else event.summary
        error = WarningError(event.code, error_text(text, event.code))
        if stops:
            self._pending.setdefault(event.target, {}).setdefault(_Source(event.task, item), error)
        else:
            self._held_back.setdefault((event.target, event.task), error.message)
        return Diagnostic(
            target=event.target,
            task=event.task,
            level="error",
            code=event.code,
            summary=error.message,
            is_own_commit=not is_plugin and event.is_own_commit,
        )

    def publishable(self, event: Diagnostic | PluginWarning) -> Event | None:
        """Like :meth:`decide`, for any diagnostic that is about to be published."""
        is_warning = isinstance(event, PluginWarning) or event.level == "warning"
        self.has_error |= self._is_error(event)
        return self.decide(event) if is_warning else event

    def held_back(self, target: str, task: str) -> str:
        """Take the error for which a task has left out a change and gone on, if any.

        What a rollout's first check has found must not outlast it: an earlier task may cure that.
        """
        return self._held_back.pop((target, task), "")

    def rejected(self, target: str, task: str) -> dict[str, RejectedFile]:
        """Return the files that a task keeps out, by their paths, for the task to fill in."""
        return self._rejected.setdefault((target, task), {})

    def rejected_files(self, target: str, task: str) -> list[RejectedFile]:
        """Take the same, for the task's result."""
        files = self._rejected.pop((target, task), {})
        return [
            replace(file, path=path.encode("utf-8", "backslashreplace").decode())
            for path, file in sorted(files.items())
        ]

    def task_error(self, target: str, task: str) -> WarningError | None:
        """Take the errors of a task, and return the first."""
        return self._take(target, lambda source: source.task == task)

    def item_error(self, target: str, task: str, item: int | None) -> WarningError | None:
        """Take the error of one item of a task."""
        return self._take(target, lambda source: source == (task, item))

    def pending_error(self, target: str, task: str, item: int | None) -> WarningError | None:
        """Return the same without taking it, so the task fails even if a plugin catches it."""
        return self._pending.get(target, {}).get(_Source(task, item))

    def target_error(self, target: str) -> WarningError | None:
        """Take the error about a target that belongs to none of its tasks."""
        return self.task_error(target, "")

    def remaining_error(self, target: str) -> WarningError | None:
        """Take all that is left for a target, and return the first."""
        return self._take(target, lambda _: True)

    def _is_error(self, event: Diagnostic | PluginWarning) -> bool:
        is_advisory = isinstance(event, Diagnostic) and event.is_advisory
        return self.policy.is_error(event.code) and not is_advisory

    def _take(self, target: str, is_wanted: Callable[[_Source], bool]) -> WarningError | None:
        pending = self._pending.get(target, {})
        errors = [pending.pop(source) for source in list(pending) if is_wanted(source)]
        return errors[0] if errors else None
