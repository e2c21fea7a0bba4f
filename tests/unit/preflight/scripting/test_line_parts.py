"""The parts of a slowly written line join again, and join nothing else."""

from __future__ import annotations

import pytest

from preflight.events import Line, TaskOutput, encode
from preflight.scripting.lines import MAX_LINE_BYTES, LineReader
from tests.support.shown_lines import ShownLines


def write(reader: LineReader, *chunks: str) -> None:
    """Write each chunk, and pause after it."""
    for chunk in chunks:
        reader.feed(chunk.encode())
        reader.flush_partial()


@pytest.mark.parametrize(
    ("chunks", "texts", "lines"),
    [
        (["a... ", "ok\nb\n"], ["a... ", "ok", "b"], ["a... ok", "b"]),
        (["a", "\n", "b"], ["a", "b"], ["a", "b"]),
        (["a", "\r", "\n", "b"], ["a", "", "b"], ["a", "b"]),
        (["\r1%", "\r2%", "\rdone\n"], ["1%", "2%", "done"], ["done"]),
        (["1%\r", "2%\r", "\n", "b"], ["1%", "2%", "b"], ["2%", "b"]),
        (["  1%\r ", " 2%"], ["  1%", " 2%"], ["  2%"]),
        (["1%", "\r\x1b[32m", "2%"], ["1%", "\x1b[32m", "2%"], ["2%"]),
        (["100%", "\r\x1b[0m\n"], ["100%", "\x1b[0m"], ["100%"]),
        (["copying", "\r\x1b[Kdone\n"], ["copying", "\x1b[Kdone"], ["done"]),
    ],
)
async def test_events_keep_the_pieces_and_the_log_joins_them(chunks, texts, lines) -> None:
    shown = ShownLines()
    write(LineReader("out", shown, 0), *chunks)
    assert (shown.texts, shown.lines) == (texts, lines)


def test_line_that_comes_whole_is_stored_as_before() -> None:
    stored = encode(TaskOutput(lines=[Line("out", "a")]))
    assert stored == b'{"type":"task_output","lines":[{"stream":"out","text":"a"}]}\n'


async def test_streams_commands_and_notes_never_join() -> None:
    shown = ShownLines()
    out, err, other = (LineReader(stream, shown, 0) for stream in ("out", "err", "out"))
    for end in ("1", "2"):
        write(out, f"a{end}")
        write(err, f"b{end}")
        write(other, f"c{end}")
        shown("err", "note")
    out.close()
    write(LineReader("out", shown, 0), "next")
    assert shown.lines == shown.buffer.tail == ["a1a2", "b1b2", "c1c2", "note", "note", "next"]


async def test_full_line_is_continued_on_the_next() -> None:
    shown, half = ShownLines(), "x" * (MAX_LINE_BYTES // 2)
    write(LineReader("out", shown, 0), half, half, "y", "z\n", f"{half}\r", f"{half}\r", half)
    assert shown.lines == [half * 2, "yz", half]


async def test_tail_has_last_states_and_takes_back_a_line_that_is_continued() -> None:
    shown = ShownLines()
    out, err = LineReader("out", shown, 0), LineReader("err", shown, 0)
    write(err, "Testing... ")
    write(out, "line\n" * 30, "1%\r2%\r3%\r\n")
    write(err, "WO", "RN\n")
    assert shown.buffer.tail == [*["line"] * 18, "3%", "Testing... WORN"]


@pytest.mark.parametrize("size", [1, 3, 9])
@pytest.mark.parametrize("is_interrupted", [False, True])
async def test_joined_parts_never_show_a_secret(size: int, is_interrupted: bool) -> None:
    shown, secret = ShownLines(), "correct-horse-battery"
    shown.bus.hide(secret)
    reader = LineReader("out", shown, 0)
    write(reader, "key: ")
    for start in range(0, len(secret), size):
        write(reader, secret[start : start + size])
        if is_interrupted:
            shown("out", "another command")
    for line in (shown.lines[0], *(line for line in shown.buffer.tail if "key" in line)):
        visible = line.replace("*", "")
        assert f"key: {secret[: 7 if is_interrupted else 3]}".startswith(visible)
        assert line.endswith("******")
