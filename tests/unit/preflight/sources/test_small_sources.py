"""The cache that reads a small source once for all targets."""

import asyncio
import os
import threading
from pathlib import Path

import pytest

from preflight.interfaces.transfers import Transfers
from preflight.sources import small_sources
from preflight.sources.small_sources import SmallSources
from tests.support.small_sources import rewrite_keeping_size_and_time
from tests.support.waiting import TIMEOUT_S


class CountedReader:
    def __init__(self):
        self.names = []

    def __call__(self, path):
        self.names.append(path.name)
        return path.read_bytes()


@pytest.fixture
def read(monkeypatch):
    monkeypatch.setattr(small_sources, "TIMESTAMP_RESOLUTION_S", -1)
    return CountedReader()


@pytest.fixture
def path(tmp_path):
    (tmp_path / "a").write_bytes(b"old")
    return tmp_path / "a"


async def test_all_targets_share_one_reading_until_the_file_changes(path, read):
    sources = SmallSources()
    assert await asyncio.gather(*(sources.read(path, read) for _ in range(20))) == [b"old"] * 20
    assert read.names == ["a"]
    rewrite_keeping_size_and_time(path, b"new")
    assert await sources.read(path, read) == b"new"
    path.unlink()
    with pytest.raises(FileNotFoundError):
        await sources.read(path, read)


async def test_the_next_run_reads_again(path, read):
    for run in (Transfers(), Transfers()):
        await run.sources.read(path, read)
        await run.sources.read(path, read)
    assert read.names == ["a", "a"]


@pytest.mark.parametrize("case", ["just saved", "windows", "large", "proc"])
def test_some_files_are_never_kept(path, read, monkeypatch, case):
    sources = SmallSources()
    with monkeypatch.context() as patch:
        if case == "just saved":
            patch.setattr(small_sources, "TIMESTAMP_RESOLUTION_S", TIMEOUT_S)
        elif case == "windows":
            patch.setattr("sys.platform", "win32")
        elif case == "large":
            os.truncate(path, 4 * 1024 * 1024)
        else:
            path = Path("/proc/uptime")
        sources.get(path, read, len)
        sources.get(path, read, len)
    assert len(read.names) == 2


def test_what_was_used_longest_ago_makes_room(tmp_path, read, monkeypatch):
    monkeypatch.setattr(small_sources, "_MAX_TOTAL_BYTES", 25_000)
    for name in "abc":
        (tmp_path / name).write_bytes(b"x" * 10_000)
    sources = SmallSources()
    for name in "abacab":
        sources.get(tmp_path / name, read, len)
    assert read.names == [*"abcb"]


async def test_a_hanging_share_stalls_neither_the_loop_nor_other_sources(path, read, monkeypatch):
    sources, released, open_now = SmallSources(), threading.Event(), os.open
    (other := path.with_name("b")).write_bytes(b"other")
    await sources.read(path, read)

    def open_slowly(name, *args):
        assert name != path or released.wait(TIMEOUT_S)
        return open_now(name, *args)

    monkeypatch.setattr(os, "open", open_slowly)
    cancelled, *waiting = (asyncio.create_task(sources.read(path, read)) for _ in range(40))
    await asyncio.sleep(0)
    assert await sources.read(other, read) == b"other"
    cancelled.cancel()
    await asyncio.wait([cancelled])
    assert not any(task.done() for task in waiting)
    released.set()
    assert set(await asyncio.gather(*waiting)) == {b"old"}
