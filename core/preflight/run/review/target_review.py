"""What the tasks of one target share in a check and in a reviewed apply."""

from __future__ import annotations

from contextlib import suppress

import msgspec

from preflight.errors import PreflightError
from preflight.interfaces.effects import (
    CHANGES_ANYTHING,
    EffectIndex,
    Effects,
    Touch,
    overlaps,
    reaches,
)
from preflight.interfaces.module import CheckResult, FileContent, FileForecast, TaskContext
from preflight.interfaces.resources import Resource, path_resource
from preflight.interfaces.target import Become
from preflight.run.review.bound_inputs import BoundInputs
from preflight.run.review.findings import Findings, at_risk
from preflight.run.review.forecast import PendingChanges
from preflight.run.review.hashing import bytes_digest


class Rehearsed(msgspec.Struct, frozen=True, kw_only=True):
    """What the rehearsal found for a task that agrees with the review."""

    params: set[str]
    changes: set[Touch]
    bound: BoundInputs | None
    findings: Findings
    unchecked: set[int]  # the items that are approved without a diff
    waits_for: set[str]
    check: CheckResult | None


class TargetReview(msgspec.Struct):
    """Tasks are given by key. The rehearsal fills the first fields, and the apply the others."""

    is_resumed: bool = False  # by a retry
    finished: list[Effects] = []
    """What the tasks that a retry leaves out have changed."""
    pending: PendingChanges = msgspec.field(default_factory=PendingChanges)
    was_begun: bool = False  # an approved change is already made
    rehearsed: dict[str, Rehearsed] = {}
    waiting: dict[str, tuple[Findings, Become | None]] = {}
    """The tasks that wait for others, and have not finished yet."""

    unticked: dict[str, str] = {}
    """The names of the tasks that were skipped because they were not approved."""
    applied: EffectIndex[str] = msgspec.field(default_factory=EffectIndex[str])
    """What the tasks so far may have changed."""
    created: set[str] = set()
    """The names of the objects that this run has created."""
    appeared: dict[str, str] = {}
    """A path that has appeared during a ``wait``, for each task that would delete one."""
    _before_wait: dict[str, set[str]] = {}
    _own_content: dict[Resource, set[str]] = {}

    async def begin_wait(self, ctx: TaskContext) -> None:
        """List what waiting tasks may delete. What appears during a ``wait`` is foreign."""
        self._before_wait = await self._list_at_risk(ctx)

    async def end_wait(self, ctx: TaskContext) -> None:
        if self._before_wait:
            for key, paths in (await self._list_at_risk(ctx)).items():
                if added := paths - self._before_wait.get(key, paths):
                    self.appeared[key] = min(added)
            self._before_wait = {}

    async def _list_at_risk(self, ctx: TaskContext) -> dict[str, set[str]]:
        listings: dict[str, set[str]] = {}
        for key, (findings, become) in list(self.waiting.items()):
            with suppress(PreflightError):  # the task's account may not exist yet
                task_ctx = msgspec.structs.replace(ctx, become=become)
                deletions = findings.effects.deletions
                listings[key] = at_risk(await findings.stamp(deletions, task_ctx), deletions)
        return listings

    def finished_tasks_explain(self, findings: Findings) -> bool:
        """Return whether they can have altered what a task finds, and wrote all that it deletes."""
        changed, written = list[Touch](), list[Touch]()
        for effects in self.finished:
            changed += effects.changes if effects.reach == "declared" else [CHANGES_ANYTHING]
            if effects.reach == "declared" and not effects.links:  # a link brings foreign files
                written += effects.changes
        touches, deleted = findings.effects.touches, map(path_resource, findings.deleted)
        is_affected = any(overlaps(change, touch) for change in changed for touch in touches)
        return is_affected and all(any(reaches(each, path) for each in written) for path in deleted)

    def record_write(self, file: FileForecast) -> None:
        """Record the content that an allowed write leaves, whether it succeeds or fails."""
        contents = [file.leaves] if file.found is None else [file.leaves, file.found]
        self._own_content[file.resource] = set(map(_content_digest, contents))

    def finds_own_content(self, file: FileForecast | None) -> bool:
        """Return whether an edit has found exactly what this run left in its file."""
        if file is None or file.found is None:
            return False
        return _content_digest(file.found) in self._own_content.get(file.resource, ())


def _content_digest(content: FileContent) -> str:
    return "" if content.data is None else bytes_digest(content.data)
