"""Collect what the report of a run needs from its events."""

from __future__ import annotations

from typing import TYPE_CHECKING

from preflight.errors import Reason
from preflight.events import CancelRequested, Event, RunStarted, TaskFinished
from preflight_tui.views.changes.differences import Differences
from preflight_tui.views.changes.uploads import Uploads
from preflight_tui.views.results.outcomes import Outcomes, Shortfall
from preflight_tui.views.results.problems import Problems
from preflight_tui.views.results.script_run import answers_for
from preflight_tui.views.results.warnings import LooseErrors
from preflight_tui.views.rollout.waves import Waves

if TYPE_CHECKING:
    from preflight_tui.views.results.answers import Answer, Answers


class Results:
    """An event sink. ``in_full`` asks for a report that leaves nothing out."""

    def __init__(self, *, in_full: bool = False, fail_lines: int | None = None) -> None:
        self.in_full = in_full
        self.differences = Differences()
        self.problems = Problems(self.differences, fail_lines)
        self.loose_errors = LooseErrors()
        self.waves = Waves()
        self.uploads = Uploads()
        self.run = RunStarted(mode="apply", playbook="", path="", targets=[], version="")
        self._outcomes = Outcomes(self.problems, self.waves)
        self.statuses = self._outcomes.statuses
        self.healthy = self._outcomes.healthy
        self.cancelled_by = ""
        self.has_tags = False
        self._answers: Answers | None = None

    def compare_output(self, event: Event) -> None:
        """Take in an event as it was recorded, before a view rewrites it or leaves it out."""
        if self._answers is not None:
            self._answers(event)
        elif isinstance(event, RunStarted):
            self._answers = answers_for(event)

    def answers(self) -> list[Answer]:
        """Return the distinct answers to a shell command, the rare ones last."""
        return self._answers.all() if self._answers is not None else []

    def __call__(self, event: Event) -> None:
        self.differences.update(event)
        self.problems(event)
        self.loose_errors(event)
        self.waves.update(event)
        self._outcomes(event)
        match event:
            case TaskFinished(reason=Reason.TAG_FILTERED):
                self.has_tags = True
            case TaskFinished():
                self.uploads.add(event)
            case RunStarted():
                self.run = event
            case CancelRequested(path=""):
                self.cancelled_by = self.cancelled_by or event.by
            case _:
                pass

    @property
    def is_check(self) -> bool:
        return self.run.mode == "check"

    @property
    def is_command(self) -> bool:
        return self._outcomes.is_command

    @property
    def has_only_loose_errors(self) -> bool:
        """Whether a warning that is an error has failed the run, but no machine."""
        return bool(self.loose_errors.lines()) and set(self.statuses.values()) <= {"ok"}

    @property
    def are_halted_machines_healthy(self) -> bool:
        """Whether each machine with an open halt is healthy. A check goes by the notes."""
        halts = self.problems.halts
        noted = {halt.broke for halt in halts.notices if self.is_check and halt.kind == "unproven"}
        return self.healthy.union(noted).issuperset(halts.stopped_at)

    def shortfalls(self) -> list[Shortfall]:
        return self._outcomes.shortfalls()

    def change_count(self) -> int:
        """Count each of the user's tasks once for each target that it changes."""
        return sum(len(task.targets) for task in self.differences.changed_tasks())

    def outcomes(self) -> dict[str, list[str]]:
        """Return the finished targets by their outcome in words, the good outcomes first."""
        return {outcome.word: names for outcome, names in self._outcomes.machines().items()}
