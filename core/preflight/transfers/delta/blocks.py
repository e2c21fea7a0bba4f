"""Find in a new file the blocks of an old one that has no chunk list.

A target has no tool for a rolling checksum. So it divides the old file into equal blocks, and
reports the *head* of each, which is its first bytes, and its checksum. A head shows where a block
may be in the new file, and the checksum confirms it. Changes in programs and the sound in
films lie a few kilobytes apart, so blocks are small. Their number is limited, which bounds the
report and the index, so those of a large file are larger.

The search cuts the new file into short *keys*, and looks up each of them. A head is long
enough to contain such a key wherever it lies, so the index has its keys at every alignment.

The functions that read a file block, and raise ``OSError``.
"""

from __future__ import annotations

import hashlib
import struct
from collections import Counter
from collections.abc import Iterator
from itertools import compress, count
from typing import BinaryIO

from preflight.interfaces.transfers import Part
from preflight.system import packed
from preflight.system.threads import stop_if_cancelled
from preflight.transfers.delta.chunks import Range
from preflight.transfers.delta.patcher import DIGEST_CHARS, HEAD_BYTES, Blocks

SAMPLE_BLOCKS = 9

_MIN_BLOCK_BYTES = 4096
_MAX_BLOCKS = 8192
_NEAR_BYTES = 4 * 1024 * 1024
_KEY_BYTES = HEAD_BYTES // 2
_SCAN_BYTES = 8192  # little, since the rest is wasted once a block is found
_READ_BYTES = 256 * 1024
_MAX_MISSES = 3  # of one head, so that repetitive content takes linear time too


def block_count(file_bytes: int) -> int:
    return max(1, min(file_bytes // _MIN_BLOCK_BYTES, _MAX_BLOCKS))


def resembles(new: Part, sample: Blocks) -> bool:
    """Return whether any head is near its old place, measured from either end of the file.

    The first does not count, since unrelated files of one format start alike.
    """
    reach = min(sample.size, _NEAR_BYTES)
    growth = new.size - sample.size * len(sample.heads)
    with packed.open_file(new.source) as file:
        for number, head in enumerate(sample.heads[1:], 1):
            for shift in (0, growth):
                file.seek(max(0, number * sample.size + shift - reach))
                if head in file.read(2 * reach):
                    return True
    return False


def compare_blocks(new: Part, old: Blocks) -> list[Range]:
    """Describe the new file by ranges."""
    ranges: list[Range] = []
    done = 0
    with packed.open_file(new.source) as file:
        search = _Search(file, new.size, old)
        while run := search.next_run(done):
            start, found = run
            if start > done:
                ranges.append(Range(start - done, None))
            ranges.append(found)
            done = start + found.size
    return [*ranges, Range(new.size - done, None)] if done < new.size else ranges


class _Search:
    def __init__(self, file: BinaryIO, size: int, old: Blocks) -> None:
        self._file = file
        self._size = size
        self._old = old
        self._numbers = {digest: n for n, digest in reversed(list(enumerate(old.digests)))}
        self._misses = Counter[bytes]()
        self._index = {
            head[offset : offset + _KEY_BYTES]: (head, offset)
            for head in old.heads
            for offset in reversed(range(_KEY_BYTES))
        }

    def next_run(self, done: int) -> tuple[int, Range] | None:
        """Return the next run of consecutive old blocks, and where it starts in the new file."""
        for start, head in self._heads(done):
            if (number := self._numbers.get(self._digest(start))) is not None:
                return self._extend(start, number, done)
            self._misses[head] += 1
        return None

    def _extend(self, start: int, number: int, done: int) -> tuple[int, Range]:
        """Add the blocks on both sides, which also finds those whose heads are too common."""
        size, digests = self._old.size, self._old.digests
        shift = start - number * size

        def is_in_place(block: int) -> bool:
            place = block * size + shift
            is_possible = 0 <= block < len(digests) and place >= done
            return is_possible and self._digest(place) == digests[block]

        first, end = number, number + 1
        while is_in_place(first - 1):
            first -= 1
        while is_in_place(end):
            end += 1
        return first * size + shift, Range((end - first) * size, first * size)

    def _heads(self, done: int) -> Iterator[tuple[int, bytes]]:
        """Yield the heads from ``done`` on, with their places. Reads overlap, to split none."""
        for base in range(done, self._size, _SCAN_BYTES):
            data = self._read(base, _SCAN_BYTES + HEAD_BYTES)
            keys = struct.unpack_from(f"{_KEY_BYTES}s" * (len(data) // _KEY_BYTES), data)
            for number in compress(count(), map(self._index.get, keys)):
                head, offset = self._index[keys[number]]
                start = number * _KEY_BYTES - offset
                is_whole = start >= 0 and data.startswith(head, start)
                if is_whole and self._misses[head] < _MAX_MISSES:
                    yield base + start, head

    def _digest(self, start: int) -> str:
        digest, end = hashlib.sha256(), min(start + self._old.size, self._size)
        for position in range(start, end, _READ_BYTES):
            digest.update(self._read(position, min(_READ_BYTES, end - position)))
        return digest.hexdigest()[:DIGEST_CHARS]

    def _read(self, start: int, size: int) -> bytes:
        stop_if_cancelled()
        self._file.seek(start)
        return self._file.read(size)
