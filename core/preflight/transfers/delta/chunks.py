"""Chunk lists, and the ranges that two of them have in common.

A list is a header and one record for each chunk. Targets keep lists across releases, so another
layout, hash or way of cutting needs another ``_MAGIC``.
"""

from __future__ import annotations

import struct
import zlib
from collections.abc import Iterator
from typing import NamedTuple, cast

from preflight.system import packed
from preflight.system.threads import stop_if_cancelled

_MAGIC = b"pfc2"
_HEADER = struct.Struct("<4s32sIII")  # magic, file's SHA-256, chunk size, records' length and CRC
_RECORD = struct.Struct("<I8s")  # length, XXH3; the SHA-256 of the file exposes a collision
_GIB = 1024**3
# By the size of the file. Larger chunks keep a list short, but hide more of what is unchanged.
_CHUNK_BYTES = {0: 4096, _GIB // 32: 8192, _GIB // 2: 65536, 16 * _GIB: 524288}


class Range(NamedTuple):
    """The next ``size`` bytes of a new file, and where the old file has them, if at all."""

    size: int
    old_start: int | None


def chunk_bytes_for(file_bytes: int) -> int:
    return max(size for least, size in _CHUNK_BYTES.items() if file_bytes >= least)


def chunk_bytes_of(chunk_list: bytes) -> int:
    return _HEADER.unpack_from(chunk_list)[2]


def list_chunks(path: str, sha256: str, chunk_bytes: int) -> bytes:
    """Return the chunk list of a file. Blocks, and raises ``OSError``."""
    from pyfastcdc import BinaryStreamReader, FastCDC  # a bundle lacks both, and never comes here
    from xxhash import xxh3_64_digest

    records = bytearray()
    with packed.open_file(path) as file:
        for chunk in FastCDC(chunk_bytes).cut_stream(cast("BinaryStreamReader", file)):
            stop_if_cancelled()
            records += _RECORD.pack(chunk.length, xxh3_64_digest(chunk.data))
    digest, checksum = bytes.fromhex(sha256), zlib.crc32(records)
    return _HEADER.pack(_MAGIC, digest, chunk_bytes, len(records), checksum) + records


def split_lists(joined: bytes) -> Iterator[tuple[str, bytes]]:
    """Yield each intact list with the SHA-256 of its file."""
    position = 0
    while 0 <= (start := joined.find(_MAGIC, position)) <= len(joined) - _HEADER.size:
        _, digest, chunk_bytes, length, checksum = _HEADER.unpack_from(joined, start)
        end = start + _HEADER.size + length
        records = memoryview(joined)[start + _HEADER.size : end]
        is_plausible = chunk_bytes in _CHUNK_BYTES.values() and not len(records) % _RECORD.size
        if is_plausible and zlib.crc32(records) == checksum:
            yield digest.hex(), joined[start:end]
            position = end
        else:
            position = start + 1


def compare_lists(old: bytes, new: bytes) -> list[Range]:
    """Describe the new file by few ranges, since each costs a POSIX target a process."""
    old_at = dict(_chunks(old))
    first_start = {record: start for start, record in reversed(old_at.items())}
    ranges: list[Range] = []
    follows: int | None = None  # the old_start that would continue the last range
    for _, record in _chunks(new):
        size, start = _RECORD.unpack(record)[0], first_start.get(record)
        if follows is not None and old_at.get(follows) == record:
            start = follows
        if ranges and start == follows:
            ranges[-1] = Range(ranges[-1].size + size, ranges[-1].old_start)
        else:
            ranges.append(Range(size, start))
        follows = None if start is None else start + size
    return ranges


def _chunks(chunk_list: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield where each chunk starts in its file, and its record."""
    start = 0
    for position in range(_HEADER.size, len(chunk_list), _RECORD.size):
        record = chunk_list[position : position + _RECORD.size]
        yield start, record
        start += _RECORD.unpack(record)[0]
