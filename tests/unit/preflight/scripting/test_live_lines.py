"""An unterminated line is emitted once idle, and never split while it is being written."""

from __future__ import annotations

import asyncio

import pytest

import preflight.scripting.lines
from preflight.scripting.lines import LiveLines
from tests.support.waiting import advance_clock, default_timeout, eventually


@pytest.fixture
def lines(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    monkeypatch.setattr(preflight.scripting.lines, "IDLE_POLL_S", 0.001)
    return []


def reader(lines: list[str], keep_bytes: int = 100) -> LiveLines:
    return LiveLines("out", lambda _stream, text: lines.append(text), keep_bytes)


async def until(lines: list[str], count: int) -> None:
    await eventually(lambda: len(lines) >= count)


async def test_the_last_state_is_shown_once(lines: list[str]) -> None:
    stream = reader(lines)
    for state in (b"1%\r", b"2%\r", b"3%\r"):
        stream.feed(state)
    await until(lines, 1)
    stream.feed(b"4%\r")
    await until(lines, 2)
    stream.feed(b"done\n")
    stream.close()
    assert lines == ["3%", "4%", "done"]
    assert stream.captured == b"1%\r2%\r3%\r4%\rdone\n"


async def test_continuous_progress_emits_complete_updates(
    lines: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(preflight.scripting.lines, "PROGRESS_S", 0.002)
    stream = reader(lines)
    async with default_timeout():
        while len(lines) < 3:
            stream.feed(b" 7% co")
            await asyncio.sleep(0)
            stream.feed(b"pied\r")
            await asyncio.sleep(0)
    stream.feed(b"\nnext\n")
    stream.close()
    assert set(lines[:-1]) == {" 7% copied"}
    assert lines[-1] == "next"


async def test_prompt_is_shown_while_waiting_for_input(lines: list[str]) -> None:
    stream = reader(lines)
    for end in (b"\n", b"\r\n", b"y\n"):
        stream.feed(b"sure? [y/N] ")
        await until(lines, 1)
        stream.feed(end)
        assert lines == ["sure? [y/N] ", *(["y"] if b"y" in end else [])]
        lines.clear()
    stream.feed(b"\nlast")
    stream.close()
    assert lines == ["", "last"]
    assert stream.captured == b"sure? [y/N] \nsure? [y/N] \r\nsure? [y/N] y\n\nlast"


async def test_partial_character_is_held_back(lines: list[str]) -> None:
    stream = reader(lines)
    stream.feed("größ".encode()[:-1])
    await until(lines, 1)
    stream.feed("ß".encode()[1:] + b"e\n")
    assert lines == ["grö", "ße"]


async def test_active_writer_is_not_split_on_a_busy_loop(lines: list[str]) -> None:
    loop = asyncio.get_running_loop()
    began = loop.time()
    loop.time = lambda: began  # keep machine load from triggering extra polls
    stream = reader(lines)
    for _ in range(20):
        stream.feed(b"x" * 10)
        loop.call_soon(stream.feed, b"y")  # arrives before the next poll
        await advance_clock(0.003)
    stream.feed(b"\n")
    assert len(lines) == 1


async def test_row_of_dots_is_not_split_per_dot(lines: list[str]) -> None:
    stream = reader(lines)
    for _ in range(50):
        stream.feed(b".")
        await advance_clock(0.004)
    stream.close()
    assert "".join(lines) == "." * 50
    assert len(lines) < 10


async def test_crlf_ends_a_line(lines: list[str]) -> None:
    stream = reader(lines)
    stream.feed(b"a\r\nb\r\n")
    await advance_clock(0.01)
    stream.close()
    assert lines == ["a", "b"]


async def test_reader_without_callback_only_retains_the_prefix() -> None:
    stream = LiveLines("err", None, 3)
    stream.feed(b"ab\rcd")
    stream.close()
    assert (stream.captured, stream.truncated) == (b"ab\r", True)
