"""Apply neighbouring loop items that edit one file with one read and one write.

Each item takes its usual steps, from the second check to the review's approval, but on a *draft*: a
copy of the file on the controller. The results are held back until the draft has been written, so
no item is reported as changed before its change is on the target.

If the write fails and has left the file as it was, the items are applied one by one, because the
cause may be just one of them. If it may have changed the file, the items fail together.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Sequence
from functools import partial
from typing import Protocol

from msgspec.structs import replace

from preflight.errors import ModuleError, PreflightError
from preflight.interfaces.drafts import Draft, DraftingModule
from preflight.interfaces.module import (
    CheckResult,
    Item,
    ItemResult,
    Module,
    OnItemResult,
    TaskContext,
    check_item,
)
from preflight.interfaces.target import NextChecks
from preflight.run.task.item_scheduler import CheckedItem, ItemScheduler, Turn
from preflight.run.task.journal import TaskJournal


class Steps(Protocol):
    """The parts of the pipeline that apply an item."""

    @property
    def module(self) -> Module: ...
    @property
    def journal(self) -> TaskJournal: ...
    @property
    def scheduler(self) -> ItemScheduler: ...

    async def apply_one(
        self,
        item: Item,
        checked: CheckedItem,
        module: Module,
        ctx: TaskContext,
        report: OnItemResult,
        *,
        may_be_last: bool,
    ) -> None: ...

    def next_checks(self, ctx: TaskContext) -> NextChecks | None: ...

    def applied(self, result: ItemResult) -> None: ...


class JoinedEdits:
    """The items of ``turns``, whose file the caller has locked."""

    def __init__(self, steps: Steps, module: DraftingModule, turns: Sequence[Turn]) -> None:
        self._steps = steps
        self._module = module
        self._waiting = deque(turns)
        self._context_for = steps.scheduler.context_for

    async def apply(self) -> None:
        waiting = self._waiting
        while len(waiting) > 1:
            first, second = waiting[0].item, waiting[1].item
            ctx = self._context_for(first.index)
            try:
                draft = await self._module.open_draft(first.args, second.args, ctx)
            except PreflightError as exc:
                self._take()
                self._steps.applied(ItemResult(index=first.index, failure=exc))
                continue
            if draft is None:
                await self._apply_alone(self._take())
            else:
                await self._apply_together(draft)
        if waiting:
            await self._apply_alone(self._take(), may_be_last=True)

    def _take(self) -> Turn:
        turn = self._waiting.popleft()
        self._steps.scheduler.started.add(turn.item.index)
        return turn

    async def _apply_alone(self, turn: Turn, *, may_be_last: bool = False) -> None:
        steps, ctx = self._steps, self._context_for(turn.item.index)
        await steps.apply_one(*turn, steps.module, ctx, steps.applied, may_be_last=may_be_last)

    async def _apply_together(self, draft: Draft) -> None:
        steps = self._steps
        edited: set[int] = set()  # the items that have changed the draft
        held: list[tuple[Turn, ItemResult]] = []
        while self._waiting and draft.takes(self._waiting[0].item.args):
            turn = self._take()
            result = await self._edit(draft, turn, edited)
            if edited:
                held.append((turn, result))
            else:
                steps.applied(result)  # it depends on no unsaved edit
            await asyncio.sleep(0)  # nothing else here lets a cancel or another target in
        if not edited:
            return

        ctx = self._context_for(min(edited))
        next_checks = steps.next_checks(ctx)
        steps.journal.untouched -= edited
        try:
            is_intact = await draft.save(replace(ctx, next_checks=next_checks))
        except PreflightError as exc:
            if next_checks is not None:
                next_checks.discard_answer()
            await self._recover(draft, held, exc, ctx)
            return
        for turn, result in held:
            if is_intact or result.index not in edited or result.failure is not None:
                steps.applied(result)
            else:
                steps.applied(await self._verified(turn.item, result))

    async def _edit(self, draft: Draft, turn: Turn, edited: set[int]) -> ItemResult:
        """Apply an item to the draft, and return its result without the content of the file."""
        index, results = turn.item.index, list[ItemResult]()
        ctx = self._context_for(index)
        ctx = replace(ctx, pipeline=replace(ctx.pipeline, on_changed=partial(edited.add, index)))
        await self._steps.apply_one(*turn, draft, ctx, results.append, may_be_last=False)
        self._steps.journal.untouched.add(index)  # until the draft is saved
        (result,) = results
        if (check := result.check) is None:
            return result
        shown = CheckResult(
            needs_change=check.needs_change,
            with_lines=ctx.visible_changes(check),
            sshd_lines=check.sshd_lines,
        )
        return replace(result, check=shown)

    async def _recover(
        self,
        draft: Draft,
        held: Sequence[tuple[Turn, ItemResult]],
        failure: PreflightError,
        ctx: TaskContext,
    ) -> None:
        if await draft.is_unsaved(ctx):
            self._steps.journal.untouched.update(result.index for _, result in held)
            for turn, _ in held:
                await self._apply_alone(turn)
            return
        for _, result in held:
            self._steps.applied(ItemResult(index=result.index, failure=result.failure or failure))

    async def _verified(self, item: Item, result: ItemResult) -> ItemResult:
        """Fail an item whose edit is gone, because another program has written the file too."""
        check = await check_item(item, self._steps.module, self._context_for(item.index))
        if check.needs_change:
            problem = f"{check.changes[0].path} still differs after the change"
            return ItemResult(index=item.index, failure=ModuleError(problem))
        return result if check.failure is None else check
