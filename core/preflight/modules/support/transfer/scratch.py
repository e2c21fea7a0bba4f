"""Temporary folders on the controller, shared by the targets that need the same content."""

from __future__ import annotations

import asyncio
import shutil
import tempfile
import threading
import time
from collections.abc import AsyncGenerator, Callable, Hashable
from concurrent.futures import Future
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import TypeVar

from preflight.system.paths import user_folder

T = TypeVar("T")

_ABANDONED_S = 7 * 24 * 3600


class Scratch:
    """A private folder. Hold ``lock`` while filling it."""

    def __init__(self) -> None:
        parent = user_folder("XDG_CACHE_HOME", ".cache") / "scratch"  # /tmp may be in memory
        parent.mkdir(parents=True, exist_ok=True)
        for folder in parent.iterdir():
            with suppress(OSError):
                if time.time() - folder.stat().st_mtime > _ABANDONED_S:
                    shutil.rmtree(folder)
        self.path = Path(tempfile.mkdtemp(dir=parent))
        self.lock = asyncio.Lock()
        self.users = 0


_in_use: dict[Hashable, Scratch] = {}


@asynccontextmanager
async def shared_scratch(*key: Hashable) -> AsyncGenerator[Scratch]:
    """Yield the folder for ``key``, and remove it when its last user leaves."""
    key = (asyncio.get_running_loop(), *key)
    scratch = _in_use[key] = _in_use.get(key) or Scratch()
    scratch.users += 1
    try:
        yield scratch
    finally:
        scratch.users -= 1
        if not scratch.users:
            del _in_use[key]
            await asyncio.to_thread(shutil.rmtree, scratch.path, ignore_errors=True)


async def run_abandonable(work: Callable[[Callable[[], None]], T]) -> T:
    """Run blocking ``work`` in a thread that delays neither a cancel nor the program's exit.

    It receives a checkpoint to call between steps, which raises after a cancel.
    """
    future, abandoned = Future[T](), threading.Event()

    def checkpoint() -> None:
        if abandoned.is_set():
            raise InterruptedError

    def run() -> None:
        if future.set_running_or_notify_cancel():
            try:
                future.set_result(work(checkpoint))
            except Exception as exc:
                future.set_exception(exc)

    threading.Thread(target=run, daemon=True).start()
    try:
        return await asyncio.wrap_future(future)
    finally:
        abandoned.set()
