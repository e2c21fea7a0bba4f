"""A worker's stand-ins for the main process's state store, limiter, barriers and operator."""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Callable, Collection, Mapping
from typing import cast

import msgspec
from msgspec.structs import replace

from preflight.engine.workers.messages import Call, Reply
from preflight.interfaces.neighbours import AppliedItem
from preflight.notes.answers import NotedHandler
from preflight.notes.storage import Due
from preflight.run.rollout.gate import Answer, FirstCheckResult, Sources, Stage, TaskChange
from preflight.run.state.model import UnfinishedWork
from preflight.run.sudo.messages import OnReply, SudoNeed, SudoReply, SudoResult


class Caller:
    """Sends calls to the main process, and matches its replies to them."""

    def __init__(self, send: Callable[[Call], None]) -> None:
        self.send = send
        self._ids = itertools.count(1)
        self._replies: dict[int, asyncio.Future[object]] = {}

    async def ask(self, call: Call) -> object:
        """Return the result of a call. A cancel also cancels it in the main process."""
        call = replace(call, id=next(self._ids))
        reply = self._replies[call.id] = asyncio.Future[object]()
        self.send(call)
        try:
            return await reply
        except asyncio.CancelledError:
            self.send(Call("withdraw", call.target, id=call.id))
            raise
        finally:
            del self._replies[call.id]

    def resolve(self, reply: Reply) -> None:
        """Resume the task that waits for ``reply``, unless it was cancelled."""
        future = self._replies.get(reply.id)
        if future is not None and not future.done():
            future.set_result(reply.result)


class RemoteState:
    """The ``StateStore`` of a worker."""

    def __init__(self, tracked_tasks: frozenset[str], main: Caller) -> None:
        self.tracked_tasks = tracked_tasks
        self._main = main

    async def before_check(
        self, target: str, task: str, items: Mapping[int, str], paths: Mapping[int, str]
    ) -> None:
        await self._main.ask(Call("before_check", target, task, items=items, paths=paths))

    async def before_change(
        self, target: str, task: str, items: Mapping[int, str], paths: Mapping[int, str]
    ) -> str:
        if task not in self.tracked_tasks and not paths:
            return ""
        call = Call("before_change", target, task, items=items, paths=paths)
        return str(await self._main.ask(call) or "")

    async def wait_for_record(self, target: str) -> None:
        await self._main.ask(Call("wait_for_record", target))

    async def found_done(self, target: str, task: str, items: Mapping[int, str]) -> None:
        await self._main.ask(Call("found_done", target, task, items=dict(items)))

    async def adopt(
        self, target: str, handler: str, noted: NotedHandler
    ) -> dict[str, list[str]] | None:
        causes = await self._main.ask(Call("adopt", target, handler, noted=noted))
        return cast("dict[str, list[str]] | None", causes)

    async def due_items(self, target: str, handler: str) -> list[str]:
        return cast("list[str]", await self._main.ask(Call("due_items", target, handler)))

    async def applied_by_others(self, target: str, task: str) -> list[AppliedItem]:
        items = await self._main.ask(Call("applied_by_others", target, task))
        return msgspec.convert(items, list[AppliedItem])

    async def triggers(self, target: str) -> list[Due]:
        left = await self._main.ask(Call("triggers", target))
        return msgspec.convert(left, list[Due])

    async def unfinished(self, target: str) -> UnfinishedWork:
        return msgspec.convert(await self._main.ask(Call("unfinished", target)), UnfinishedWork)


class RemoteWaiting:
    """The ``Waiting`` of a worker."""

    def __init__(self, main: Caller) -> None:
        self._main = main

    async def release(self, target: str) -> None:
        await self._main.ask(Call("release_target", target))

    async def claim(self, target: str) -> str:
        return str(await self._main.ask(Call("claim_target", target)) or "")

    async def before_lock_wait(self, target: str) -> None:
        await self._main.ask(Call("before_lock_wait", target))

    async def objection(self, target: str) -> str:
        return str(await self._main.ask(Call("objection", target)) or "")

    async def claim_unchanged(self, targets: Collection[str]) -> set[str]:
        raise AssertionError("a rollout is driven by the main process")


class RemoteOperator:
    """The ``Operator`` of a worker, for sudo passwords."""

    def __init__(self, send: Callable[[SudoNeed | SudoResult], None]) -> None:
        self._send = send
        self._waiting: dict[str, OnReply] = {}

    def need(self, need: SudoNeed, on_reply: OnReply) -> None:
        self._waiting[need.target] = on_reply
        self._send(need)

    def resolve(self, reply: SudoReply) -> None:
        """Pass on the main process's reply."""
        if on_reply := self._waiting.pop(reply.target, None):
            on_reply(reply)

    def result(self, result: SudoResult) -> None:
        self._send(result)

    async def close(self) -> None:
        pass


class RemoteScheduler:
    """The ``Limiter``, the ``BarrierGroup`` and the ``Gate`` of one target in a worker."""

    def __init__(self, target: str, main: Caller) -> None:
        self._target = target
        self._main = main

    async def acquire(self, *, resuming: bool = False) -> None:
        if resuming:  # the first slot is granted with Begin
            await self._main.ask(Call("acquire", self._target))

    def release(self) -> None:
        self._main.send(Call("release", self._target))

    async def admit(self, target: str, stage: Stage) -> bool:
        return bool(await self._main.ask(Call("admit", target, stage=stage)))

    async def report(self, target: str, first_check: FirstCheckResult) -> bool:
        return bool(await self._main.ask(Call("report", target, first_check=first_check)))

    async def begin(self, target: str, sources: Sources) -> bool:
        return bool(await self._main.ask(Call("begin", target, sources=sources)))

    async def may_await_change(self, target: str) -> bool:
        return bool(await self._main.ask(Call("may_await_change", target)))

    async def ask(self, target: str, change: TaskChange, sources: Sources) -> Answer:
        call = Call("ask", target, change=change, sources=sources)
        return cast("Answer", await self._main.ask(call))

    def arrive(self, target: str, key: str) -> None:
        self._main.send(Call("arrive", target, key))

    async def wait(self, key: str) -> None:
        await self._main.ask(Call("wait", self._target, key))

    async def take_turn(self, target: str, key: str, limit: int) -> None:
        await self._main.ask(Call("take_turn", target, key, limit=limit))

    def end_turn(self, target: str, key: str) -> None:
        self._main.send(Call("end_turn", target, key))
