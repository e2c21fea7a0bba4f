"""Collect the differences that a rehearsal finds, so that the operator sees each cause once."""

from __future__ import annotations

from collections.abc import Iterable

from preflight import __version__
from preflight.errors import Reason
from preflight.events import Violation
from preflight.plan.planner import TargetPlan
from preflight.plan.review import Review
from preflight.run.review.refusal import CHECK_AGAIN


class Differences:
    """How one target differs from the review. Each task has at most one difference: its first."""

    def __init__(self, plan: TargetPlan, review: Review) -> None:
        self._plan = plan
        self._review = review
        self._by_task: dict[str, Violation] = {}

    def add(self, key: str, module: str, message: str) -> None:
        # If the review did not reach the target, every task that has work differs for that one
        # reason. Only the first such task is kept, with the reason as its message.
        if self._plan.host.name in self._review.unreachable:
            if self._by_task:
                return
            message = f"the target was unreachable during the review: {CHECK_AGAIN}"
        if key not in self._by_task:
            self._by_task[key] = Violation(
                task=key, module=module, reason=Reason.NOT_AS_REVIEWED, message=message
            )

    def has_any_of(self, keys: Iterable[str]) -> bool:
        return any(key in self._by_task for key in keys)

    def violations(self) -> list[Violation]:
        return list(self._by_task.values())

    def upgrade_message(self, key: str) -> str:
        """Return the message for a step of a built-in action that another release has reviewed.

        The action's scripts and steps come with the release, so their names would mean nothing to
        the user. Returns "" for any other task.
        """
        reviewed_with = self._review.release
        if reviewed_with == __version__ or not self._is_in_builtin_action(key):
            return ""
        release = f"release {reviewed_with}" if reviewed_with else "an earlier release"
        return (
            f"it was reviewed with {release} of preflight, and an upgrade can change a built-in "
            f"action: {CHECK_AGAIN}"
        )

    def _is_in_builtin_action(self, key: str) -> bool:
        """This goes by the key's prefix, because the step itself may no longer be in the plan."""
        actions = (spec.builtin_action for spec in self._plan.tasks)
        return any(action and key.startswith(f"{action.key}/") for action in actions)
