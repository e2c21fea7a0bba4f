"""Apply the user's decisions to the warnings that arise during a run.

A warning that is set to ``error`` becomes an error event, and closes the gate of its target. Each
task passes that gate between its check and its apply. So a warning from a check stops that very
task, and one from a connection or an apply stops the next.
"""

from __future__ import annotations

from preflight.errors import PreflightError, Reason
from preflight.events.types import Diagnostic, Event, PluginWarning
from preflight.warnings import NamedWarning, WarningPolicy
from preflight.warnings.policy import error_text


def warning_event(warning: NamedWarning, target: str = "", task: str = "") -> Diagnostic:
    """Return the event that reports a warning."""
    code = warning.name.value
    return Diagnostic(target=target, task=task, level="warning", code=code, summary=str(warning))


class WarningGate:
    """The policy of a run, and the errors that have yet to stop a task, in one process."""

    def __init__(self) -> None:
        self.policy = WarningPolicy()
        self.has_error = False
        """Whether the run has reported a warning as an error, which makes it fail."""
        self._pending: dict[str, str] = {}

    def decide(self, event: Diagnostic | PluginWarning) -> Event | None:
        """Return a warning's event as it is, an error in its place, or ``None`` if ignored."""
        if self.policy.is_ignored(event.code):
            return None
        if not self.policy.is_error(event.code):
            return event
        is_plugin = isinstance(event, PluginWarning)
        text = f"plugin {event.plugin}: {event.detail}" if is_plugin else event.summary
        summary = error_text(text, event.code)
        self._pending.setdefault(event.target, summary)
        return Diagnostic(
            target=event.target, task=event.task, level="error", code=event.code, summary=summary
        )

    def publishable(self, event: Diagnostic | PluginWarning) -> Event | None:
        """Like :meth:`decide`, for any diagnostic that is about to be published."""
        is_warning = isinstance(event, PluginWarning) or event.level == "warning"
        self.has_error |= self.policy.is_error(event.code)
        return self.decide(event) if is_warning else event

    def admit(self, target: str) -> None:
        """Let a task of ``target`` go on to its change, or raise :class:`PreflightError`."""
        if error := self._pending.pop(target, ""):
            raise PreflightError(Reason.WARNING_AS_ERROR, error)
