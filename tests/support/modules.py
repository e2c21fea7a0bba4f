"""Run built-in modules on the local machine and count their operations."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Mapping
from contextlib import asynccontextmanager
from pathlib import Path

from msgspec.structs import replace

from preflight.control import RunControl, Scope
from preflight.events import Stream
from preflight.events.bus import Bus
from preflight.interfaces.module import ApplyResult, CheckResult, TaskContext
from preflight.interfaces.review_gate import NO_REVIEW
from preflight.interfaces.target import (
    DEFAULT_KEEP_BYTES,
    Become,
    ExecResult,
    NextChecks,
    OnKill,
    OnLine,
    Source,
)
from preflight.modules import BUILTINS
from preflight.targets.local.target import LocalTarget
from preflight.templating.template import Scope as Names
from preflight.templating.template import render_text


class CountedTarget(LocalTarget):
    """The local machine; counts the operations."""

    def __init__(self) -> None:
        super().__init__("here")
        self.exec_count = 0
        self.put_count = 0
        self.forbidden = False
        self.scripts: list[str] = []
        self._started = asyncio.Condition()

    def reset_counts(self) -> None:
        """Reset the script count."""
        self.exec_count = 0
        self.scripts.clear()

    async def started(self, count: int) -> None:
        """Wait until ``count`` scripts have started."""
        async with self._started:
            await self._started.wait_for(lambda: self.exec_count >= count)

    async def exec(
        self,
        script: str,
        *,
        stdin: bytes = b"",
        env: Mapping[str, str] | None = None,
        on_line: OnLine | None = None,
        on_kill: OnKill | None = None,
        keep_bytes: int = DEFAULT_KEEP_BYTES,
        become: Become | None = None,
        short: bool = False,
        next_checks: NextChecks | None = None,
    ) -> ExecResult:
        assert not self.forbidden, script
        self.scripts.append(script)
        async with self._started:
            self.exec_count += 1
            self._started.notify_all()
        return await super().exec(
            script,
            stdin=stdin,
            env=env,
            on_line=on_line,
            on_kill=on_kill,
            keep_bytes=keep_bytes,
            become=become,
            short=short,
        )

    async def put_file(
        self,
        path: str,
        data: bytes | Source,
        *,
        mode: int | None = None,
        become: Become | None = None,
    ) -> None:
        self.put_count += 1
        await super().put_file(path, data, mode=mode, become=become)


class Workbench:
    """Runs a module's check and apply, collecting streamed output in ``lines``."""

    def __init__(self, folder: Path, scope: Scope, bus: Bus) -> None:
        self.folder = folder
        self.target = CountedTarget()
        self.lines: list[tuple[Stream, str]] = []
        self._new_line = asyncio.Event()
        names = Names(vars={"who": "Bo"})
        self.ctx = TaskContext(
            review=NO_REVIEW,
            target=self.target,
            task="task",
            scope=scope,
            emit=bus.emit,
            output=self._record_line,
            folder=folder,
            render=lambda text: render_text(text, names),
        )

    def change_context(self, **fields: object) -> None:
        """Give the later calls a context with other ``fields``."""
        self.ctx = replace(self.ctx, **fields)

    async def wait_for_line(self, part: str) -> None:
        """Wait for a line of output that contains ``part``."""
        while not any(part in text for _, text in self.lines):
            self._new_line.clear()
            await self._new_line.wait()

    def _record_line(self, stream: Stream, text: str) -> None:
        self.lines.append((stream, text))
        self._new_line.set()

    async def check(self, module: str, **args: object) -> CheckResult:
        return await BUILTINS[module].module.check(args, self.ctx)

    async def apply(self, module: str, **args: object) -> ApplyResult:
        ctx = self.ctx
        self.change_context(checked_state=None)  # it serves one apply, as in the runner
        return await BUILTINS[module].module.apply(args, ctx)

    async def converge(self, module: str, **args: object) -> CheckResult:
        """Check, apply, and assert convergence. Return the result of the first check."""
        first = await self.check(module, **args)
        assert first.needs_change
        result = await self.apply(module, **args)
        assert "is up to date" not in result.message  # reserved for unchanged tasks
        again = await self.check(module, **args)
        assert not again.needs_change, again
        return first


@asynccontextmanager
async def workbench(folder: Path) -> AsyncGenerator[Workbench]:
    """Open a workbench that reads source files from ``folder``."""
    bus = Bus("test")
    async with RunControl(bus).scope("here/task") as scope:
        bench = Workbench(folder, scope, bus)
        async with bench.target:
            bench.target.reset_counts()
            yield bench
