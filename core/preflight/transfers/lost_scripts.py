"""Report the scripts that a transfer lost with its connection only if the transfer fails.

They only read, or write the same bytes to the same places as the attempt that follows. Once that
has succeeded, there is nothing for the operator to do about them.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import partial

from msgspec.structs import replace

from preflight.interfaces.module import TaskContext


class LostScripts:
    """Covers the scripts that are run with its ``ctx``."""

    def __init__(self, ctx: TaskContext) -> None:
        self._held: list[Callable[[], None]] | None = None
        self.ctx = replace(
            ctx,
            on_unconfirmed=partial(self._report, ctx.report_kill),
            on_lost_command=partial(self._report, ctx.on_lost_command),
        )

    @contextmanager
    def held(self) -> Generator[None]:
        """Hold back the reports, and drop them if the block succeeds."""
        self._held = []
        try:
            yield
        except BaseException:
            for report in self._held:
                report()
            raise
        finally:
            self._held = None

    def _report(self, report: Callable[..., None], script: object) -> None:
        if self._held is None:
            report(script)
        else:
            self._held.append(partial(report, script))
