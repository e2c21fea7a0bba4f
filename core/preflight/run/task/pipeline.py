"""The steps that every task takes on a target. A task without a loop is a loop of one item.

    bind ─→ check ──────→ approve ─→ gate ─→ journal ─→ lock ─→ apply ──→ report
            (every item)             (in a rollout)     (each item to apply)

All items are checked before the first is applied, so the review sees the whole diff before any
change. A dry run, or a task with nothing to change, goes from the check straight to the report.

The ``review`` binds and approves, the ``journal`` saves what a later run must know, and the
``scheduler`` decides which items reach the module together and which wait for each other. The
``reporter`` turns the results into events, which is where a loop differs from a single task.
Commands and the batches of a plugin's loop take no lock. ``sshd`` undoes an apply after which
the SSH server would not start.

An apply that takes over the state from its check may first test that its path is still as it was
seen. If it is not, the item is checked again, and then applied as that second check says.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, cast

import msgspec
from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.events import Status
from preflight.interfaces.module import (
    CheckResult,
    Item,
    ItemResult,
    Module,
    OnItemResult,
    TaskContext,
    apply_item,
    check_item,
)
from preflight.interfaces.resources import path_of
from preflight.interfaces.sudo import KeepsSudoShells
from preflight.interfaces.target import NextChecks
from preflight.interfaces.transfers import OutdatedCheckError
from preflight.run.inputs.task_items import TaskItems
from preflight.run.review.task_review import TaskReview
from preflight.run.task.item_reporter import ItemReporter
from preflight.run.task.item_scheduler import CheckedItem, ItemScheduler, Turn
from preflight.run.task.journal import TaskJournal
from preflight.run.task.locks import lock_resources
from preflight.run.task.lost_changes import warn_of_lost_change
from preflight.run.task.sshd_judge import TaskJudge
from preflight.run.task.waits import TaskWaits

if TYPE_CHECKING:
    from preflight.interfaces.drafts import DraftingModule


class Pipeline(msgspec.Struct, frozen=True, kw_only=True):
    """One pass of a task through the steps. Refusals and cancels leave it as exceptions."""

    module: Module
    ctx: TaskContext
    items: TaskItems
    review: TaskReview
    journal: TaskJournal
    scheduler: ItemScheduler
    reporter: ItemReporter
    waits: TaskWaits
    sshd: TaskJudge
    tell_rollout: Callable[[Sequence[ItemResult]], Awaitable[bool]] | None
    """Returns whether the rollout kept the task waiting, which outdates its check."""
    checks_after: Callable[[TaskContext], NextChecks | None] | None
    """Returns the checks of later tasks, which may travel with the last change."""
    read_params: Callable[[], Awaitable[None]] | None = None
    """Masks a plugin's secret params. It may start the plugin, so the review binds that first."""
    checks: list[ItemResult] = []
    """The results for ``tell_rollout``."""
    to_apply: set[int] = set()
    """The indexes of the items that the check has passed on to the apply."""
    changed: set[int] = set()
    outdated: set[int] = set()
    """The indexes of the items whose apply has found a difference from their check."""

    async def run(self) -> Status:
        await self.review.bind(self.ctx)
        await self.journal.record_sources()
        await self.journal.begin_check()
        if self.read_params:
            await self.read_params()

        self.reporter.start()
        await self.scheduler.check(self._checked)
        await warn_of_lost_change(self.scheduler.written_paths, self.ctx)
        self._fail_for_warnings()
        await self.review.conclude(self.ctx)
        self.reporter.end_phase()

        if self.to_apply:
            await self.review.authorize(self.ctx)
            await self._guard_plugin_config()
        if self.tell_rollout and await self.tell_rollout(self.checks):
            self.scheduler.outdate_checks()
            await self._guard_plugin_config()
        if to_apply := sorted(self.to_apply):
            await self.sshd.before_apply(self.ctx)
            self._fail_for_warnings()
            await self.journal.begin_apply(to_apply)
            try:
                await self.journal.wait_for_record()
                async with self.sshd.applying(self.ctx):
                    await self.scheduler.apply(to_apply, self._lock_and_apply, self.applied)
            except BaseException:
                self.journal.interrupted(self.to_apply - self.scheduler.started)
                raise
            finally:  # even a change that fails may be half made
                self.journal.end_apply(self.scheduler.started)
                if target := self._target_with_old_shells():
                    target.outdate_sudo_shells()
            await self.journal.inspect_failures(self.scheduler.context_for)
            self.reporter.end_phase()
            await self.review.confirm()

        await self._write_notes()
        await self.journal.compare_sources()
        if self.changed:
            await self.journal.note_on_target()  # a large file may have needed no upload
            await self.journal.note_late_edit()
            await self.journal.warn_of_written_config(self.ctx)
        self._fail_for_warnings()
        return self.reporter.finish()

    async def _guard_plugin_config(self) -> None:
        await self.review.compare_plugin_config(self.ctx)
        self._fail_for_warnings()
        await self.journal.warn_of_written_config(self.ctx)
        self._fail_for_warnings()

    def _target_with_old_shells(self) -> KeepsSudoShells | None:
        """Return the target if later tasks, and their checks, need new shells on it."""
        target = self.ctx.target
        if not self.scheduler.outdates_shells or target.info.runtime_kind == "windows-powershell":
            return None
        return target if isinstance(target, KeepsSudoShells) else None

    async def _write_notes(self) -> None:
        if notes := self.ctx.transfers.pending_notes.pop(self.ctx.target.name, None):
            for warning in await notes.write(self.ctx.target):
                self.ctx.warn(warning)

    def _fail_for_warnings(self) -> None:
        """Raise if the task has given a warning that is an error."""
        if error := self.ctx.run.warning_gate.task_error(self.ctx.target.name, self.ctx.task):
            if self.changed:
                self.ctx.pipeline.on_changed()
            raise error

    def _checked(self, result: ItemResult) -> None:
        self.sshd.record_lines(result, self.ctx)
        result = self.review.record_check(result)
        if self.tell_rollout and result.failure is None:
            # The state and the forecast of each item may hold a whole file.
            check = result.check and replace(result.check, state=None, forecast=None)
            self.checks.append(replace(result, check=check))
        # A provisional result may change with an earlier item, so the apply checks it again.
        may_change = result.provisional or (result.needs_change and result.failure is None)
        if may_change and not self.ctx.dry_run:
            self.to_apply.add(result.index)
            self.journal.item_queued(result)
            self.sshd.item_queued(result)
            self.reporter.queued(result)
        else:
            self.reporter.checked(result)

    async def _lock_and_apply(self, turns: Sequence[Turn]) -> None:
        item, checked = turns[0]
        ctx = self.scheduler.context_for(item.index)
        # While they wait for their lock, or are checked again:
        self.journal.untouched.update(turn.item.index for turn in turns)
        async with lock_resources(
            ctx.run.machine,
            checked.resources,
            ctx.report_progress,
            partial(self.waits.waiting, "lock"),
        ) as had_to_wait:
            if len(turns) > 1:
                from preflight.run.task.joined_edits import JoinedEdits  # few runs need it

                await JoinedEdits(self, cast("DraftingModule", self.module), turns).apply()
                return
            if not had_to_wait and self.review.may_reuse_check:
                ctx = replace(ctx, checked_state=checked.reusable_state)
            await self._apply_unless_outdated(item, checked, ctx)

    async def _apply_unless_outdated(
        self, item: Item, checked: CheckedItem, ctx: TaskContext
    ) -> None:
        """Apply an item, and start again from its check if its path has changed since then."""
        apply = partial(
            self.apply_one, item, module=self.module, report=self.applied, may_be_last=True
        )
        if checked.may_be_outdated or ctx.review.is_enforced or not ctx.is_remote:
            await apply(checked, ctx=ctx)
            return
        # Without its state, nothing could test a check that is older than other changes.
        has_state = ctx.checked_state is not None
        if has_state or not checked.may_predate_changes:
            with suppress(OutdatedCheckError):
                await apply(checked, ctx=replace(ctx, may_check_again=has_state))
                return
        # This attempt has no precondition, so a file that keeps changing is no failure.
        self.outdated.add(item.index)
        self.journal.untouched.add(item.index)
        await apply(checked._replace(may_be_outdated=True), ctx=ctx)

    async def apply_one(
        self,
        item: Item,
        checked: CheckedItem,
        module: Module,
        ctx: TaskContext,
        report: OnItemResult,
        *,
        may_be_last: bool,
    ) -> None:
        """Apply an item whose resources are locked, after a second check if it needs one."""
        state, second_check = ctx.checked_state, None
        if checked.may_be_outdated or self.review.must_retest_guard:
            result = await check_item(item, module, replace(ctx, checked_state=None))
            second_check = result.check
            if result.failure is not None and item.index in self.outdated:
                result.failure.has_changed = False
                result = replace(result, check=CheckResult(needs_change=False))  # without a diff
            if second_check is None or not second_check.needs_change:
                report(replace(result, changed=False))
                return
            state = second_check.state  # read under the lock, so it is current
            error = ctx.run.warning_gate.item_error(ctx.target.name, ctx.task, ctx.item_index)
            if error is None and item.index in self.outdated:
                error = await self._guard_resources(item, second_check)
            if error is not None:
                report(ItemResult(index=item.index, failure=error, check=second_check))
                return
        next_checks = self.next_checks(ctx) if may_be_last else None
        self.journal.untouched.discard(item.index)
        await apply_item(
            item,
            module,
            replace(ctx, checked_state=state, next_checks=next_checks),
            lambda result: report(replace(result, check=result.check or second_check)),
            in_loop=self.items.is_loop,
        )

    async def _guard_resources(self, item: Item, check: CheckResult) -> PreflightError | None:
        """Prepare for the resources of a second check. A new link may lead to a file of sshd."""
        self.scheduler.add_resources(item, check.resources)
        try:
            for path in map(path_of, check.resources):
                await self.sshd.before_write(path)
        except PreflightError as exc:
            return exc
        return None

    def next_checks(self, ctx: TaskContext) -> NextChecks | None:
        """Return the checks of later tasks, if no item of this task waits for its turn."""
        is_last = len(self.scheduler.started) == len(self.to_apply)
        may_carry = is_last and not self._target_with_old_shells()
        return self.checks_after(ctx) if self.checks_after and may_carry else None

    def applied(self, result: ItemResult) -> None:
        if result.changed and result.failure is None:
            self.changed.add(result.index)
        self.sshd.record_lines(result, self.ctx)
        self.journal.item_applied(result)
        self.reporter.applied(result)
