"""Decide which items of a task reach the module together, and which wait for each other.

Items are rendered in windows of bounded size. A built-in module receives one item per call, several
calls at a time, and its checks may share a round trip. None of this affects the outcomes. For the
loop of a plugin, see ``plugin_loop.py``.

Items that touch the same resource keep their order. The check of the later one is *provisional*:
in the apply, it waits for the earlier ones, and is then checked again. Neighbours with the same
resources take their turn together if the module can join their edits: see ``joined_edits.py``.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import groupby
from typing import NamedTuple, TypeVar

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.interfaces.effects import EffectIndex, Effects, Touch
from preflight.interfaces.module import (
    Args,
    Item,
    ItemResult,
    Module,
    OnItemResult,
    TaskContext,
    check_item,
)
from preflight.interfaces.resources import COMMAND, Resource
from preflight.run.inputs.task_items import TaskItems
from preflight.run.task.check_batching import MAX_BATCH, CheckTogether, PreparedCheck
from preflight.run.task.lost_changes import written_paths

T = TypeVar("T")

_WINDOW_CHARS = 8 * 1024 * 1024
_WINDOW_ITEMS = 1000
_MAX_KEPT_STATES = 256  # each may hold the content of a small file


class CheckedItem(NamedTuple):
    """What the apply of an item takes over from its check."""

    resources: Sequence[Resource] = ()
    predecessors: Collection[int] = ()
    reusable_state: object = None
    may_be_outdated: bool = False
    outdates_shells: bool = False
    may_predate_changes: bool = False  # see CheckResult.survives_changes


class Turn(NamedTuple):
    """An item that is about to be applied."""

    item: Item
    checked: CheckedItem


ApplyTurns = Callable[[Sequence[Turn]], Awaitable[None]]
"""Applies one item, or neighbouring items that edit one file."""


class ItemScheduler:
    """Passes the items of one task to its module.

    ``ctx`` is the task's context, and ``context_for`` returns that of an item. ``on_disabled``
    receives the items whose condition is false, and ``on_outdated`` those for which a plugin's
    answer no longer counts. ``check_together`` is given if checks may share round trips.
    """

    def __init__(
        self,
        module: Module,
        items: TaskItems,
        ctx: TaskContext,
        *,
        context_for: Callable[[int], TaskContext],
        effects_of: Callable[[Args], Effects],
        on_disabled: Callable[[int], None],
        on_outdated: Callable[[int], None],
        concurrency: int,
        retries: int,
        check_together: CheckTogether | None,
    ) -> None:
        self._module = module
        self._items = items
        self._ctx = ctx
        self.context_for = context_for
        self._on_disabled = on_disabled
        self._on_outdated = on_outdated
        self._concurrency = concurrency
        self._retries = retries
        self._check_together = check_together
        self._order = EffectIndex[int]()
        self._effects_of = effects_of
        self._checked: dict[int, CheckedItem] = {}
        self._guarded: set[int] = set()
        self._kept_states = 0
        self.started: set[int] = set()  # the items whose apply may have begun
        self.written_paths: list[str] = []  # by the items that need a change
        self.outdates_shells = False  # whether one of them does; see Effects

    async def check(self, report: OnItemResult) -> None:
        """Check every item whose condition holds."""
        for window in self._windows(self._items.indexes, report):
            await self._check_each(window, report)

    def outdate_checks(self) -> None:
        """Have every item checked again before it is applied."""
        for index, checked in self._checked.items():
            self._checked[index] = checked._replace(may_be_outdated=True)

    async def apply(
        self, to_apply: Sequence[int], apply_turns: ApplyTurns, report: OnItemResult
    ) -> None:
        """Pass each item to ``apply_turns`` in its turn, or else ``report`` its result."""
        for window in self._windows(to_apply, report):
            await self._apply_each(window, apply_turns)

    def add_resources(self, item: Item, resources: Sequence[Resource]) -> None:
        """Note the resources that the second check of an item has found."""
        effects = self._effects_of(item.args).with_resources(resources)
        self.outdates_shells |= effects.outdates_shells

    def _guard_command(self, index: int, args: dict[str, object]) -> None:
        """Raise if the item's command has a blank part in a path. A mere warning is given once."""
        if index in self._guarded:
            return
        is_windows = self._ctx.target.info.runtime_kind == "windows-powershell"
        if warning := self._items.blank_path_in_command(index, args, is_windows=is_windows):
            ctx = self.context_for(index)
            ctx.warn(warning)
            if error := ctx.run.warning_gate.item_error(ctx.target.name, ctx.task, ctx.item_index):
                raise error
        self._guarded.add(index)

    def _windows(self, indexes: Iterable[int], report: OnItemResult) -> Iterator[list[Item]]:
        """Yield the rendered items in groups. Report those that are disabled or fail to render."""
        window: list[Item] = []
        size = 0
        for index in indexes:
            try:
                if not self._items.is_enabled(index):
                    self._on_disabled(index)
                    continue
                args = self._items.args(index)
                self._items.expect_whole_paths(index, args, self._effects_of(args).deleting_paths)
                self._guard_command(index, args)
            except PreflightError as exc:
                report(ItemResult(index=index, failure=exc))
                continue
            window.append(Item(index, args))
            size += self._items.size_of(args)
            if size >= _WINDOW_CHARS or len(window) >= _WINDOW_ITEMS:
                yield window
                window, size = [], 0
        if window:
            yield window

    async def _check_each(self, window: Sequence[Item], report: OnItemResult) -> None:
        """Check the items. A result that names resources is reported after all earlier ones."""
        effects = {item.index: self._effects_of(item.args) for item in window}
        unreported = deque(effects)
        finished: set[int] = set()
        held_back: dict[int, ItemResult] = {}

        def collect(result: ItemResult) -> None:
            finished.add(result.index)
            if result.resources or _paths_read(effects[result.index]):
                held_back[result.index] = result
            else:
                report(self._schedule(result, effects[result.index]))
            while unreported and unreported[0] in finished:
                index = unreported.popleft()
                if index in held_back:
                    report(self._schedule(held_back.pop(index), effects[index]))

        async def check_alone(item: Item) -> None:
            collect(await check_item(item, self._module, self.context_for(item.index)))

        while window and (results := await self._check_batch(window[:MAX_BATCH])):
            window = window[len(results) :]
            for result in results:
                collect(result)
        await self._run_concurrently(window, check_alone)

    async def _check_batch(self, items: Sequence[Item]) -> list[ItemResult]:
        """Return the results of one batch, or none if the items must be checked one by one."""
        if self._check_together is None:
            return []
        batch = [
            PreparedCheck(module=self._module, args=item.args, ctx=self.context_for(item.index))
            for item in items
        ]
        with suppress(PreflightError):  # each item then reports the target's failure
            if outcomes := await self._check_together(batch):
                pairs = zip(items, outcomes, strict=True)
                return [ItemResult.of_check(item.index, outcome) for item, outcome in pairs]
        self._check_together = None
        return []

    def _schedule(self, result: ItemResult, declared: Effects) -> ItemResult:
        """Find the earlier items that an item must wait for, and keep what its apply needs.

        All items of a loop are checked before the first is applied. An item therefore waits, and is
        checked again, if an earlier item:

        - changes the same resource, or a path above or below this item's own path or its
          ``remote_src``;
        - is a command with the same ``creates`` or ``unless``, or belongs to a plugin.

        A dry run cannot predict that second check. Every command also tests its ``creates`` again
        just before it runs. Items that overlap through a hard link, a bind mount or a command go
        unnoticed.
        """
        resources, reads = result.resources, _paths_read(declared)
        if reads and not resources and result.failure is not None:  # one may not exist yet
            resources = [touch.resource for touch in declared.changes]
        effects = Effects((*reads, *(Touch("edits", resource) for resource in resources)))
        predecessors = self._order.overlapping(effects)
        if not predecessors and not result.needs_change:
            return result
        self._order.add(result.index, effects)
        if result.needs_change:
            self.written_paths += written_paths(declared)
        # Any earlier command of a loop may have made this item's path as well.
        is_command = any(kind == COMMAND for kind, *_ in resources)
        tests_path = any(touch.verb == "tests" for touch in declared.touches)
        may_be_created = self._items.is_loop and is_command and tests_path
        self._checked[result.index] = CheckedItem(
            resources=resources,
            predecessors=predecessors,
            reusable_state=None if predecessors else self._keep_state(result),
            may_be_outdated=bool(predecessors) or may_be_created,
            outdates_shells=declared.with_resources(resources).outdates_shells,
            may_predate_changes=result.check is not None and result.check.survives_changes,
        )
        return replace(result, provisional=bool(predecessors))

    def _keep_state(self, result: ItemResult) -> object:
        check = result.check
        if check is None or not check.reusable or self._kept_states >= _MAX_KEPT_STATES:
            return None
        self._kept_states += 1
        return check.state

    async def _apply_each(self, window: Sequence[Item], apply_turns: ApplyTurns) -> None:
        finished = {item.index: asyncio.Event() for item in window}

        async def apply_in_turn(items: Sequence[Item]) -> None:
            turns = [Turn(item, self._checked.pop(item.index)) for item in items]
            indexes = {item.index for item in items}
            for index in {each for turn in turns for each in turn.checked.predecessors} - indexes:
                if index in finished:  # the others were in an earlier window
                    await finished[index].wait()
            self.started.add(items[0].index)  # JoinedEdits adds the others
            self.outdates_shells |= any(turn.checked.outdates_shells for turn in turns)
            await apply_turns(turns)
            for index in indexes:
                finished[index].set()

        await self._run_concurrently(self._groups(window), apply_in_turn)

    def _groups(self, window: Sequence[Item]) -> list[list[Item]]:
        """Group the items that take their turn together."""
        if not hasattr(self._module, "open_draft"):  # see DraftingModule
            return [[item] for item in window]
        by_file = groupby(window, lambda item: self._checked[item.index].resources)
        return [list(items) for _, items in by_file]

    async def _run_concurrently(
        self, items: Sequence[T], work: Callable[[T], Awaitable[None]]
    ) -> None:
        if len(items) == 1:
            await work(items[0])
            return
        # Items start in order, so one never waits for a predecessor that has yet to start.
        slots = asyncio.Semaphore(self._concurrency)

        async def run(item: T) -> None:
            async with slots:
                await work(item)

        async with asyncio.TaskGroup() as group:
            for item in items:
                group.create_task(run(item))


def _paths_read(effects: Effects) -> list[Touch]:
    """Return the paths on the target that an item names in order to read them."""
    return [touch for touch in effects.reads if touch.path]
