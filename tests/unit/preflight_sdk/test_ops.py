"""Queueing, timeouts and cancellation of handle operations."""

from __future__ import annotations

import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from queue import SimpleQueue

import pytest

from preflight_sdk.codec import split
from preflight_sdk.connection import Ops
from preflight_sdk.context import Context
from preflight_sdk.errors import Cancelled, HandleError, MessageTooLarge, OpTimeout
from tests.support.waiting import TIMEOUT_S, wait_until

Frame = dict[str, object]


class Wire:
    """A fake connection that records requests and responds on demand."""

    def __init__(self) -> None:
        self.sent: SimpleQueue[Frame] = SimpleQueue()
        self.ops = Ops(self.send)
        self.refuse = False

    def send(self, method: str, frame: bytes) -> None:
        if self.refuse:
            raise MessageTooLarge(method)
        self.sent.put(json.loads(frame))

    def next(self) -> Frame:
        return self.sent.get(timeout=TIMEOUT_S)

    def answer(self, frame: Frame, result: object) -> bool:
        line = json.dumps({"jsonrpc": "2.0", "id": frame["id"], "result": result}).encode()
        return self.ops.resolve(frame["id"], split(line))


class BackgroundOp(threading.Thread):
    """One op on a thread of its own."""

    def __init__(self, wire: Wire, script: str, ctx: Context, timeout: float | None = None) -> None:
        super().__init__(daemon=True)
        self._args_ = (wire, script, ctx, timeout)
        self.outcome: object = None
        self.start()

    def run(self) -> None:
        wire, script, ctx, timeout = self._args_
        try:
            self.outcome = wire.ops.request("run_command", {"script": script}, ctx, timeout)
        except BaseException as exc:
            self.outcome = exc

    def ended(self) -> object:
        self.join(TIMEOUT_S)
        assert not self.is_alive()
        return self.outcome


def wait_queued(wire: Wire, count: int) -> None:
    wait_until(lambda: len(wire.ops._queue) == count)


def test_sends_operations_one_at_a_time_in_order() -> None:
    wire, ctx = Wire(), Context()
    operations: list[BackgroundOp] = []
    for n in range(4):
        operations.append(BackgroundOp(wire, f"s{n}", ctx))
        wait_queued(wire, n + 1)
    for n in range(4):
        frame = wire.next()
        assert frame["params"] == {"script": f"s{n}"}
        assert frame["id"] == n + 1
        assert wire.sent.empty()
        assert wire.answer(frame, {"n": n})
        assert operations[n].ended() == {"n": n}


def test_cancelled_queued_op_sends_nothing() -> None:
    wire, ctx, other = Wire(), Context(), Context()
    first = BackgroundOp(wire, "first", ctx)
    frame = wire.next()
    second = BackgroundOp(wire, "second", other)
    wait_queued(wire, 2)
    third = BackgroundOp(wire, "third", ctx)
    wait_queued(wire, 3)
    other.cancel()
    assert isinstance(second.ended(), Cancelled)
    assert wire.sent.empty()
    wire.answer(frame, {})
    assert first.ended() == {}
    wire.answer(wire.next(), {"third": 1})
    assert third.ended() == {"third": 1}


def test_queued_op_that_times_out_sends_nothing() -> None:
    wire, ctx = Wire(), Context()
    BackgroundOp(wire, "first", ctx)
    wire.next()
    second = BackgroundOp(wire, "second", ctx, 0.01)
    assert isinstance(second.ended(), OpTimeout)
    assert wire.sent.empty()


def test_answer_before_the_cancel_wins() -> None:
    wire, ctx = Wire(), Context()
    first = BackgroundOp(wire, "first", ctx)
    wire.answer(wire.next(), {"a": 1})
    ctx.cancel()
    assert first.ended() == {"a": 1}
    assert wire.sent.empty()


def test_cancel_notifies_the_host_and_tolerates_a_late_response() -> None:
    wire, ctx = Wire(), Context()
    first = BackgroundOp(wire, "first", ctx)
    frame = wire.next()
    ctx.cancel()
    assert isinstance(first.ended(), Cancelled)
    assert wire.next() == {"jsonrpc": "2.0", "method": "cancel", "params": {"id": frame["id"]}}
    assert wire.answer(frame, {}), "a late response is expected"
    assert not wire.answer(frame, {}), "a second one is not"


def test_timed_out_op_gets_a_grace_period() -> None:
    wire, ctx = Wire(), Context()
    turn = wire.ops.turn(ctx, 0.01, {})
    assert turn.grace_s == 0.01
    turn.grace_s = 300
    second = BackgroundOp(wire, "second", ctx)
    with ThreadPoolExecutor() as pool:
        first = pool.submit(wire.ops.exchange, "run_command", {}, turn)
        frame = wire.next()
        assert wire.next()["method"] == "cancel"
        wait_until(lambda: turn.deadline > time.monotonic())
        assert not first.done()
        assert wire.answer(frame, {})
        assert isinstance(first.exception(TIMEOUT_S), OpTimeout)
    assert wire.sent.empty()
    turn.end()
    assert wire.next()["params"] == {"script": "second"}
    ctx.cancel()
    second.ended()


def test_failed_send_releases_the_queue() -> None:
    wire, ctx = Wire(), Context()
    wire.refuse = True
    with pytest.raises(MessageTooLarge):
        wire.ops.request("put_file", {}, ctx, None)
    wire.refuse = False
    following = BackgroundOp(wire, "next", ctx)
    wire.answer(wire.next(), {})
    assert following.ended() == {}


def test_failing_without_an_id_fails_the_oldest() -> None:
    wire, ctx = Wire(), Context()
    first = BackgroundOp(wire, "first", ctx)
    wire.next()
    assert wire.ops.fail(None, HandleError("too large"))
    assert str(first.ended()) == "too large"
    assert not wire.ops.fail(None, HandleError("nobody is left"))


@pytest.mark.parametrize("key", [True, 1.0, "1", None, [1]])
def test_only_known_integer_ids_resolve_an_op(key: object) -> None:
    wire, ctx = Wire(), Context()
    first = BackgroundOp(wire, "first", ctx)
    frame = wire.next()
    assert not wire.ops.resolve(key, split(b'{"id":1,"result":{}}'))
    wire.answer(frame, {"right": 1})
    assert first.ended() == {"right": 1}


@pytest.mark.parametrize(
    ("error", "code", "text"),
    [
        ({"code": -32000, "message": "no route"}, -32000, "no route"),
        ({"code": -32020, "message": "too large"}, -32020, "too large"),
        ({"code": "x"}, -32000, "the host returned the error"),
        ("boom", -32000, "the host returned the error 'boom'"),
    ],
)
def test_error_of_any_shape_is_a_handle_error(error: object, code: int, text: str) -> None:
    wire, ctx = Wire(), Context()
    first = BackgroundOp(wire, "first", ctx)
    frame = wire.next()
    line = json.dumps({"jsonrpc": "2.0", "id": frame["id"], "error": error}).encode()
    wire.ops.resolve(frame["id"], split(line))
    failure = first.ended()
    assert isinstance(failure, HandleError)
    assert isinstance(failure, MessageTooLarge) is (code == -32020)
    assert failure.code == code
    assert text in str(failure)
