"""Read a small source once for all the targets of a run.

Each use opens the file and compares its status with that of the first reading, so a change is
noticed whoever made it. ``stat`` alone would not do: a client of NFS may answer it from memory for
a minute, but asks the server when a file is opened. All of that happens in a thread.

Nothing is kept of a file whose status could miss a change: one that was saved a moment ago, and any
file on Windows, which reports no change time.

``file`` keeps up to 32 MiB of sources under 4 MiB in memory, for all targets of a process. The
status has the same values as in ``digest_cache.py``, and "a moment ago" means in the last two
seconds.
"""

from __future__ import annotations

import os
import sys
import threading
import time
from collections import OrderedDict
from collections.abc import Callable
from functools import partial
from pathlib import Path
from stat import S_ISREG
from typing import NamedTuple, TypeVar, cast

from preflight.sources.digest_cache import TIMESTAMP_RESOLUTION_S
from preflight.system import packed
from preflight.system.threads import run_briefly

T = TypeVar("T")

_MAX_FILE_BYTES = 4 * 1024 * 1024
_MAX_TOTAL_BYTES = 32 * 1024 * 1024
_ENTRY_BYTES = 1024  # so that the number of empty files has a bound too
_LOCKS = 64


class _FileVersion(NamedTuple):
    device: int
    inode: int
    size: int
    modified_ns: int
    changed_ns: int


class _Reading(NamedTuple):
    version: _FileVersion
    value: object
    size: int


class SmallSources:
    """What was read from each source. If it is full, what was used longest ago is dropped."""

    def __init__(self) -> None:
        self._readings: OrderedDict[tuple[Path, object], _Reading] = OrderedDict()
        self._total_bytes = 0
        self._lock = threading.Lock()  # never held while a file is touched
        self._file_locks = [threading.Lock() for _ in range(_LOCKS)]

    async def read(self, path: Path, read: Callable[[Path], bytes]) -> bytes:
        """Return ``read(path)``, like :meth:`get`, without blocking the event loop."""
        return await run_briefly(partial(self.get, path, read, len))

    def get(self, path: Path, read: Callable[[Path], T], size_of: Callable[[T], int]) -> T:
        """Return ``read(path)``, or its earlier result if the file is unchanged. Blocks."""
        value = self.kept(path, read, size_of)
        return read(path) if value is None else value

    def kept(self, path: Path, read: Callable[[Path], T], size_of: Callable[[T], int]) -> T | None:
        """Like :meth:`get`, but do not read a file of which nothing may be kept. Blocks."""
        key = path, read
        # Devices and pipes are not opened. What is known was a regular file a moment ago.
        is_file = key in self._readings or os.path.isfile(path)
        if not is_file or (version := _settled_version(path)) is None:
            return None
        with self._file_locks[hash(key) % _LOCKS]:  # the other targets wait for the first one
            with self._lock:
                if (known := self._readings.get(key)) and known.version == version:
                    self._readings.move_to_end(key)
                    return cast("T", known.value)
            value = read(path)
            if _settled_version(path) == version:
                self._keep(key, _Reading(version, value, size_of(value) + _ENTRY_BYTES))
            return value

    def _keep(self, key: tuple[Path, object], reading: _Reading) -> None:
        with self._lock:
            if outdated := self._readings.pop(key, None):
                self._total_bytes -= outdated.size
            self._readings[key] = reading
            self._total_bytes += reading.size
            while self._total_bytes > _MAX_TOTAL_BYTES:
                self._total_bytes -= self._readings.popitem(last=False)[1].size


def _settled_version(path: Path) -> _FileVersion | None:
    """Return values that any later write changes, or ``None`` if the file must not be kept."""
    if sys.platform == "win32" or packed.find(path):
        return None
    try:
        descriptor = os.open(path, os.O_RDONLY | getattr(os, "O_NONBLOCK", 0))
        try:
            status = os.fstat(descriptor)
        finally:
            os.close(descriptor)
    except OSError:  # the reader reports it
        return None
    is_settled = time.time() - max(status.st_mtime, status.st_ctime) > TIMESTAMP_RESOLUTION_S
    # The files of /proc and /sys occupy no blocks, and change without a trace in their status.
    if not (is_settled and S_ISREG(status.st_mode) and getattr(status, "st_blocks", 0)):
        return None
    version = _FileVersion(
        status.st_dev, status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns
    )
    return version if version.size < _MAX_FILE_BYTES else None
