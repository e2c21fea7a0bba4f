"""Triggers: obligations to run a handler, which is a task with ``on_change``."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from preflight.plan.review import Fingerprint, Review
from preflight.project.playbook.builtin_steps import BuiltinSteps
from preflight.project.playbook.model import TaskSpec
from preflight.run.state.digests import Digests
from preflight.run.state.model import PlaybookState, Trigger


def keeps_due_items(task: TaskSpec) -> bool:
    """Return whether the loop items that ``when`` skips stay due.

    A handler that reads the result of a cause is taken to skip the items that it did not affect.
    """
    is_looped_handler = bool(task.on_change) and task.for_each is not None
    return is_looped_handler and task.reads.keys().isdisjoint(task.on_change)


def definition_of(task: TaskSpec, digests: Digests) -> str:
    """Return the digest by which a task is found again after a rename."""
    inputs = [action.inputs.given for action in task.actions]
    return digests.of_value([task.module, task.params, task.for_each, *inputs])


class Handlers:
    def __init__(self, tasks: Sequence[TaskSpec], digests: Digests) -> None:
        self._tasks = {task.key: task for task in tasks if task.on_change}
        self.builtin_steps = BuiltinSteps.of(tasks)
        self._definitions = {key: definition_of(task, digests) for key, task in self._tasks.items()}
        self.by_cause: dict[str, list[str]] = {}
        """The keys of the handlers that each task triggers."""
        for task in self._tasks.values():
            for cause in task.on_change:
                self.by_cause.setdefault(cause, []).append(task.key)

    def trigger(
        self,
        handler: str,
        cause: str,
        owner: str = "",
        items: Collection[str] = (),
        due_items: Sequence[str] = (),
        run_id: str = "",
    ) -> Trigger:
        """Build a trigger with enough detail to find its handler after a rename."""
        task = self._tasks[handler]
        return Trigger(
            handler=handler,
            name=task.name,
            definition=self._definitions[handler],
            cause=cause,
            owner=owner,
            run_id=run_id,
            items=tuple(sorted(set(items))) if cause in task.reads else (),
            due_items=tuple(due_items) if keeps_due_items(task) else (),
        )

    def includes(self, key: str) -> bool:
        return key in self._tasks

    def released(self, trigger: Trigger, state: PlaybookState) -> list[Trigger]:
        """Return a stored trigger without its owner, for each handler that :meth:`find` finds."""
        return [
            self.trigger(key, trigger.cause, "", trigger.items, trigger.due_items, trigger.run_id)
            for key in self.find(trigger, state)
        ]

    def find(self, trigger: Trigger, state: PlaybookState) -> list[str]:
        """Return the current keys of a stored trigger's handler, or none if it is gone.

        The definition counts before the key, because unnamed tasks are keyed by position. If
        both have changed, the handlers that were added for the same cause take over.
        """
        identical = [key for key, value in self._definitions.items() if value == trigger.definition]
        if trigger.handler in (identical or self._tasks):
            return [trigger.handler]
        listeners = self.by_cause.get(trigger.cause, [])
        added = [key for key in self._tasks if key not in state.tasks and key not in state.due]
        if identical:
            return [max(identical, key=lambda key: (key in listeners, key in added))]
        of_its_action = self.builtin_steps.today([trigger.handler]).intersection(self._tasks)
        return sorted(of_its_action) or [key for key in listeners if key in added]


def approved_causes(
    review: Review, handler: TaskSpec, state: PlaybookState, found_done: Mapping[str, list[str]]
) -> dict[str, list[str]]:
    """Return the causes for which an approved handler is due, although the state has no trigger.

    Another checkout may have made their changes and then failed, before or after the review.
    """
    approval, last = review.approval(state.target, handler.key), state.tasks.get(handler.key)
    if approval is None or (last and last.at > review.checked_at):
        return {}
    if any(review.was_seen(state.target, cause) for cause in handler.on_change):
        return {
            cause: found_done[cause]
            for cause in handler.on_change
            if cause in found_done and not _was_not_needed(review, cause, state)
        }
    fingerprint = Fingerprint.parse(approval)
    was_due = fingerprint is not None and fingerprint.changing
    return {cause: [] for cause in handler.on_change if was_due}


def _was_not_needed(review: Review, cause: str, state: PlaybookState) -> bool:
    """Return whether this checkout has since found an "only if needed" task with nothing to do."""
    shown = Fingerprint.parse(review.approval(state.target, cause) or "")
    last = state.tasks.get(cause)
    if shown is None or shown.showed_change or last is None:
        return False
    return last.status == "ok" and last.at > review.checked_at
