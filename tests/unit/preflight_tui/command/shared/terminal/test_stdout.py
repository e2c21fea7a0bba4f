"""Buffered writes to a slow reader."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Generator

import pytest

from preflight_tui.command.shared.terminal.stdout import MAX_BACKLOG_BYTES, NonBlockingWriter
from tests.support.waiting import TIMEOUT_S, default_timeout


@pytest.fixture
def pipe() -> Generator[tuple[int, int]]:
    ends = os.pipe()
    try:
        yield ends
    finally:
        for fd in ends:
            os.close(fd)


def read(fd: int, count: int) -> bytes:
    data = b""
    while len(data) < count:
        data += os.read(fd, 65536)
    return data


async def test_backlog_arrives_complete_and_in_order(pipe: tuple[int, int]) -> None:
    stream = NonBlockingWriter(pipe[1])
    out = stream.text("utf-8")
    data = "".join(f"{number} é\n" for number in range(100_000))
    async with default_timeout():
        for start in range(0, len(data), 10_000):
            out.write(data[start : start + 10_000])
            out.flush()
        reading = asyncio.to_thread(read, pipe[0], len(data.encode()))
        received, drained = await asyncio.gather(reading, stream.drain())
    assert received.decode() == data
    assert drained
    assert os.get_blocking(pipe[1])


async def test_large_backlog_is_detected_and_can_be_discarded(
    pipe: tuple[int, int],
) -> None:
    stream = NonBlockingWriter(pipe[1])
    stream.write(b"x" * MAX_BACKLOG_BYTES)
    assert not stream.is_backlogged  # the pipe itself holds some
    stream.write(b"x" * 2_000_000)
    assert stream.is_backlogged
    assert await stream.drain(within_s=0.01) is False
    with pytest.raises(BrokenPipeError):
        stream.write(b"more")


async def test_closed_pipe_fails_the_next_write() -> None:
    reader, writer = os.pipe()
    try:
        stream = NonBlockingWriter(writer)
        stream.write(b"x" * 1_000_000)
        os.close(reader)
        assert await stream.drain(within_s=TIMEOUT_S)
        with pytest.raises(BrokenPipeError):
            stream.write(b"more")
    finally:
        os.close(writer)


async def test_regular_file_has_no_backlog(tmp_path: os.PathLike[str]) -> None:
    path = os.path.join(tmp_path, "out")
    with open(path, "wb") as file:
        stream = NonBlockingWriter(file.fileno())
        stream.write(b"x" * 1_000_000)
        assert not stream.is_backlogged
        assert await stream.drain()
    assert os.path.getsize(path) == 1_000_000
