"""Chunk lists and their comparisons, each computed once. This blocks, and raises ``OSError``."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cached_property

import msgspec

from preflight.transfers.delta import blocks, chunks
from preflight.transfers.delta.bases import SMALL_BYTES, NewFile, is_worth_patching
from preflight.transfers.delta.cache import Cache
from preflight.transfers.delta.chunks import Range
from preflight.transfers.delta.compression import compressible_files
from preflight.transfers.delta.patcher import BLOCK_BYTES, STORE_BYTES, Blocks

_BATCH_BYTES = 4 * 1024 * 1024


class Lists:
    def __init__(self, files: Sequence[NewFile], cache: Cache) -> None:
        self._files = files
        self._cache = cache

    @cached_property
    def _listed(self) -> set[NewFile]:
        """Smaller files get a list only if they compress. Others tend to change throughout."""
        large = {file for file in self._files if is_worth_patching(file.name, file.part.size)}
        smaller = {file for file in self._files if file.part.size >= SMALL_BYTES} - large
        return large | (smaller & compressible_files(self._files)) if smaller else large

    def with_list(self, files: Sequence[NewFile]) -> list[NewFile]:
        return [file for file in files if file in self._listed]

    def unknown(self, digests: Iterable[str]) -> list[str]:
        """Return the digests of the files whose lists have to come from the target."""
        return sorted({sha256 for sha256 in digests if not self._cache.find(("list", sha256))})

    def learn(self, joined: bytes) -> None:
        for sha256, chunk_list in chunks.split_lists(joined):
            self._cache.get(("list", sha256), lambda data=chunk_list: [data])

    def ranges(self, file: NewFile, old_sha256: str) -> list[Range]:
        """Compare a file with an old version. Return nothing if that has no list."""
        if not (old_path := self._cache.find(("list", old_sha256))):
            return []
        old = _intact(old_path.read_bytes())
        new = self._list(file, chunks.chunk_bytes_of(old))
        return self._compare(file, old_sha256, lambda: chunks.compare_lists(old, new))

    def ranges_from_blocks(self, file: NewFile, old: Blocks) -> list[Range]:
        return self._compare(file, old, lambda: blocks.compare_blocks(file.part, old))

    def _compare(
        self, file: NewFile, old: str | Blocks, compare: Callable[[], list[Range]]
    ) -> list[Range]:
        key = "ranges", old, file.sha256
        path = self._cache.get(key, lambda: [msgspec.json.encode(compare())])
        try:
            return msgspec.json.decode(path.read_bytes(), type=list[Range])
        except msgspec.DecodeError as exc:
            raise OSError(f"{path} is damaged") from exc

    def prepare(self) -> None:
        for file in self._listed:
            self._list(file, chunks.chunk_bytes_for(file.part.size))

    def to_store(self) -> Iterator[dict[str, bytes]]:
        """Yield in batches as many lists as a target keeps, those of the largest files first."""
        batch: dict[str, bytes] = {}
        total_bytes = 0
        for file in sorted(self._listed, key=lambda file: -file.part.size):
            chunk_list = self._list(file, chunks.chunk_bytes_for(file.part.size))
            total_bytes += math.ceil(len(chunk_list) / BLOCK_BYTES) * BLOCK_BYTES
            if total_bytes > STORE_BYTES:
                break
            batch[file.sha256] = chunk_list
            if sum(map(len, batch.values())) >= _BATCH_BYTES:
                yield batch
                batch = {}
        yield batch

    def _list(self, file: NewFile, chunk_bytes: int) -> bytes:
        is_usual = chunk_bytes == chunks.chunk_bytes_for(file.part.size)
        path = self._cache.get(
            ("list", file.sha256) if is_usual else ("list", file.sha256, chunk_bytes),
            lambda: [chunks.list_chunks(file.part.source, file.sha256, chunk_bytes)],
        )
        return _intact(path.read_bytes())


def _intact(data: bytes) -> bytes:
    for _, chunk_list in chunks.split_lists(data):
        return chunk_list
    raise OSError("a chunk list in the cache is damaged")
