"""A persistent cache on the controller for the digests of its own files and those of targets.

The cache is ``~/.cache/preflight-tui/digests``, or under ``$XDG_CACHE_HOME``, and is safe to
delete. Because it is on the controller, a dry run writes nothing on a target. A digest is reused
while these values of its file are unchanged:

- on POSIX: the size, modification time, change time and inode;
- on Windows: the size, modification time and creation time.

Programs cannot restore the change time, which is why fewer edits are missed on POSIX. Each source
is hashed once per process; see ``digests.py``.
"""

from __future__ import annotations

import hashlib
import threading
import time
from contextlib import suppress
from functools import cache
from pathlib import Path

import msgspec

from preflight.system.atomic import atomic_write
from preflight.system.paths import user_folder

TIMESTAMP_RESOLUTION_S = 2
"""The resolution of FAT, the coarsest file system in use. Two writes within it may look alike."""

_EXPIRY_S = 90 * 24 * 3600
_write_lock = threading.Lock()

Entries = dict[str, tuple[str, str]]
"""Maps a file name to its signature (size, times and identity) and its SHA-256."""


def load_digests(*key: str) -> Entries:
    """Return the entries stored under ``key``. A missing or damaged cache is empty."""
    with suppress(OSError, RuntimeError, ValueError, msgspec.DecodeError):
        return msgspec.json.decode(_path(key).read_bytes(), type=Entries)
    return {}


def saved_at(*key: str) -> float:
    """Return the Unix time at which the entries under ``key`` last changed, or 0."""
    with suppress(OSError, RuntimeError, ValueError):
        return _path(key).stat().st_mtime
    return 0.0


def save_digests(entries: Entries, *key: str) -> None:
    """Replace the entries under ``key``. Errors are ignored, since they only cost time."""
    with _write_lock, suppress(OSError, RuntimeError, ValueError):
        path = _path(key)
        path.parent.mkdir(parents=True, exist_ok=True)
        atomic_write(path, msgspec.json.encode(entries))
        _remove_expired(path.parent)


def _path(key: tuple[str, ...]) -> Path:
    name = hashlib.sha256(ascii(key).encode()).hexdigest()[:32]
    return user_folder("XDG_CACHE_HOME", ".cache") / "digests" / name


@cache
def _remove_expired(folder: Path) -> None:
    for path in folder.iterdir():
        if time.time() - path.stat().st_mtime > _EXPIRY_S:
            path.unlink()
