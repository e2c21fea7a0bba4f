"""Results on the controller that targets share, also across waves, worker processes and runs."""

from __future__ import annotations

import hashlib
import os
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path

from preflight.system.atomic import atomic_open
from preflight.system.locks import file_lock
from preflight.system.paths import user_folder
from preflight.system.threads import stop_if_cancelled

CACHE_BYTES = 1_000_000_000

_EXPIRY_S = 7 * 24 * 3600
_TRIM_AFTER_BYTES = 16 * 1024 * 1024


class Cache:
    """One transfer's use of the cache. Its methods block, and raise ``OSError``."""

    def __init__(self) -> None:
        self._used: set[Path] = set()
        self._written_bytes = _TRIM_AFTER_BYTES  # so that the first write trims

    def find(self, key: object) -> Path | None:
        path = _path(key)
        try:
            os.utime(path)
        except FileNotFoundError:
            return None
        self._used.add(path)
        return path

    def get(self, key: object, create: Callable[[], Iterable[bytes]]) -> Path:
        """Return the file for ``key``. Only one ``create`` runs at a time, which bounds memory."""
        if path := self.find(key):
            return path
        path = _path(key)
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        with file_lock(path.parent):
            stop_if_cancelled()
            if not path.exists():
                if self._written_bytes >= _TRIM_AFTER_BYTES:
                    _trim(path.parent)
                    self._written_bytes = 0
                with atomic_open(path) as file:
                    file.writelines(create())
                    self._written_bytes += file.tell()
        self._used.add(path)
        return path

    def forget(self) -> None:
        """Remove all that this transfer has used, since some of it may be wrong."""
        while self._used:
            with suppress(OSError):
                self._used.pop().unlink()


def _path(key: object) -> Path:
    name = hashlib.sha256(ascii(key).encode()).hexdigest()[:32]
    try:
        return user_folder("XDG_CACHE_HOME", ".cache") / "delta" / name
    except RuntimeError as exc:  # the account has no home folder
        raise OSError(str(exc)) from exc


def _trim(folder: Path) -> None:
    files = [(path, path.stat()) for path in folder.iterdir()]
    total_bytes = 0
    for path, status in sorted(files, key=lambda file: -file[1].st_mtime):
        total_bytes += status.st_size
        if total_bytes > CACHE_BYTES or time.time() - status.st_mtime > _EXPIRY_S:
            with suppress(OSError):  # on Windows, while it is being sent
                path.unlink()
