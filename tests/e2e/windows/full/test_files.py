"""The expensive tests of ``../test_files.py``."""

import asyncio
import os

import pytest

from preflight.errors import TargetError
from preflight.targets.windows.frames import CHUNK_BYTES
from tests.e2e.windows.test_files import pytestmark as pytestmark
from tests.support.streams import (
    MIB,
    DigestSink,
    SlowSink,
    SlowSource,
    digest_of,
    wait_for_listing,
    write_large,
)
from tests.support.waiting import eventually
from tests.support.windows.scripts import assert_responds

SPECIAL_PATH = "C:/ä [1]/it's $x `t`.txt"


async def test_large_files_are_streamed(target, tmp_path, machine):
    digest = write_large(tmp_path / "source", 5 * MIB + 1)
    with (tmp_path / "source").open("rb") as source:
        source.seek(100)  # the whole file is sent, whatever the position
        await target.put_file("C:/large", source)
    assert digest_of(machine.drive / "large") == digest
    sink = DigestSink()
    assert await target.get_file("C:/large", into=sink) == b""
    assert sink.hex() == digest


async def test_round_trip_creates_and_replaces_a_file(target, machine):
    file = machine.drive / "ä [1]" / "it's $x `t`.txt"
    for size in (0, 1, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 1_000_000):
        data = os.urandom(size)
        await target.put_file(SPECIAL_PATH, data, mode=0o600)
        assert file.read_bytes() == data
        assert await target.get_file(SPECIAL_PATH) == data
    assert os.listdir(file.parent) == [file.name]


async def test_errors_name_the_path_and_the_cause(target, machine):
    (machine.drive / "folder").mkdir(parents=True)
    with pytest.raises(TargetError, match=r"can't read .*missing.*: No such file"):
        await target.get_file("C:/missing")
    with pytest.raises(TargetError, match=r"can't read .*folder.*: Is a directory"):
        await target.get_file("C:/folder")
    with pytest.raises(TargetError, match=r"can't write .*folder.*: Is a directory"):
        await target.put_file("C:/folder", b"x" * 10 * MIB)
    await target.put_file("C:/f", b"x" * 101)
    with pytest.raises(TargetError, match="has 101 bytes, more than the 100"):
        await target.get_file("C:/f", limit_bytes=100)
    assert await target.get_file("C:/f", limit_bytes=101) == b"x" * 101


async def test_cancelled_upload_keeps_the_old_file(target, machine):
    folder = machine.drive
    (folder / "f").write_bytes(b"old")
    upload = asyncio.ensure_future(target.put_file("C:/f", SlowSource(b"n" * (100 * MIB))))
    await eventually(lambda: len(os.listdir(folder)) >= 2)
    upload.cancel()
    with pytest.raises(asyncio.CancelledError):
        await upload
    await wait_for_listing(folder, "f")
    assert (folder / "f").read_bytes() == b"old"
    await assert_responds(target)


async def test_cancel_stops_a_download(target, machine):
    write_large(machine.drive / "large", 60 * MIB)
    sink = SlowSink()
    download = asyncio.ensure_future(target.get_file(str(machine.drive / "large"), into=sink))
    await sink.begun.wait()
    download.cancel()
    with pytest.raises(asyncio.CancelledError):
        await download
    assert sink.size < 30 * MIB
    await assert_responds(target)
