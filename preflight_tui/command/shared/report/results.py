"""Collect what the report of a run needs from its events."""

from __future__ import annotations

from preflight.errors import Reason
from preflight.events import (
    CancelRequested,
    Event,
    HealthChecked,
    RunStarted,
    TargetFinished,
    TaskFinished,
    TaskStarted,
)
from preflight_tui.command.shared.report.problems import Kind, Problems
from preflight_tui.views.differences import Differences
from preflight_tui.views.script_run import is_script
from preflight_tui.views.uploads import Uploads
from preflight_tui.views.warnings import LooseErrors
from preflight_tui.views.waves import Waves

UP_TO_DATE = "up to date"
# A target is counted under the first of these that it has.
_FAILURES = {
    Kind.FAILED: "failed",
    Kind.REFUSED: "refused",
    Kind.NOT_AS_REVIEWED: "not as reviewed",
    Kind.NO_LOGIN: "not logged in",
    Kind.OFFLINE: "offline",
    Kind.UNHEALTHY: "unhealthy",
    Kind.HEALTH_UNKNOWN: "of unknown health",
}


class Results:
    """An event sink. Unless ``in_full``, it keeps one diff for each task."""

    def __init__(self, *, in_full: bool = False, fail_lines: int | None = None) -> None:
        self.in_full = in_full
        self.differences = Differences(all_diffs=in_full)
        self.problems = Problems(self.differences, fail_lines)
        self.loose_errors = LooseErrors()
        self.waves = Waves()
        self.uploads = Uploads()
        self.run = RunStarted(mode="apply", playbook="", path="", targets=[], version="")
        self.is_command = False
        """Whether this is a run of ``exec``, of which we cannot tell what it changes."""
        self.statuses: dict[str, str] = {}
        """The targets that have finished."""
        self.healthy: set[str] = set()
        self.cancelled_by = ""
        self.has_tags = False
        self._begun: set[str] = set()

    def __call__(self, event: Event) -> None:
        self.differences.update(event)
        self.problems(event)
        self.loose_errors(event)
        self.waves.update(event)
        match event:
            case TaskFinished(reason=Reason.TAG_FILTERED):
                self.has_tags = True
            case TaskFinished():
                self.uploads.add(event)
            case TaskStarted():
                self._begun.add(event.target)
            case RunStarted():
                self.run = event
                self.is_command = is_script(event) and event.playbook.startswith("!")
            case TargetFinished():
                self.statuses[event.target] = event.status
            case HealthChecked(phase="after" | "soak"):
                is_healthy = event.verdict == "healthy"
                (self.healthy.add if is_healthy else self.healthy.discard)(event.target)
            case CancelRequested(path=""):
                self.cancelled_by = self.cancelled_by or event.by
            case _:
                pass

    @property
    def is_check(self) -> bool:
        return self.run.mode == "check"

    def change_count(self) -> int:
        """Count each of the user's tasks once for each target that it changes."""
        return sum(len(task.targets) for task in self.differences.changed_tasks())

    def outcomes(self) -> dict[str, list[str]]:
        """Return the finished targets by their outcome in words, the good outcomes first."""
        changes = (group for group in self.differences.groups() if group.is_change)
        changed = {name for group in changes for name in group.targets}
        order = ["would change", "changed", "succeeded", "healthy", UP_TO_DATE, *_FAILURES.values()]
        found: dict[str, list[str]] = {word: [] for word in order}
        for target in sorted(self.statuses):
            found.setdefault(self._outcome(target, target in changed), []).append(target)
        return {word: targets for word, targets in found.items() if targets}

    def _outcome(self, target: str, is_changed: bool) -> str:
        kinds, status = self.problems.kinds_of(target), self.statuses[target]
        for kind, word in _FAILURES.items():
            if kind in kinds:
                return word
        if status != "ok":
            return "interrupted" if target in self._begun or self.run.health_only else "not started"
        if self.run.health_only:
            return "healthy" if target in self.healthy else "without a health result"
        if self.is_command:
            return "succeeded"
        if target in self.waves.passed_earlier:
            return "left as before"
        if is_changed:
            return "would change" if self.is_check else "changed"
        return "unchanged" if kinds & {Kind.NOT_APPROVED, Kind.UNDECIDED} else UP_TO_DATE
