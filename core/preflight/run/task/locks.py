"""Locks that keep two tasks from making overlapping changes to one machine at the same time.

Two changes overlap if the resource of one is, or contains, that of the other. So a task locks each
of its resources exclusively, and takes a shared lock on everything that contains them: two files
share their folder, and a change of the folder waits for both. A task gets all of its locks or none,
and holds none while it waits, so there is no deadlock.

Each lock is one byte of a per-user file on the controller. It therefore costs no round trip,
covers worker processes and other runs, and is released by the system if its holder is killed.

The file is ``preflight-tui/resources.lock`` under ``$XDG_CACHE_HOME`` or ``~/.cache``, so the locks
do not cover ``--cluster`` workers on different hosts. If the file cannot be written, they cover
only one process.

On POSIX targets, paths that lead to the same file through symbolic links share a lock. A task's
locks are released when its connection is lost.
"""

from __future__ import annotations

import asyncio
import logging
import os
import threading
import zlib
from collections.abc import AsyncGenerator, Callable, Iterable, Sequence
from contextlib import AbstractContextManager, asynccontextmanager, nullcontext
from functools import cache
from typing import NamedTuple

from preflight.interfaces.effects import containers
from preflight.interfaces.resources import COMMAND, Resource
from preflight.interfaces.target import Target
from preflight.system.locks import try_lock_byte, unlock_byte
from preflight.system.paths import make_private_directory, user_folder

_POLL_S = 0.01
_POLLS_BEFORE_NOTICE = 300
_LOOPBACK = ("", "localhost", "127.0.0.1", "::1")


class _Lock(NamedTuple):
    offset: int
    is_shared: bool


# Byte-range locks do not exclude tasks of the same process, so those are tracked here.
_held: dict[int, list[_Lock]] = {}
_held_mutex = threading.Lock()  # the workers of a cluster may be threads


def machine_id(target: Target, address: str) -> str:
    """Identify the machine behind a target. The host name is not enough: clones share it.

    A Linux machine is recognised by its host name and boot ID. Other systems are recognised by
    their host name and ``address``.
    """
    address = "" if address.lower() in _LOOPBACK else address.lower()
    return f"{target.info.hostname} {target.account.boot_id or address}"


@asynccontextmanager
async def lock_resources(
    machine: str,
    resources: Iterable[Resource],
    notify: Callable[[str], None],
    waiting: Callable[[], AbstractContextManager[None]] = nullcontext,
) -> AsyncGenerator[bool]:
    """Hold the locks of ``resources``, and yield whether an overlapping change had to end first.

    ``waiting`` is entered for as long as the locks are not free.
    """
    locks = _locks_for(machine, [resource for resource in resources if resource[0] != COMMAND])
    polls = 0
    with waiting():
        while not _try_acquire_all(locks):
            polls += 1
            if polls == _POLLS_BEFORE_NOTICE:
                notify("waiting for another task that is changing the same resource")
            await asyncio.sleep(_POLL_S)
    try:
        yield polls > 0
    finally:
        with _held_mutex:
            _release(locks)


def _locks_for(machine: str, resources: Sequence[Resource]) -> list[_Lock]:
    """Return the locks in a fixed order, so that of two processes that try at once, one wins."""

    def offset_of(resource: Resource) -> int:  # a collision only causes a needless wait
        return zlib.crc32(ascii((machine, resource)).encode()) >> 1

    exclusive = set(map(offset_of, set(resources)))
    shared = set(map(offset_of, {outer for one in set(resources) for outer in containers(one)}))
    return [_Lock(offset, offset not in exclusive) for offset in sorted(exclusive | shared)]


def _try_acquire_all(locks: Sequence[_Lock]) -> bool:
    with _held_mutex:
        for count, lock in enumerate(locks):
            if not _try_acquire(lock):
                _release(locks[:count])
                return False
    return True


def _try_acquire(lock: _Lock) -> bool:
    if holders := _held.get(lock.offset):
        is_free = lock.is_shared and holders[0].is_shared
    else:
        fd = _lock_file()
        is_free = fd is None or try_lock_byte(fd, lock.offset, shared=lock.is_shared)
    if is_free:
        _held.setdefault(lock.offset, []).append(lock)
    return is_free


def _release(locks: Sequence[_Lock]) -> None:
    for lock in locks:
        _held[lock.offset].pop()
        if not _held[lock.offset]:
            del _held[lock.offset]
            if (fd := _lock_file()) is not None:
                unlock_byte(fd, lock.offset)


@cache
def _lock_file() -> int | None:
    """Open the lock file once, since closing any descriptor releases all POSIX locks on it."""
    try:
        folder = user_folder("XDG_CACHE_HOME", ".cache")
        make_private_directory(folder)
        fd = os.open(folder / "resources.lock", os.O_RDWR | os.O_CREAT, 0o600)
        if try_lock_byte(fd, 0):  # raises on a file system without locks
            unlock_byte(fd, 0)
    except (OSError, RuntimeError) as exc:
        logging.getLogger(__name__).warning("resource locks cover this process only: %s", exc)
        return None
    return fd
