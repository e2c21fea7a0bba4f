"""Apply the reviews that earlier releases saved, by the rules of those releases."""

from __future__ import annotations

from collections.abc import Callable

import msgspec

from preflight.interfaces.module import CheckResult, ItemResult
from preflight.interfaces.target import Become
from preflight.plan.review import Fingerprint, Review
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.model import TaskSpec
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.inputs.task_items import TaskItems
from preflight.run.review.change_gate import ATTRIBUTE, unseen_deletion
from preflight.run.review.findings import Findings, indexes_of
from preflight.run.review.hashing import Hasher, bytes_digest, value_digest
from preflight.run.review.refusal import not_as_reviewed
from preflight.run.state.digests import canonical_json


class OldApproval:
    """An approval of version 1 to 4. It has no rehearsal, and binds only inputs and diffs."""

    def __init__(
        self, review: Review, approval: str, inputs: TaskInputs, mask: Callable[[str], str]
    ) -> None:
        self._review = review
        self._approval = approval
        self._expected = Fingerprint.parse(approval)
        self._inputs = inputs
        self._version_1 = _Version1Fingerprint(inputs.items, mask)
        self._shown_paths: set[str] = set()
        self._provisional: set[int] = set()

    def record(self, result: ItemResult) -> None:
        if result.provisional:
            self._provisional.add(result.index)
        if result.needs_change:
            self._shown_paths.update(ATTRIBUTE.sub("", change.path) for change in result.changes)
            if self._expected is None:
                self._version_1.add(result)

    def authorize(self, findings: Findings, key: bytes) -> None:
        """Raise ``ReviewError`` unless the check has found the approved diff."""
        if (expected := self._expected) is not None:
            matches = findings.matches(expected.diff, key, indexes_of(expected.unchecked))
        elif self._approval:
            matches = self._version_1.matches(self._approval)
        elif self._inputs.spec.reads:
            raise not_as_reviewed("it uses a result that was unknown in the review")
        else:  # version 1 recorded nothing about a task whose check failed
            matches = self._review.version == 1
        if not matches:
            raise not_as_reviewed("the change differs from the approved one")

    def allows_any_change(self, index: int, check: CheckResult) -> bool:
        """Return whether the review had no diff for an item. Raise if it then goes too far."""
        expected = self._expected
        if index in indexes_of(expected.unchecked) if expected else not self._approval:
            effects = self._inputs.effects(self._inputs.items.args(index))
            deleted = [change.path for change in check.changes if change.after is None]
            if deleted and any(touch.verb == "replaces" for touch in effects.touches):
                raise unseen_deletion(deleted[0])
            return True
        if index in self._provisional:  # it may change the paths that any item showed
            for change in check.changes:
                if ATTRIBUTE.sub("", change.path) not in self._shown_paths:
                    problem = f"{change.path} needs a change that the review did not show"
                    raise not_as_reviewed(problem)
            return True
        return False


class _Version1Fingerprint:
    """One digest of the masked params and diffs of the items that need a change."""

    def __init__(self, items: TaskItems, mask: Callable[[str], str]) -> None:
        self._items = items
        self._mask = mask
        self._diffs: dict[int, str] = {}

    def add(self, check: ItemResult) -> None:
        args = self._items.args(check.index)
        params = self._digest(args) if self._items.is_loop else args
        self._diffs[check.index] = self._digest(params, check.changes, check.message)

    def matches(self, approval: str) -> bool:
        if self._items.is_loop:
            return approval == value_digest([sorted(self._diffs.items())])
        return approval == self._diffs.get(0)

    def _digest(self, *values: object) -> str:
        return bytes_digest(self._mask(canonical_json(values).decode()).encode())


def version_2_definition(
    spec: TaskSpec, host: Host, become: Become | None, hasher: Hasher
) -> list[str]:
    """Hash the few settings of a task and its host that version 2 covered."""
    settings = spec.timeout, spec.retries, spec.concurrency, spec.tolerates_failure
    target = msgspec.structs.replace(host, template_name="").names()
    del target["groups"]
    digests = [value_digest([spec.module, settings, become.user if become else None, target])]
    if spec.handles_result:
        digests.append(hasher.digest(spec.changed_when, spec.failed_when, spec.read_only))
    return digests
