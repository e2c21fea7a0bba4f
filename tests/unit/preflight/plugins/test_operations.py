"""Ordering and validation in the operation server."""

from __future__ import annotations

import asyncio
from pathlib import Path

import msgspec
import pytest

from preflight.control import CancelRequest, RunControl
from preflight.events.bus import Bus
from preflight.interfaces.module import TaskContext
from preflight.interfaces.review_gate import NO_REVIEW
from preflight.plugins.activity import Activity
from preflight.plugins.operations import OperationServer
from preflight.plugins.rpc.messages import INVALID_PARAMS, OP_FAILED, Id, Request
from preflight.plugins.rpc.state import StateMachine
from preflight.targets.local.target import LocalTarget
from tests.support.waiting import default_timeout, yield_to_loop


class CancelledCall:
    """A call that was cancelled before the plugin has been notified."""

    def __init__(self, group: asyncio.TaskGroup) -> None:
        self.errors: list[tuple[Id, int]] = []
        self.results: list[Id] = []
        self.machine = StateMachine()
        self.ops = OperationServer(
            group,
            peer=self,
            on_bug=lambda exc: None,
            activity=Activity("demo", "one", lambda event: None),
        )
        bus = Bus("r")
        scope = self.scope = RunControl(bus).scope("one/t")
        ctx = TaskContext(
            review=NO_REVIEW,
            target=LocalTarget("one"),
            task="t",
            scope=scope,
            emit=bus.emit,
            output=lambda stream, text: None,
            folder=Path(),
        )
        self.ops.bind(ctx)
        scope.request = CancelRequest(path="one/t", by="operator", at=0.0)

    async def send_result(self, id: Id, result: bytes) -> None:
        self.results.append(id)
        await yield_to_loop()

    def send_error(self, id: Id, code: int, message: str, kind: str = "") -> None:
        self.errors.append((id, code))

    def start_operation(self, id: int) -> None:
        self.ops.start(Request(id, "run_command", msgspec.Raw(b'{"script":"true"}')))


async def test_rejection_never_overtakes_the_cancel() -> None:
    async with asyncio.TaskGroup() as group:
        call = CancelledCall(group)
        call.start_operation(7)
        assert call.errors == []
        call.ops.mark_cancel_sent()
        assert call.errors == [(7, OP_FAILED)]
        call.scope.kill.set()  # without a kill, the next one would be clean-up
        call.start_operation(8)
        assert call.errors[1:] == [(8, OP_FAILED)]
        assert not call.ops.running


async def test_deferred_operations_are_rejected_when_the_call_ends() -> None:
    async with asyncio.TaskGroup() as group:
        call = CancelledCall(group)
        call.start_operation(7)
        call.ops.bind(None)
        assert call.errors == [(7, OP_FAILED)]


@pytest.mark.parametrize("name", ["../x", "a/../../x", "/x", "a//b", "", ".", "a\0b"])
async def test_put_folder_rejects_escaping_paths(name: str) -> None:
    async with asyncio.TaskGroup() as group:
        call = CancelledCall(group)
        call.scope.request = None
        encoded = msgspec.json.encode({"path": "/p", "source": "/s", "names": ["a/b..c", name]})
        call.ops.start(Request(7, "put_folder", msgspec.Raw(encoded)))
        await call.ops.wait()
    assert call.errors == [(7, INVALID_PARAMS)]


async def test_id_can_be_reused_immediately() -> None:
    """The plugin may reuse the id before the first operation's task has ended."""
    async with default_timeout(), asyncio.TaskGroup() as group:
        call = CancelledCall(group)
        call.scope.request = None
        call.start_operation(1)
        while not call.results:
            await yield_to_loop()
        call.start_operation(1)
        await call.ops.wait()
        assert (call.results, call.errors, call.ops.running) == ([1, 1], [], False)
