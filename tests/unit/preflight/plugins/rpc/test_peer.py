"""The RPC peer over real pipes in one process."""

from __future__ import annotations

import json
import os
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager, suppress

import msgspec
import pytest

from preflight.plugins.rpc.messages import Notification, Request, RpcError
from preflight.plugins.rpc.peer import ConnectionClosedError, Peer
from preflight.plugins.rpc.state import LargeMessage, StateMachine, Violation
from tests.support.loop import in_loop
from tests.support.waiting import default_timeout, yield_to_loop

PIPE_BYTES = 64 * 1024


class RecordingHandler:
    """A handler that records its callbacks in order."""

    def __init__(self) -> None:
        self.events: list[object] = []
        self.bugs: list[Exception] = []
        self.fail: Exception | None = None

    def on_request(self, request: Request) -> None:
        self.events.append(("request", request.id, request.method))
        if self.fail is not None:
            raise self.fail

    def on_notification(self, notification: Notification) -> None:
        self.events.append(("notification", notification.method))
        if self.fail is not None:
            raise self.fail

    def on_violation(self, violation: Violation) -> None:
        self.events.append(("violation", violation.reason))

    def on_large(self, large: LargeMessage) -> None:
        self.events.append(("large", large.method, large.outgoing))

    def on_bug(self, exc: Exception) -> None:
        self.bugs.append(exc)


class Wire:
    """A peer, and the raw other end of its two pipes."""

    def __init__(self, limit: int) -> None:
        self.handler = RecordingHandler()
        read_fd, self.remote_out = os.pipe()
        self.remote_in, write_fd = os.pipe()
        self.fds = {read_fd, write_fd, self.remote_in, self.remote_out}
        for fd in (read_fd, write_fd, self.remote_in):
            os.set_blocking(fd, False)
        self.peer = Peer(read_fd, write_fd, StateMachine(limit=limit), self.handler)

    def send(self, **members: object) -> None:
        """Write a frame to the peer."""
        os.write(self.remote_out, json.dumps({"jsonrpc": "2.0", **members}).encode() + b"\n")

    def read(self) -> bytes:
        """Return the bytes that the peer has written."""
        data = b""
        try:
            while chunk := os.read(self.remote_in, 1 << 20):
                data += chunk
        except BlockingIOError:
            pass
        return data

    def frames(self) -> list[dict[str, object]]:
        """Return the frames that the peer has written."""
        return [json.loads(line) for line in self.read().splitlines()]

    def close_fd(self, fd: int) -> None:
        """Close one of the fds."""
        self.fds.discard(fd)
        os.close(fd)


@asynccontextmanager
async def wire(limit: int = 1_000_000) -> AsyncGenerator[Wire]:
    link = Wire(limit)
    try:
        yield link
    finally:
        link.peer.close()
        for fd in tuple(link.fds):
            link.close_fd(fd)


@in_loop
async def test_call_gives_its_result_or_its_error() -> None:
    async with wire() as link:
        good = link.peer.start("check", b'{"a":1}').response
        bad = link.peer.start("apply", b"{}").response
        await yield_to_loop(5)
        assert [frame["method"] for frame in link.frames()] == ["check", "apply"]
        assert link.peer.waits_for(1)
        link.send(id=2, error={"code": -5, "message": "no"})
        link.send(id=1, result={"b": 2})
        assert msgspec.json.decode(await good) == {"b": 2}
        assert not link.peer.waits_for(1)
        with pytest.raises(RpcError, match="no") as caught:
            await bad
        assert caught.value.code == -5


@in_loop
async def test_abandoned_calls_are_forgotten() -> None:
    async with wire() as link:
        for _ in range(1000):
            call = link.peer.start("check", b"{}")
            link.peer.abandon(call)
            assert call.response.cancelled()
            link.read()
        assert link.peer.machine.pending == ()
        link.send(id=1000, result={})
        await yield_to_loop(5)
        assert link.handler.events == []


@in_loop
async def test_requests_of_the_peer_are_answered_once() -> None:
    async with wire() as link:
        link.send(id=7, method="m")
        link.send(id="a", method="n")
        await yield_to_loop(5)
        assert link.handler.events == [("request", 7, "m"), ("request", "a", "n")]
        link.peer.send_result(7, b"1")
        link.peer.send_result(7, b"2")
        link.peer.send_error("a", -5, "no")
        link.peer.send_error("a", -5, "no")
        assert link.frames() == [
            {"jsonrpc": "2.0", "id": 7, "result": 1},
            {"jsonrpc": "2.0", "id": "a", "error": {"code": -5, "message": "no"}},
        ]


@in_loop
async def test_cancel_jumps_the_queue_between_frames() -> None:
    async with wire() as link:
        call = link.peer.start("first", b"{}")
        link.peer.start("blocks", b'"%b"' % (b"x" * 2 * PIPE_BYTES))
        link.peer.start("waits", b"{}")
        written = link.peer.cancel(call)
        assert not written.done()
        text = link.read()
        while b"waits" not in text:
            await yield_to_loop()
            text += link.read()
        methods = [json.loads(line)["method"] for line in text.splitlines()]
        assert methods == ["first", "blocks", "cancel", "waits"]
        assert written.done()
        link.peer.abandon(call)


@in_loop
async def test_cancel_withdraws_an_unsent_request() -> None:
    async with wire() as link:
        link.peer.start("blocks", b'"%b"' % (b"x" * 2 * PIPE_BYTES))
        call = link.peer.start("check", b"{}")
        other = link.peer.start("apply", b"{}")
        assert link.peer.cancel(call).done()
        with pytest.raises(RpcError, match="never sent"):
            await call.response
        text = b""
        while b"apply" not in text:
            await yield_to_loop()
            text += link.read()
        assert b"check" not in text
        assert b"cancel" not in text
        assert link.peer.machine.pending == (1, other.id)
        link.peer.abandon(other)


@in_loop
async def test_large_frame_is_read_and_written_at_the_same_time() -> None:
    async with wire(limit=10_000_000) as link:
        link.peer.start("big", b'"%b"' % (b"x" * 5_000_000))
        calling = link.peer.start("check", b"{}").response
        await yield_to_loop()
        rest = memoryview(
            json.dumps({"jsonrpc": "2.0", "id": 2, "result": "y" * 5_000_000}).encode() + b"\n"
        )
        os.set_blocking(link.remote_out, False)
        received = 0
        async with default_timeout():
            while not calling.done():
                with suppress(BlockingIOError):
                    rest = rest[os.write(link.remote_out, rest) :] if rest else rest
                received += len(link.read())
                await yield_to_loop()
        assert len(await calling) == 5_000_002
        assert received > 5_000_000


@in_loop
async def test_eof_fails_pending_calls_after_the_last_frame() -> None:
    async with wire() as link:
        first = link.peer.start("check", b"{}")
        second = link.peer.start("check", b"{}")
        os.write(link.remote_out, b'{"jsonrpc":"2.0","id":1,"result":5}')
        link.close_fd(link.remote_out)
        await yield_to_loop(5)
        assert bytes(await first.response) == b"5"
        with pytest.raises(ConnectionClosedError, match="it closed its stdout"):
            await second.response
        assert link.peer.closed == "it closed its stdout"
        with pytest.raises(ConnectionClosedError):
            link.peer.start("check", b"{}")
        link.peer.close()
        assert link.peer.closed == "it closed its stdout"


@in_loop
async def test_write_error_closes_after_draining_input() -> None:
    async with wire() as link:
        call = link.peer.start("check", b"{}")
        link.close_fd(link.remote_in)
        # The response to the first frame fails while the second is still undispatched.
        os.write(link.remote_out, b'[{}]\n{"jsonrpc":"2.0","id":1,"result":5}\n')
        await yield_to_loop(5)
        assert bytes(await call.response) == b"5"
        assert link.peer.closed == "write error: Broken pipe"
        with pytest.raises(ConnectionClosedError, match="write error"):
            link.peer.start("check", b"{}")


@in_loop
async def test_disconnects_a_peer_that_never_reads() -> None:
    async with wire() as link:
        call = link.peer.start("check", b"{}")
        link.peer.start("blocks", b'"%b"' % (b"x" * 2 * PIPE_BYTES))
        for _ in range(10_000):
            link.peer.start("x", b"{}")
        with pytest.raises(ConnectionClosedError, match="closed for writing"):
            link.peer.start("check", b"{}")
        await yield_to_loop(5)
        with pytest.raises(ConnectionClosedError, match="is not reading"):
            await call.response


@in_loop
async def test_end_writing_keeps_reading() -> None:
    async with wire() as link:
        link.peer.start("blocks", b'"%b"' % (b"x" * 2 * PIPE_BYTES))
        link.peer.end_writing()
        link.read()
        link.send(id=7, method="m")
        await yield_to_loop(5)
        assert link.handler.events == [("request", 7, "m")]
        link.peer.send_error(7, 1, "no")
        await yield_to_loop(5)
        assert link.read() == b""


@in_loop
async def test_handler_exception_becomes_an_error_response() -> None:
    async with wire() as link:
        link.handler.fail = KeyError("ours")
        link.send(method="note")
        link.send(id=7, method="m")
        await yield_to_loop(5)
        link.handler.fail = None
        link.send(id=8, method="m")
        await yield_to_loop(5)
        assert len(link.handler.bugs) == 2
        (answer,) = link.frames()
        assert answer["id"] == 7
        assert "-32603" in str(answer)
        assert link.handler.events[-1] == ("request", 8, "m")


@in_loop
async def test_warns_about_size_in_both_directions() -> None:
    async with wire(limit=100) as link:
        link.peer.machine.peer_limit = 100
        link.send(method="note", params="x" * 40)
        link.send(id=7, method="m")
        await yield_to_loop(5)
        link.peer.send_result(7, b'"%b"' % (b"x" * 45))
        call = link.peer.start("check", b'"%b"' % (b"x" * 30))
        assert link.handler.events == [
            ("notification", "note"),
            ("large", "note", False),
            ("request", 7, "m"),
            ("large", "the response to m", True),
            ("large", "check", True),
        ]
        link.send(id=1, result="x" * 100)
        with pytest.raises(RpcError, match="the response to check has 141 bytes, limit 100"):
            await call.response


@in_loop
async def test_trace_sees_every_frame() -> None:
    async with wire() as link:
        seen: list[tuple[str, bytes, int]] = []
        link.peer.trace(lambda direction, frame, size: seen.append((direction, frame, size)))
        call = link.peer.start("check", b"{}")
        sent = link.read()[:-1]
        link.send(id=1, result=5)
        await call.response
        assert seen[0] == ("out", sent, len(sent))
        assert [direction for direction, _, _ in seen] == ["out", "in"]
        assert (json.loads(seen[1][1])["result"], len(seen[1][1])) == (5, seen[1][2])


@in_loop
async def test_drain_reads_only_pending_input() -> None:
    async with wire() as link:
        link.send(method="last words")
        link.peer.drain()
        assert link.handler.events == [("notification", "last words")]
        link.peer.drain()
        link.peer.close("gone")
        link.peer.drain()
        assert link.peer.closed == "gone"


@in_loop
async def test_read_error_closes() -> None:
    handler = RecordingHandler()
    folder = os.open("/", os.O_RDONLY)
    read_fd, write_fd = os.pipe()
    peer = Peer(read_fd, write_fd, StateMachine(), handler)
    os.dup2(folder, read_fd)  # which can't be read
    peer.drain()
    assert peer.closed == "read error: Is a directory"
    for fd in (folder, read_fd, write_fd):
        os.close(fd)


@in_loop
async def test_ignores_a_response_without_a_waiter() -> None:
    async with wire(limit=200) as link:
        call = link.peer.start("check", b"{}")
        link.send(id=1, result=5)
        await call.response
        link.peer.abandon(call)
        assert call.response.done()
        other = link.peer.start("check", b"{}")
        other.response.cancel()
        link.send(id=2, result=5)
        await yield_to_loop(5)
        third = link.peer.start("check", b"{}")
        third.response.cancel()
        link.send(id=3, result="x" * 200)
        await yield_to_loop(5)
        fourth = link.peer.start("check", b"{}")
        fourth.response.cancel()
        link.peer.close()
        assert link.handler.bugs == []
