"""Divide the ranges of files into patches, and prepare their payloads.

The division depends only on what remains to be written. So after an interruption the next patch is
the same again, and the upload of its payload resumes.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from preflight.interfaces.transfers import Part
from preflight.system import packed
from preflight.system.gzip_stream import gzipped
from preflight.system.threads import stop_if_cancelled
from preflight.transfers.delta.bases import NewFile
from preflight.transfers.delta.cache import Cache
from preflight.transfers.delta.chunks import Range
from preflight.transfers.delta.compression import compressed_ratio, is_compressible
from preflight.transfers.delta.patcher import PAYLOAD_PREFIX, Step

PAYLOAD_BYTES = 16 * 1024 * 1024  # before compression

_MAX_STEPS = 1000
_READ_BYTES = 256 * 1024


class Recipe(NamedTuple):
    """How to build ``file``, with the help of the target's file at the path ``old``."""

    file: NewFile
    ranges: Sequence[Range]
    old: str = ""


class Patch:
    def __init__(self) -> None:
        self.steps: list[Step] = []
        self.new_bytes = 0
        self._pieces: list[tuple[Part, str]] = []  # of the payload, with their file's SHA-256

    @property
    def is_full(self) -> bool:
        return self.new_bytes == PAYLOAD_BYTES or len(self.steps) == _MAX_STEPS

    def add_new(self, file: NewFile, offset: int, end: int) -> int:
        """Add as much of a range as fits into the payload, and return where that ends."""
        size = min(end - offset, PAYLOAD_BYTES - self.new_bytes)
        self.steps.append(Step(file.part.name, offset, size, "", self.new_bytes))
        self._pieces.append((file.part._replace(offset=offset, size=offset + size), file.sha256))
        self.new_bytes += size
        return offset + size

    @property
    def _content(self) -> list[tuple[str, int, int]]:
        return [(sha256, part.offset, part.size) for part, sha256 in self._pieces]

    def estimate(self, cache: Cache) -> int:
        """Return about how large the compressed payload is. Blocks, and raises ``OSError``."""

        def measure() -> list[bytes]:
            ratio = compressed_ratio([part for part, _ in self._pieces])
            return [round(self.new_bytes * ratio).to_bytes(8)]

        return int.from_bytes(cache.get(("estimate", self._content), measure).read_bytes())

    def payload(self, cache: Cache, *, may_compress: bool) -> Part | None:
        """Return the file to upload, named after its content. Blocks, and raises ``OSError``."""
        if not self._pieces:
            return None
        parts = [part for part, _ in self._pieces]
        suffix = ".gz" if may_compress and is_compressible(parts) else ""
        key = "payload", suffix, self._content
        path = cache.get(key, lambda: gzipped(_read(parts)) if suffix else _read(parts))
        with path.open("rb") as file:
            digest = hashlib.file_digest(file, "sha256").hexdigest()
            return Part(f"{PAYLOAD_PREFIX}{digest[:16]}{suffix}", str(path), file.tell())


def divide(recipes: Iterable[Recipe], lengths: Mapping[str, int]) -> list[Patch]:
    """Return the patches that complete the staged files, which have these ``lengths``."""
    patches: list[Patch] = []
    for file, ranges, old in recipes:
        offset, end = lengths.get(file.part.name, 0), 0
        for size, old_start in ranges:
            start, end = end, end + size
            while offset < end:
                if not patches or patches[-1].is_full:
                    patches.append(Patch())
                if old_start is None:
                    offset = patches[-1].add_new(file, offset, end)
                else:
                    source = old_start + offset - start
                    patches[-1].steps.append(
                        Step(file.part.name, offset, end - offset, old, source)
                    )
                    offset = end
    return patches


def _read(parts: Iterable[Part]) -> Iterator[bytes]:
    for part in parts:
        with packed.open_file(part.source) as file:
            file.seek(part.offset)
            for position in range(part.offset, part.size, _READ_BYTES):
                stop_if_cancelled()
                yield file.read(min(_READ_BYTES, part.size - position))
