"""Hold a task of a reviewed apply to what the rehearsal has found. A difference fails it."""

from __future__ import annotations

from pathlib import Path

from msgspec.structs import replace

from preflight.errors import PreflightError, Reason
from preflight.events import Status
from preflight.interfaces.effects import CHANGES_ANYTHING, Effects
from preflight.interfaces.module import CheckResult, ItemResult, TaskContext
from preflight.interfaces.resources import path_resource
from preflight.plan.review import Fingerprint
from preflight.plan.review_formats import CURRENT
from preflight.run.context import TargetContext
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.run.review.bound_inputs import BoundInputs, require_same_inputs
from preflight.run.review.change_gate import ChangeGate
from preflight.run.review.findings import Findings, removals
from preflight.run.review.hashing import Hasher, value_digest
from preflight.run.review.old_formats import is_old
from preflight.run.review.recording import MISSING_PREPARATION
from preflight.run.review.refusal import (
    CHANGED,
    CHECK_AGAIN,
    DELETED,
    UNSEEN,
    ReviewError,
    difference,
    not_as_reviewed,
)
from preflight.run.review.target_review import Rehearsed, TargetReview
from preflight.run.review.task_review import TaskReview
from preflight.sources.digests import UNREADABLE, Coverage, hash_source, source_digest


class EnforcingReview(TaskReview):
    is_enforced = True

    def __init__(self, context: TargetContext, inputs: TaskInputs, target: TargetReview) -> None:
        self._context = context
        self._inputs = inputs
        self._target = target
        self._key = key = inputs.spec.key
        self._is_unticked = context.approval(key) is None and context.was_reviewed(key)
        self._expected = Fingerprint.parse(context.approval(key) or "")
        self._rehearsed = target.rehearsed.pop(key, None)
        self._is_old = is_old(context.approval(key))
        hasher = Hasher(context.run.mask_secrets or context.mask)
        binds = self._expected.format if self._expected else CURRENT
        self._findings = Findings(inputs, hasher, binds)
        self._gate = ChangeGate(target)
        self._bound = BoundInputs(inputs, context, hasher, binds)
        self._waits = self._expected is not None and self._expected.waits
        self.rehearsed_check = self._rehearsed.check if self._rehearsed else None
        self._is_applying = False
        self._on_own_content: set[int] = set()  # the edits that find what this run has written

    async def bind(self, ctx: TaskContext) -> None:
        # The task after a wait looks at what has appeared, because the wait itself may have failed.
        await self._target.end_wait(ctx)
        if self._expected is not None:
            await self._bound.hash_rendered(ctx)
            if self._inputs.check_runs_code:
                self._compare_inputs(self._expected)

    def record_check(self, result: ItemResult) -> ItemResult:
        effects = self._findings.add(result)
        self._gate.record(result.index, result.check, provisional=result.provisional)
        if result.check and self._target.finds_own_content(result.check.forecast):
            self._on_own_content.add(result.index)
        if self._inputs.module.is_command and not self._waits:
            self.must_retest_guard |= any(touch.verb == "tests" for touch in effects.touches)
        # A waiting task accepts whatever it finds, and inspecting a package costs a download.
        self.may_reuse_check &= self._waits or effects.reach != "declared" or effects.only_adds
        if result.failure is not None and not result.provisional:
            return replace(result, failure=self._explain(result.failure))
        return result

    async def authorize(self, ctx: TaskContext) -> None:
        self._is_applying = True
        if self._is_unticked:
            raise ReviewError(Reason.NOT_APPROVED, "needs a change that was not approved")
        if path := self._target.appeared.get(self._key):
            raise difference([path], DELETED, self._findings.effects)
        if self._rehearsed is None:
            raise difference(self._findings.changed_names(), UNSEEN, self._findings.effects)
        if self._expected is not None:
            self._compare_inputs(self._expected)
        await self._compare_findings(self._rehearsed, ctx)
        for name in self._bound.sources:
            if await self._has_changed(name):
                raise difference([name], CHANGED)
        if self._inputs.module.only_waits:
            await self._target.begin_wait(ctx)
        elif self._findings.effects.reach == "declared":
            self._target.applied.add(self._key, self._findings.effects)
        else:
            self._target.applied.add(self._key, Effects((CHANGES_ANYTHING,)))

    async def compare_plugin_config(self, ctx: TaskContext) -> None:
        if self._expected is not None and self._is_applying:
            await self._bound.warn_of_unreviewed_config(self._expected, ctx)

    async def authorize_change(self, check: CheckResult, ctx: TaskContext) -> None:
        if self._inputs.module.is_command:
            return  # the review showed the task itself, without a diff
        index, losses = ctx.item_index, dict[str, str]()
        if self._is_old:
            self._gate.collateral.update(check.collateral)  # part of the diff
        else:
            removed = removals(() if self._waits else check.removes)
            losses = {**check.stamps, **await self._findings.stamp(removed, ctx)}
        runs_programs = self._inputs.effects({}).reach != "declared"
        self._gate.authorize(
            index, check, losses, after_failure=ctx.after_failure, runs_programs=runs_programs
        )

    def verify_source(self, name: str, path: Path) -> None:
        bound = self._bound.sources.get(name, UNREADABLE)
        if self._expected is not None and source_digest(path, self._bound.coverage) != bound:
            raise difference([name], CHANGED)

    async def bind_source(self, index: int, dest: str, source: Path) -> None:
        """Hold a plugin's check to the sources of the rehearsal, and its apply to its check."""
        coverage = Coverage(modes=True, finder_files=self._bound.coverage.finder_files)
        copied, digest = self._findings.copied, await hash_source(source, coverage)
        if not self._is_applying:
            copied.setdefault(index, {})[dest] = digest
            copied = self._rehearsed.findings.copied if self._rehearsed else copied
        # Without a copy of its own, another item's check may have compared it.
        checks = [copied[index]] if dest in copied.get(index, {}) else copied.values()
        allowed = {copies[dest] for copies in checks if dest in copies}
        if allowed and digest not in allowed:
            raise difference([str(source)], CHANGED)

    async def confirm(self) -> None:
        for name in sorted(self._bound.plugin_sources):
            if await self._has_changed(name):
                problem = f"{name} changed while the plugin was using it"
                raise PreflightError(Reason.UNKNOWN_OUTCOME, f"{problem}: {CHECK_AGAIN}")

    def finish(self, status: Status, reason: str, name: str) -> None:
        self._target.waiting.pop(self._key, None)
        if reason == Reason.NOT_APPROVED:
            self._target.unticked[self._key] = name

    def _compare_inputs(self, expected: Fingerprint) -> None:
        bound, earlier = self._bound, self._rehearsed.bound if self._rehearsed else None
        if not expected.waits or earlier is None:
            require_same_inputs(expected, bound, self._context)
        # Its params may hold results by now. Only files can have changed since the rehearsal.
        elif changed := bound.sources.items() - earlier.sources.items():
            raise difference(sorted(name for name, _ in changed), CHANGED)
        elif bound.plugin != earlier.plugin:
            raise difference([f"the plugin {self._inputs.spec.module}"], CHANGED)

    async def _compare_findings(self, rehearsed: Rehearsed, ctx: TaskContext) -> None:
        findings, earlier, gate = self._findings, rehearsed.findings, self._gate
        gate.losses = earlier.losses
        gate.collateral = {name for item in earlier.changing.values() for name in item.collateral}
        for index, item in findings.changing.items():
            is_same = index in earlier.changing and item.digest == earlier.changing[index].digest
            if self._waits or index in rehearsed.unchecked or self._inputs.module.only_waits:
                self._refuse_unnamed_losses(index, rehearsed)
                gate.losses.update(item.stamps)
            elif not (is_same or index in self._on_own_content):
                raise difference(item.names, CHANGED, findings.effects, or_source=True)
        await self._refuse_foreign_files(earlier, ctx)

    async def _refuse_foreign_files(self, earlier: Findings, ctx: TaskContext) -> None:
        """Refuse to delete a file that is neither in the review nor this run's work.

        A ``sync`` or ``archive`` that the review showed as ``waits`` may delete an unlisted file
        only if an earlier task has run a program or changed that folder. Even then, it keeps a file
        that appeared during a ``wait`` task, provided that its ``become`` account existed by then.

        In a retry, a task that waited for a finished task accepts what it finds, as it would have
        in a single run. But the target is refused if that task would now delete a file that the
        review did not list and that no finished task has written.
        """
        findings, effects = self._findings, self._findings.effects
        # A result, or a link that a program has switched, may have led the task to other folders.
        is_elsewhere = not (earlier.behind_links or findings.places <= earlier.places)
        is_touched = self._target.applied.overlapping(Effects(tuple(effects.changes)))
        if is_elsewhere or (self._waits and effects.deletions and not is_touched):
            await findings.list_losses(ctx, set())
            covered = () if is_elsewhere else effects.deletions
            paths = findings.outside_removed_folders(findings.deleted, covered)
            listed = set(map(path_resource, [*earlier.deleted, *findings.declared_paths()]))
            if unseen := [path for path in paths if path_resource(path) not in listed]:
                raise difference(sorted(unseen), DELETED, effects)

    def _refuse_unnamed_losses(self, index: int, rehearsed: Rehearsed) -> None:
        """Let an item only add things if the review could not say which object it manages."""
        args, item = self._inputs.items.args(index), self._findings.changing[index]
        changes = set(self._inputs.effects(args).changes)
        is_named = bool(changes) and changes <= rehearsed.changes
        is_named |= value_digest(args) in rehearsed.params
        is_named |= path_resource(item.deleted) in rehearsed.findings.prunable
        is_unlisted = self._is_old and any(each.verb == "replaces" for each in changes)
        if item.deleted and (is_unlisted or not is_named):
            raise difference([item.deleted], DELETED)
        if changes and item.replaced and not is_named:
            raise not_as_reviewed(f"{item.replaced} would be replaced, but was not in the review")

    def _explain(self, failure: PreflightError) -> PreflightError:
        """Turn a failed check into a skip, if the operator has left out what the task needs."""
        awaited = self._rehearsed.waits_for if self._rehearsed else ()
        for key, name in self._target.unticked.items():
            if failure.reason in MISSING_PREPARATION and (self._is_unticked or key in awaited):
                return ReviewError(Reason.NOT_APPROVED, f"needs {name}: {failure.message}")
        return failure

    async def _has_changed(self, name: str) -> bool:
        """Read a source again, bypassing the digest that the task's inputs have kept."""
        digest = await hash_source(self._inputs.resolve(name), self._bound.coverage)
        return digest != self._bound.sources[name]
