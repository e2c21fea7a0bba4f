"""The model of a run, which folds its events once for the log, the reports and the console.

:meth:`Results.add` takes an event through three steps. A reader that does not want all of them
calls the steps itself:

1. ``compare_output`` groups the machines of a shell command by what they have printed.
2. ``as_one_task`` hides the tasks of a one-off script that are meant for another system.
3. ``fold`` shortens our own scripts, and updates each part of the model.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

import msgspec

from preflight.errors import Reason
from preflight.events import CancelRequested, Event, RunStarted, TaskFinished
from preflight_tui.views.changes.differences import Differences
from preflight_tui.views.changes.outlook import is_waiting
from preflight_tui.views.changes.own_scripts import OwnScripts
from preflight_tui.views.changes.uploads import Uploads
from preflight_tui.views.results.outcomes import Outcomes, Shortfall
from preflight_tui.views.results.plans import Plans
from preflight_tui.views.results.problems import Problems
from preflight_tui.views.results.script_run import OneTask, answers_for, is_script
from preflight_tui.views.results.warnings import LooseErrors, RunWarning, Warnings
from preflight_tui.views.rollout.waves import Waves

if TYPE_CHECKING:
    from preflight_tui.views.results.answers import Answer, Answers


class Tally(msgspec.Struct):
    """The numbers of tasks that the engine's totals count under a status that would mislead."""

    waiting: int = 0
    """Counted as ignored, but they only wait for earlier changes."""
    held_back: int = 0
    """Counted as ok, but their only change was held back."""
    changed_in_part: int = 0

    def add(self, event: TaskFinished) -> None:
        has_ignored_item = event.status == "changed" and bool(event.error)
        self.waiting += event.status == "ignored" and is_waiting(event)
        self.held_back += event.status == "ok" and bool(event.held_back)
        self.changed_in_part += has_ignored_item or event.partly_applied


class Results:
    """What is known of a run so far.

    ``in_full`` asks for a report that leaves nothing out. ``task_name`` names the task of a warning
    or of work in progress, and by default includes the actions that contain the task.
    """

    def __init__(
        self,
        *,
        in_full: bool = False,
        fail_lines: int | None = None,
        task_name: Callable[[Event], str] | None = None,
    ) -> None:
        self.in_full = in_full
        self.run = RunStarted(mode="apply", playbook="", path="", targets=[], version="")
        self.plans = Plans()
        self.task_name = task_name or self.plans.task_name
        self.own_scripts = OwnScripts()
        self.script: OneTask | None = None
        """Set if the run is that of a one-off script."""
        self.compared: Answers | None = None
        """Set if the run is that of a shell command, and its output is compared."""
        self.differences = Differences()
        self.uploads = Uploads()
        self.problems = Problems(self.differences, fail_lines)
        self.loose_errors = LooseErrors()
        self.warnings = Warnings()
        self.new_warning: RunWarning | None = None
        """The warning that the latest event was the first to give."""
        self.waves = Waves()
        self.machine_outcomes = Outcomes(self.problems, self.waves)
        self.statuses = self.machine_outcomes.statuses
        self.healthy = self.machine_outcomes.healthy
        self.tally = Tally()
        self.cancelled_by = ""
        self.has_tags = False

    def add(self, event: Event) -> list[Event]:
        """Take in an event as it was recorded, and return the events to show in its place."""
        self.compare_output(event)
        return [self.fold(each) for each in self.as_one_task(event)]

    def compare_output(self, event: Event) -> None:
        if self.compared is not None:
            self.compared(event)
        elif isinstance(event, RunStarted):
            self.compared = answers_for(event)

    def as_one_task(self, event: Event) -> list[Event]:
        if isinstance(event, RunStarted):
            self.script = OneTask() if is_script(event) else None
        return [event] if self.script is None else self.script.rewrite(event)

    def fold(self, event: Event) -> Event:
        """Update the model, and return the event as it is shown."""
        if not self.in_full:
            event = self.own_scripts.describe(event)
        self.plans(event)
        self.differences.update(event)
        self.problems(event)
        self.loose_errors(event)
        self.new_warning = self.warnings.add(event, self.task_name)
        self.waves.update(event)
        self.machine_outcomes(event)
        match event:
            case TaskFinished(reason=Reason.TAG_FILTERED):
                self.has_tags = True
            case TaskFinished():
                self.uploads.add(event)
                self.tally.add(event)
            case RunStarted():
                self.run = event
            case CancelRequested(path=""):
                self.cancelled_by = self.cancelled_by or event.by
            case _:
                pass
        return event

    def answers(self) -> list[Answer]:
        """Return the distinct answers to a shell command, the rare ones last."""
        return self.compared.all() if self.compared is not None else []

    @property
    def is_check(self) -> bool:
        return self.run.mode == "check"

    @property
    def is_command(self) -> bool:
        return self.machine_outcomes.is_command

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
        return self.machine_outcomes.shortfalls()

    def change_count(self) -> int:
        """Count each of the user's tasks once for each target that it changes."""
        return sum(len(task.targets) for task in self.differences.changed_tasks())

    def outcomes(self) -> dict[str, list[str]]:
        """Return the finished targets by their outcome in words, the good outcomes first."""
        return {outcome.word: names for outcome, names in self.machine_outcomes.machines().items()}
