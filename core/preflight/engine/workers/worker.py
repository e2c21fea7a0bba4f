"""The worker process, which runs targets without a record or a console.

``python -m preflight.engine.workers.worker`` reads messages from stdin and writes to stdout.
"""

from __future__ import annotations

import asyncio
import gc
import logging
import os
import pickle
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator, Mapping
from typing import BinaryIO, NoReturn, cast

import msgspec

from preflight.control import RunControl
from preflight.engine.workers.messages import (
    Begin,
    Call,
    Cancel,
    CheckHealth,
    Crash,
    FromWorker,
    HealthDone,
    Hide,
    Method,
    Reply,
    ShowWire,
    Start,
    ToWorker,
    WorkerSetup,
    decode_to_worker,
    encode,
)
from preflight.events import Event, debug_log
from preflight.events.bus import Bus
from preflight.plugins.trace import WireTrace
from preflight.run.scheduling.barriers import Stage
from preflight.run.scheduling.content import Content
from preflight.run.scheduling.limiter import Slot
from preflight.run.state.model import UnfinishedWork
from preflight.run.target.target_run import TargetRun
from preflight.system.processes import kill_all

Send = Callable[[FromWorker | Event], None]

_log = logging.getLogger("preflight.engine.workers.worker")  # __name__ is "__main__"


class Worker:
    """Runs the targets that the main process assigns to it."""

    def __init__(self, setup: WorkerSetup, send: Send) -> None:
        self._send = send
        self._strict = setup.config.settings.fail_fast
        bus = Bus(setup.config.run.id)
        bus.add_sink(send)

        def hide(secret: str) -> None:
            bus.hide(secret)
            send(Hide(secret=secret))

        for secret in setup.secrets:
            bus.hide(secret)
        setup.config.vault.mask_with(hide)
        self._control = RunControl(bus)
        self._trace = WireTrace(None, emit=bus.emit, mask=bus.mask)
        self._main = _MainProcess(setup.config.tracked_tasks, send)
        context = setup.config.create_context(bus, self._control, self._trace, hide, self._main)
        self._runs = {plan.host.name: TargetRun(plan, context) for plan in setup.plans}

    async def serve(self, messages: asyncio.Queue[ToWorker]) -> None:
        """Handle messages from the main process until this process exits."""
        async with asyncio.TaskGroup() as group:
            while True:
                match await messages.get():
                    case Begin(target=target):
                        group.create_task(self._run_target(target), name=target)
                    case CheckHealth(target=target):
                        group.create_task(self._check_health(target), name=target)
                    case Cancel(path=path, by=by, kill=kill):
                        self._control.cancel(path, by, kill=kill)
                    case Reply() as reply:
                        self._main.resolve(reply)
                    case ShowWire():
                        self._trace.enable()
                    case Start():
                        pass  # sent only once, and read by main()

    async def _run_target(self, target: str) -> None:
        _log.debug("starting target %s", target)
        scheduler = _RemoteScheduler(target, self._main)
        try:
            async with Slot(scheduler, scheduler, strict=self._strict) as slot:
                await self._runs[target].run(slot, scheduler)
        except Exception as exc:  # an internal error must not stop the other targets
            self._report_crash(target, exc)

    async def _check_health(self, target: str) -> None:
        try:
            await self._runs[target].check_health()
        except Exception as exc:  # as above
            self._report_crash(target, exc)
        else:
            self._send(HealthDone(target=target))

    def _report_crash(self, target: str, exc: Exception) -> None:
        error = f"{type(exc).__name__}: {exc}"
        self._send(Crash(target=target, error=error, detail=traceback.format_exc()))


class _MainProcess:
    """Makes calls to the main process, and is the proxy for its state store."""

    def __init__(self, tracked_tasks: frozenset[str], send: Send) -> None:
        self.send = send
        self.tracked_tasks = tracked_tasks
        self._replies: dict[Call, asyncio.Future[object]] = {}

    async def call(
        self, method: Method, target: str, task: str = "", limit: int = 0, data: bytes = b""
    ) -> object:
        return await self._ask(
            Call(method=method, target=target, task=task, limit=limit, data=data)
        )

    async def _ask(self, call: Call) -> object:
        future = self._replies[call] = asyncio.Future[object]()
        self.send(call)
        return await future

    def resolve(self, reply: Reply) -> None:
        """Resume the task that waits for ``reply``, unless it was cancelled."""
        future = self._replies.pop(reply.call, None)
        if future is not None and not future.done():
            future.set_result(reply.result)

    async def before_check(
        self, target: str, task: str, items: Mapping[int, str], paths: Mapping[int, str]
    ) -> None:
        await self._ask(_call_with_items("before_check", target, task, items, paths))

    async def before_change(
        self, target: str, task: str, items: Mapping[int, str], paths: Mapping[int, str]
    ) -> str:
        if task not in self.tracked_tasks:
            return ""
        call = _call_with_items("before_change", target, task, items, paths)
        return str(await self._ask(call) or "")

    async def adopt(self, target: str, handler: str) -> dict[str, list[str]] | None:
        return cast("dict[str, list[str]] | None", await self.call("adopt", target, handler))

    async def due_items(self, target: str, handler: str) -> list[str]:
        return cast("list[str]", await self.call("due_items", target, handler))

    async def unfinished(self, target: str) -> UnfinishedWork:
        return msgspec.convert(await self.call("unfinished", target), UnfinishedWork)


def _call_with_items(
    method: Method, target: str, task: str, items: Mapping[int, str], paths: Mapping[int, str]
) -> Call:
    return Call(
        method=method,
        target=target,
        task=task,
        items=tuple(items.items()),
        paths=tuple(paths.items()),
    )


class _RemoteScheduler:
    """One target's proxy for the ``Limiter`` and the ``BarrierGroup`` of the main process."""

    def __init__(self, target: str, main: _MainProcess) -> None:
        self._target = target
        self._main = main

    async def acquire(self, *, resuming: bool = False) -> None:
        if resuming:  # the first slot is granted with Begin
            await self._main.call("acquire", self._target)

    def release(self) -> None:
        self._main.send(Call(method="release", target=self._target))

    async def admit(self, target: str, stage: Stage) -> bool:
        return bool(await self._main.call("admit", target, stage))

    async def offer(self, target: str, content: Content) -> bool:
        return bool(await self._main.call("offer", target, data=msgspec.json.encode(content)))

    async def edited_source(self, target: str, key: str, sources: Mapping[str, str]) -> str:
        data = msgspec.json.encode(sources)
        return str(await self._main.call("edited_source", target, key, data=data))

    def arrive(self, target: str, key: str) -> None:
        self._main.send(Call(method="arrive", target=target, task=key))

    async def wait(self, key: str) -> None:
        await self._main.call("wait", self._target, key)

    async def take_turn(self, target: str, key: str, limit: int) -> None:
        await self._main.call("take_turn", target, key, limit)

    def end_turn(self, target: str, key: str) -> None:
        self._main.send(Call(method="end_turn", target=target, task=key))


class _Output:
    """The pipe to the main process."""

    def __init__(self, fd: int) -> None:
        self._fd = fd
        self._lock = threading.Lock()

    def send(self, message: FromWorker | Event) -> None:
        self._write(encode(message))

    def send_heartbeats(self) -> NoReturn:
        """Send an empty line every second, by which the main process tells busy from frozen."""
        while True:
            self._write(b"\n")
            time.sleep(1)

    def _write(self, data: bytes) -> None:
        unsent = memoryview(data)
        try:
            with self._lock:
                while unsent:
                    unsent = unsent[os.write(self._fd, unsent) :]
        except OSError:
            _exit_now()


class _Input:
    """The pipe from the main process, on which empty lines are heartbeats."""

    def __init__(self, stream: BinaryIO) -> None:
        self._stream = stream
        self._line_count = 0

    def messages(self) -> Iterator[ToWorker]:
        for line in self._stream:
            self._line_count += 1
            if line.endswith(b"\n") and line != b"\n":  # a partial line: its writer has died
                yield decode_to_worker(line)

    def exit_when_silent(self, limit_s: float) -> NoReturn:
        """Exit after ``limit_s`` without a line. The first may take longer, while others start."""
        seen, silent_s = 0, -2 * limit_s
        while silent_s < limit_s:
            time.sleep(1)
            seen, silent_s = self._line_count, silent_s + 1 if seen == self._line_count else 0
        _exit_now()


def main() -> None:
    """Run the worker until its stdin closes, or is silent for the seconds in the argument."""
    output_fd = os.dup(sys.stdout.fileno())
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())  # keep stray prints out of the protocol
    output = _Output(output_fd)
    threading.Thread(target=output.send_heartbeats, daemon=True).start()
    stdin = _Input(sys.stdin.buffer)
    if sys.argv[1:]:
        limit_s = float(sys.argv[1])
        threading.Thread(target=stdin.exit_when_silent, args=(limit_s,), daemon=True).start()
    incoming = stdin.messages()
    start = next(incoming, None)
    if not isinstance(start, Start):
        return  # the parent exited, or is not an engine
    setup: WorkerSetup = pickle.loads(start.setup)
    debug_log.configure(debug=setup.debug)
    os.chdir(setup.folder)
    gc.freeze()
    gc.set_threshold(700)  # startup is over: collect garbage normally again
    asyncio.run(_serve(setup, incoming, output))


async def _serve(setup: WorkerSetup, incoming: Iterator[ToWorker], output: _Output) -> None:
    messages: asyncio.Queue[ToWorker] = asyncio.Queue()
    loop = asyncio.get_running_loop()

    def listen() -> None:
        for message in incoming:
            loop.call_soon_threadsafe(messages.put_nowait, message)
        _exit_now()

    worker = Worker(setup, output.send)
    # A thread notices the main process's exit even while the event loop is busy.
    threading.Thread(target=listen, daemon=True).start()
    await worker.serve(messages)


def _exit_now() -> NoReturn:
    """Exit immediately. As after a kill, the guards on the targets stop any running commands."""
    kill_all()
    os._exit(0)


if __name__ == "__main__":
    main()
