"""The silent pass: check a target's tasks before the operator sees any of them run.

It is a rollout's first check and a retry's test of a completed task, and the base of a review's
rehearsal and of rendering ahead. Each task stops after its check, and its events are held back.
If all are up to date, those events can be published as the result, so nothing is checked twice.
"""

from __future__ import annotations

from msgspec.structs import replace

from preflight.events import (
    Event,
    ItemFinished,
    Line,
    TargetOpCancelled,
    TaskFinished,
    TaskOutput,
)
from preflight.events.bus import MoreOutput
from preflight.plan.planner import TargetPlan
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.target.task_pass import TaskPass

_MAX_HELD_CHARS = 4_000_000  # a target with more output gets a turn, in which it is streamed
_LINES_PER_EVENT = 200


class SilentPass(TaskPass):
    """Changes nothing. In the ``context`` of a dry run, it keeps no events to publish."""

    def __init__(
        self,
        plan: TargetPlan,
        context: TargetContext,
        rendered: dict[int, TaskInputs] | None = None,
    ) -> None:
        silent = replace(
            context,
            only_checks=True,
            emit=self._hold,
            emit_lines=self._hold_lines,
            bases=None if context.dry_run else context.bases,
            results=dict(context.results),
        )
        super().__init__(plan, silent, rendered)
        self._real = context
        # Any other task that fails its check may yet make a change in an apply.
        self._may_fail = {task.key for task in plan.tasks if task.read_only and not task.retries}
        self._events: list[Event] = []
        self._output: dict[tuple[str, str], list[Line]] = {}  # by task and item
        self._held_chars = 0
        self.is_up_to_date = True
        self.failure: TaskFinished | None = None  # the first

    def publish(self) -> None:
        """Emit the events that were held back, if the target is up to date."""
        for event in self._events:
            if isinstance(event, TaskOutput):
                self._publish_output(event)
            else:
                self._real.emit(event)

    def _publish_output(self, output: TaskOutput) -> None:
        unsent: list[Line] = []  # they may be the start of a secret
        for start in range(0, len(output.lines), _LINES_PER_EVENT):
            end = start + _LINES_PER_EVENT
            batch = replace(output, lines=[*unsent, *output.lines[start:end]])
            _, unsent = self._real.emit_lines(batch, "soon" if end < len(output.lines) else "no")

    def _hold(self, event: Event) -> None:
        if isinstance(event, TaskFinished | ItemFinished) and not self._is_settled(event):
            self.is_up_to_date = False
            self.outcomes.dry_run = True  # later tasks may only be waiting for this one
        if isinstance(event, TaskFinished) and event.status == "failed":
            self.failure = self.failure or event
        if isinstance(event, TargetOpCancelled):  # it may name processes that have survived
            self._real.emit(event)
        elif self._keeps_events:
            self._events.append(event)

    @property
    def _keeps_events(self) -> bool:
        return self.is_up_to_date and not self.context.dry_run

    def _is_settled(self, event: TaskFinished | ItemFinished) -> bool:
        if event.status == "ignored":
            return event.task in self._may_fail
        return event.status in ("ok", "skipped")

    def _hold_lines(self, output: TaskOutput, _more: MoreOutput) -> tuple[list[Line], list[Line]]:
        if not self._keeps_events:
            return [], []
        self._held_chars += sum(len(line.text) + 1 for line in output.lines)
        key = output.task, output.item
        if self._held_chars > _MAX_HELD_CHARS:
            self.is_up_to_date = False
        elif key in self._output:
            self._output[key] += output.lines
        else:
            self._output[key] = [*output.lines]
            self._events.append(replace(output, lines=self._output[key]))
        return [], []
