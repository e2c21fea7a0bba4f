"""A rollout's first look at a target: do its tasks need a change?

The tasks run as in an apply, except that each stops after its check, and their events are held
back. If all are up to date, those events are the target's result, and nothing is checked twice.
Otherwise the look ends at the first task that may need a change, and its events are dropped.
"""

from __future__ import annotations

from msgspec.structs import replace

from preflight.errors import Reason
from preflight.events import (
    Diagnostic,
    Event,
    ItemFinished,
    Line,
    TaskFinished,
    TaskOutput,
    TaskProgress,
    TaskStarted,
)
from preflight.events.bus import MoreOutput
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec
from preflight.run.context import TargetContext

_MAX_HELD_CHARS = 4_000_000  # a target with more output gets a turn, in which it is streamed
_LINES_PER_EVENT = 200


class Look:
    """Run the tasks in :attr:`context` while :attr:`is_in_order` holds."""

    def __init__(self, plan: TargetPlan, context: TargetContext) -> None:
        self._real = context
        # Any other task that fails its check may yet make a change in an apply.
        self._may_fail = {task.key for task in plan.tasks if task.read_only and not task.retries}
        self._events: list[Event] = []
        self._output: dict[tuple[str, str], list[Line]] = {}  # by task and item
        self._held_chars = 0
        self._pending = {task.key: task for task in plan.tasks}
        self.is_in_order = True
        self.context = replace(
            context, only_checks=True, emit=self._hold, emit_lines=self._hold_lines, results={}
        )

    @property
    def pending(self) -> list[TaskSpec]:
        """The tasks that were not found up to date."""
        return list(self._pending.values())

    def publish(self) -> None:
        """Emit the events that were held back."""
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
        if isinstance(event, TaskFinished | ItemFinished):
            self.is_in_order &= self._is_settled(event)
        if isinstance(event, TaskFinished) and self.is_in_order:
            self._pending.pop(event.task, None)
        if isinstance(event, TaskStarted | TaskProgress | ItemFinished | TaskFinished | Diagnostic):
            self._events.append(event)
        else:
            self._real.emit(event)

    def _is_settled(self, event: TaskFinished | ItemFinished) -> bool:
        if event.status == "ignored":
            return event.task in self._may_fail
        return event.status in ("ok", "skipped") and event.reason != Reason.NOT_AS_REVIEWED

    def _hold_lines(self, output: TaskOutput, _more: MoreOutput) -> tuple[list[Line], list[Line]]:
        self._held_chars += sum(len(line.text) + 1 for line in output.lines)
        key = output.task, output.item
        if self._held_chars > _MAX_HELD_CHARS:
            self.is_in_order = False
        elif key in self._output:
            self._output[key] += output.lines
        else:
            self._output[key] = [*output.lines]
            self._events.append(replace(output, lines=self._output[key]))
        return [], []
