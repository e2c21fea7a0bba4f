"""Temporary folders on the controller, shared by the targets that need the same content.

``archive`` and ``download`` use them. They are in ``~/.cache/preflight-tui/scratch``, and the next
such task removes what a killed run has left there.
"""

from __future__ import annotations

import asyncio
import os
import secrets
import shutil
import tempfile
import threading
import time
from collections.abc import AsyncGenerator, Hashable
from contextlib import asynccontextmanager, suppress
from functools import cache
from pathlib import Path

from preflight.system.locks import try_lock_byte, unlock_byte
from preflight.system.paths import user_folder
from preflight.text import format_bytes

_UNOWNED_S = 7 * 24 * 3600  # the folders of earlier releases do not name their process


class _Owner:
    """This process's claim on the folders in ``parent`` whose names start with its ``number``.

    The claim is a lock on that byte of a shared file, so it ends however the process does.
    """

    def __init__(self, parent: Path) -> None:
        self._parent = parent
        self._fd = os.open(parent.with_suffix(".lock"), os.O_RDWR | os.O_CREAT, 0o600)
        self._sweeping = threading.Lock()
        self.number = secrets.randbits(30)
        while not try_lock_byte(self._fd, self.number):
            self.number = secrets.randbits(30)

    def remove_abandoned(self) -> None:
        """Remove the folders of processes that have ended. Blocks."""
        with self._sweeping:
            for folder in self._parent.iterdir():
                number, dash, _ = folder.name.partition("-")
                with suppress(OSError, ValueError):
                    if not dash:
                        if time.time() - folder.stat().st_mtime > _UNOWNED_S:
                            shutil.rmtree(folder)
                    elif int(number) != self.number and try_lock_byte(self._fd, int(number)):
                        shutil.rmtree(folder, ignore_errors=True)
                        unlock_byte(self._fd, int(number))


_owner_in = cache(_Owner)


class Scratch:
    """A private folder. Hold ``lock`` while filling it."""

    def __init__(self) -> None:
        parent = user_folder("XDG_CACHE_HOME", ".cache") / "scratch"  # /tmp may be in memory
        parent.mkdir(parents=True, exist_ok=True)
        self.owner = _owner_in(parent)
        self.path = Path(tempfile.mkdtemp(prefix=f"{self.owner.number}-", dir=parent))
        self.lock = asyncio.Lock()
        self.users = 0

    def expect_space(self, needed_bytes: int) -> None:
        """Raise ``OSError`` unless the controller's disk has room for this many more bytes."""
        if needed_bytes > (free_bytes := shutil.disk_usage(self.path).free):
            sizes = f"{format_bytes(needed_bytes)} needed, {format_bytes(free_bytes)} free"
            hint = "free up space, or set XDG_CACHE_HOME"
            raise OSError(f"no space left in {self.path.parent} on the controller: {sizes}; {hint}")


_in_use: dict[Hashable, Scratch] = {}


@asynccontextmanager
async def shared_scratch(*key: Hashable) -> AsyncGenerator[Scratch]:
    """Yield the folder for ``key``, and remove it when its last user leaves."""
    key = (asyncio.get_running_loop(), *key)
    scratch = _in_use[key] = _in_use.get(key) or Scratch()
    scratch.users += 1
    try:
        await asyncio.to_thread(scratch.owner.remove_abandoned)
        yield scratch
    finally:
        scratch.users -= 1
        if not scratch.users:
            del _in_use[key]
            await asyncio.to_thread(shutil.rmtree, scratch.path, ignore_errors=True)
