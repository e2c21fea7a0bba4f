"""Pass the items of a loop to a plugin, which batches and retries them in ``plugins/loop.py``.

A plugin does not say what an item touches, so every check after the first change is provisional.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property, partial

from msgspec.structs import replace

from preflight.errors import Reason
from preflight.interfaces.module import (
    Item,
    ItemResult,
    ItemsModule,
    LoopOptions,
    OnItemResult,
)
from preflight.run.task.item_scheduler import ApplyTurns, ItemScheduler
from preflight.run.task.retries import retry_delays


class PluginLoopScheduler(ItemScheduler):
    """Passes the items of a loop to a plugin. Only their checks use ``concurrency``."""

    @cached_property
    def _due(self) -> set[int]:
        """The items whose check asks for a change, until a change outdates the checks."""
        return set()

    def _windows(self, indexes: Iterable[int], report: OnItemResult) -> Iterator[list[Item]]:
        for window in super()._windows(indexes, report):
            yield [
                replace(item, after_failure=self.context_for(item.index).after_failure)
                for item in window
            ]

    async def _check_each(self, window: Sequence[Item], report: OnItemResult) -> None:
        """Report the checks in order. Those after the first change are provisional."""
        assert isinstance(self._module, ItemsModule)
        unreported = deque(item.index for item in window)
        results: dict[int, ItemResult] = {}

        def collect(result: ItemResult) -> None:
            results[result.index] = result
            while unreported and unreported[0] in results:
                result = results.pop(unreported.popleft())
                if self._due:
                    result = replace(result, provisional=not _has_crashed(result))
                if result.needs_change and result.failure is None:
                    self._due.add(result.index)
                report(result)

        await self._module.check_items(window, self._ctx, collect, self._options())

    def outdate_checks(self) -> None:
        self._due.clear()

    async def apply(
        self, to_apply: Sequence[int], apply_turns: ApplyTurns, report: OnItemResult
    ) -> None:
        """Apply the items in order. They take no locks, so they bypass ``apply_turns``."""
        assert isinstance(self._module, ItemsModule)
        for window in self._windows(to_apply, report):
            await self._module.apply_items(window, self._due, self._ctx, report, self._options())
            self.outdate_checks()
        windows_of = partial(self._windows, report=lambda _: None)
        await self._module.verify_items(windows_of, self._ctx, self._options())

    def _options(self) -> LoopOptions:
        return LoopOptions(
            shared=self._items.loop.shared,
            concurrency=self._concurrency,
            retry_delays=list(retry_delays(0 if self._ctx.dry_run else self._retries)),
            on_outdated=self._on_outdated,
            started=self.started,
        )


def _has_crashed(result: ItemResult) -> bool:
    """Return whether a check crashed. Repeating it would use up the restarts of later items."""
    return result.failure is not None and result.failure.reason is Reason.PLUGIN_CRASHED
