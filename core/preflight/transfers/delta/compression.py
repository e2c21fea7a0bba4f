"""Judge from samples what is worth compressing. All of this blocks, and raises ``OSError``."""

from __future__ import annotations

import zlib
from collections import defaultdict
from collections.abc import Sequence

from preflight.interfaces.transfers import LARGE_BYTES, Part
from preflight.system import packed
from preflight.system.gzip_stream import gzip_bytes
from preflight.system.threads import stop_if_cancelled
from preflight.transfers.delta.bases import SMALL_BYTES, NewFile, extension

_SAMPLES = 32
_SAMPLE_BYTES = 2048
_WINDOW_BYTES = 65536  # shorter samples compress worse than the whole
_MAX_RATIO = 0.88


def compressible_files(files: Sequence[NewFile]) -> set[NewFile]:
    """Leave out small files. Judge all but large ones by their type, which needs few samples."""
    groups: defaultdict[str, list[NewFile]] = defaultdict(list)
    for file in files:
        if file.part.size >= SMALL_BYTES:
            is_large = file.part.size >= LARGE_BYTES
            groups[file.name if is_large else extension(file.name)].append(file)
    chosen: list[NewFile] = []
    for group in groups.values():
        if is_compressible([file.part for file in group]):
            chosen += group
    return set(chosen)


def is_compressible(parts: Sequence[Part]) -> bool:
    return shrinks(_sample(parts, _SAMPLE_BYTES))


def shrinks(data: bytes) -> bool:
    return len(zlib.compress(data, 1)) < len(data) * _MAX_RATIO


def compressed_ratio(parts: Sequence[Part]) -> float:
    """Estimate which share of a payload crosses the line."""
    if not is_compressible(parts):
        return 1.0
    sample = _sample(parts, _WINDOW_BYTES)
    return min(1.0, len(gzip_bytes(sample)) / len(sample))


def _sample(parts: Sequence[Part], size: int) -> bytes:
    """Join pieces of this size that are spread evenly over the parts, as if those were one file."""
    stride = max(sum(part.size - part.offset for part in parts) // _SAMPLES, size)
    sample, skip = bytearray(), 0
    for part in parts:
        stop_if_cancelled()
        for position in range(part.offset + skip - stride, part.size, stride):
            start, end = max(position, part.offset), min(position + size, part.size)
            if start < end:
                with packed.open_file(part.source) as file:
                    file.seek(start)
                    sample += file.read(end - start)
        skip = (part.offset + skip - part.size) % stride
    return bytes(sample)
