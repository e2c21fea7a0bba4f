"""Workers that run as local child processes."""

from __future__ import annotations

import asyncio
import sys
from asyncio.subprocess import PIPE, Process
from collections.abc import AsyncGenerator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from typing import TYPE_CHECKING

from preflight.engine.workers.messages import WorkerSetup, encode_setup
from preflight.engine.workers.plans import PlanWriter
from preflight.engine.workers.pool import WorkerPool, WorkerSpec
from preflight.plan.planner import TargetPlan
from preflight.run.context import RunContext
from preflight.system.process_groups import OWN_GROUP
from preflight.system.processes import describe_exit
from preflight.system.spawn import module_command
from preflight.targets import import_transports

if TYPE_CHECKING:
    from preflight.system.fork import ForkedProcess

_CHUNK_BYTES = 256 * 1024
_STOP_TIMEOUT_S = 5.0  # a worker exits at once unless the machine is overloaded


class ProcessChannel:
    """The pipes to one worker."""

    def __init__(self, process: Process | ForkedProcess) -> None:
        self._process = process

    @classmethod
    async def open(cls, idle_timeout_s: float = 0) -> ProcessChannel:
        """Start a worker, which with a timeout needs heartbeats. Raises ``OSError``."""
        argv = [*module_command("preflight.engine.workers.worker")]
        argv += [str(idle_timeout_s)] if idle_timeout_s else []
        # Its own process group keeps Ctrl-C away from the worker while it starts.
        group = None if sys.platform == "win32" else 0
        return cls(
            await asyncio.create_subprocess_exec(
                *argv, stdin=PIPE, stdout=PIPE, process_group=group, creationflags=OWN_GROUP
            )
        )

    def send(self, data: bytes) -> None:
        """Send lines, or discard them if the worker has exited."""
        if self._process.stdin is not None and not self._process.stdin.is_closing():
            self._process.stdin.write(data)

    async def pump(self) -> None:
        """Do nothing, because asyncio flushes the pipe."""

    async def receive(self) -> bytes:
        """Return the next chunk from the worker, or empty bytes once it has exited."""
        return await self._process.stdout.read(_CHUNK_BYTES) if self._process.stdout else b""

    def abandon(self) -> None:
        with suppress(ProcessLookupError):
            self._process.kill()

    async def close(self) -> str:
        if self._process.stdin is not None:
            self._process.stdin.close()  # which makes the worker exit
        try:
            async with asyncio.timeout(_STOP_TIMEOUT_S):
                await self._process.wait()
        except TimeoutError:
            self.abandon()
            await self._process.wait()
        return describe_exit(self._process.returncode)


@asynccontextmanager
async def local_pool(
    count: int,
    setup: WorkerSetup,
    plans: Sequence[TargetPlan],
    context: RunContext,
    *,
    may_fork: bool,
) -> AsyncGenerator[WorkerPool]:
    """Start ``count`` local workers that can each run any target, or raise ``OSError``."""
    start = encode_setup(setup)
    trial = PlanWriter()
    for plan in plans:
        trial.message(plan)  # a RecursionError must come while the run can still do without workers
    targets = frozenset(plan.host.name for plan in plans)
    specs: list[WorkerSpec] = []
    async with AsyncExitStack() as on_error:
        for _ in range(count):
            channel = await _open_channel(plans, may_fork=may_fork)
            on_error.push_async_callback(channel.close)
            specs.append(WorkerSpec(channel, start, targets))
        on_error.pop_all()
    async with WorkerPool(specs, context) as pool:
        await pool.wait_until_ready()
        yield pool


async def _open_channel(plans: Sequence[TargetPlan], *, may_fork: bool) -> ProcessChannel:
    """Fork a worker where that is safe, and otherwise start a new interpreter."""
    if sys.platform == "linux" and may_fork:
        from preflight.engine.workers import worker
        from preflight.system.fork import can_fork, fork

        import_transports({plan.host.transport for plan in plans})  # once for all workers
        if can_fork():
            return ProcessChannel(await fork(worker.main))
    return await ProcessChannel.open()
