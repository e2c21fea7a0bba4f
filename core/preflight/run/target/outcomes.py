"""Track task outcomes, and decide which later tasks they block.

A cancelled task blocks the same tasks as a failed one.
"""

from __future__ import annotations

from collections import Counter
from typing import Literal, NamedTuple

from preflight.errors import Reason
from preflight.events import NO_FACTS, Counts, MessageFacts, Status
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec


class Skip(NamedTuple):
    """Why an earlier outcome blocks a task."""

    reason: Reason
    message: str
    facts: MessageFacts = NO_FACTS


class Outcomes:
    """The outcomes of one target's finished tasks, by task key."""

    def __init__(self, plan: TargetPlan, *, dry_run: bool) -> None:
        self._tasks = {task.key: task for task in plan.tasks}
        self.due: set[str] = set()  # on_change tasks with a recorded trigger
        self.dry_run = dry_run
        self.statuses: dict[str, Status | Literal["unreachable"]] = {}
        self.changed: set[str] = set()
        self.partly_applied: set[str] = set()  # changed the target, but have another status
        self.touched: dict[str, Literal["changed", "failed", "cancelled"]] = {}
        """How each task has ended that has changed the target, or began to."""
        self.is_halted = False  # a halt has kept the target from making its first change
        self._not_as_reviewed: set[str] = set()
        self._blocking: dict[str, Reason] = {}  # tasks whose dependents must not run
        self._stopped_by: Skip | None = None  # says which task stopped the target
        self._abandoned: dict[str, Skip] = {}  # by action that ignores errors
        self._begun: set[str] = set()  # actions of which a task has run

    @property
    def counts(self) -> Counts:
        """The number of tasks per status; tasks that never started count as skipped."""
        counted: Counter[str] = Counter(self.statuses.values())
        counted["skipped"] += len(self._tasks) - len(self.statuses)
        return Counts(**{status: counted[status] for status in Counts.__struct_fields__})

    @property
    def status(self) -> str:
        """The target's status: ok, failed or cancelled."""
        statuses = set(self.statuses.values())
        if "failed" in statuses:
            return "failed"
        return "cancelled" if "cancelled" in statuses else "ok"

    @property
    def fails_only_for_review(self) -> bool:
        """Whether tasks have failed, and all of them because they differ from the review."""
        failed = {key for key, status in self.statuses.items() if status == "failed"}
        return bool(failed) and failed <= self._not_as_reviewed

    def record(
        self,
        key: str,
        status: Status | Literal["unreachable"],
        *,
        name: str = "",
        refusal_reason: Reason | None = None,
        is_partly_applied: bool = False,
        has_begun_change: bool = False,
    ) -> None:
        """Record a task's outcome; ``refusal_reason`` is set if a review or a halt stopped it."""
        name = name or key  # a template may render as an empty name
        self.statuses[key] = status
        if refusal_reason == Reason.NOT_AS_REVIEWED:
            self._not_as_reviewed.add(key)
        self.is_halted |= refusal_reason == Reason.HALTED
        if status != "skipped":
            self._begun.update(action.key for action in self._tasks[key].actions)
        if status == "changed":
            self.changed.add(key)
        if is_partly_applied:
            self.partly_applied.add(key)
        if status in ("failed", "ignored", "cancelled"):
            if is_partly_applied or has_begun_change:
                self.touched[key] = "cancelled" if status == "cancelled" else "failed"
        elif status == "changed" or is_partly_applied:
            self.touched[key] = "changed"
        cause = f"{name} {'was cancelled' if status == 'cancelled' else 'failed'} before it"
        facts = MessageFacts(stopped_by="cancel" if status == "cancelled" else "failure")
        skip = Skip(Reason.DEPENDENCY_FAILED, cause, facts)
        if status == "failed" or (status == "cancelled" and not self._tasks[key].tolerates_failure):
            refusal_reason = Reason.DEPENDENCY_FAILED
            self._stopped_by = self._stopped_by or skip
        elif status == "cancelled":  # with this reason, a retry also runs the rest of the action
            self._abandon_action(self._tasks[key], skip)
        elif status == "ignored" and not self.dry_run:
            self._abandon_action(self._tasks[key], skip._replace(reason=Reason.ACTION_FAILED))
        elif status == "skipped" and refusal_reason is None:
            # A task skipped by tag or condition passes a blocked dependency on.
            refusal_reason = self._blocked(self._tasks[key])
        if refusal_reason is not None:
            self._blocking[key] = refusal_reason

    def _abandon_action(self, spec: TaskSpec, skip: Skip) -> None:
        """Skip the rest of the action that ignores the task's failure, unless the task does."""
        if not spec.ignore_errors:
            action = next(action for action in spec.actions if action.ignore_errors)
            self._abandoned.setdefault(action.key, skip)

    def skip_reason(self, spec: TaskSpec) -> Skip | None:
        """Return the reason and message if an earlier outcome blocks the task."""
        if spec.always and (spec.action is None or spec.action.key in self._begun):
            return None
        if self.is_halted:
            return Skip(Reason.HALTED, "the rollout halted")
        reason = self._blocked(spec)
        if reason is not None:
            missing = [key for key in spec.depends_on if key in self._blocking]
            return Skip(reason, f"needs {', '.join(missing)}")
        if self._stopped_by:
            return self._stopped_by
        abandoned = (self._abandoned.get(action.key) for action in spec.actions)
        return next(filter(None, abandoned), None)

    def _blocked(self, spec: TaskSpec) -> Reason | None:
        """Return why a dependency is unmet; a failure takes precedence."""
        reasons = [self._blocking[key] for key in spec.depends_on if key in self._blocking]
        if Reason.DEPENDENCY_FAILED in reasons:
            return Reason.DEPENDENCY_FAILED
        return Reason.NOT_APPROVED if reasons else None

    def is_untriggered(self, spec: TaskSpec) -> bool:
        """Return whether this is an ``on_change`` task that nothing has triggered."""
        reacts = bool(spec.on_change) and spec.key not in self.due
        return reacts and self.changed.isdisjoint(spec.on_change)
