"""Advisory locks between processes, on an existing file or directory.

The filelock library does not fit: it opens its file for writing, so it cannot lock a directory, and
it has no byte-range locks. A separate lock file would not exclude earlier releases, which lock the
path itself.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

if sys.platform == "win32":
    import ctypes
    import msvcrt
    import time
    from ctypes import wintypes

    from preflight.system.paths import private_sidecar

    _POLL_S = 0.02
    _FAIL_IMMEDIATELY = 0x1
    _kernel = ctypes.WinDLL("kernel32")

    class _Overlapped(ctypes.Structure):
        _fields_ = (
            ("internal", ctypes.c_size_t),
            ("internal_high", ctypes.c_size_t),
            ("offset", wintypes.DWORD),
            ("offset_high", wintypes.DWORD),
            ("event", wintypes.HANDLE),
        )

    @contextmanager
    def file_lock(path: Path) -> Generator[None]:
        """Wait for an exclusive lock on ``path`` and hold it during the block.

        A separate file is locked, since Windows cannot lock a directory or replace a locked file.
        """
        with private_sidecar(path, ".lock").open("ab") as file:
            while not try_lock_byte(file.fileno(), 0):  # LK_LOCK would fail after ten seconds
                time.sleep(_POLL_S)
            try:
                yield
            finally:
                unlock_byte(file.fileno(), 0)

    def lock_until_exit(path: Path) -> bool:
        """Lock ``path`` until this process exits. Return False if it is already locked."""
        fd = os.open(private_sidecar(path, ".lock"), os.O_WRONLY | os.O_CREAT)
        if not (locked := try_lock_byte(fd, 0)):
            os.close(fd)
        return locked

    def try_lock_byte(fd: int, offset: int, *, shared: bool = False) -> bool:
        """Lock one byte of an open file. Return False if another process's lock excludes that."""
        if shared:
            return _try_share_byte(fd, offset)
        os.lseek(fd, offset, os.SEEK_SET)
        try:
            msvcrt.locking(fd, msvcrt.LK_NBLCK, 1)
        except OSError:  # EACCES on Windows, but Wine sets no error number
            return False
        return True

    def unlock_byte(fd: int, offset: int) -> None:
        """Release a lock taken by :func:`try_lock_byte`."""
        os.lseek(fd, offset, os.SEEK_SET)
        msvcrt.locking(fd, msvcrt.LK_UNLCK, 1)

    def _try_share_byte(fd: int, offset: int) -> bool:
        """Call ``LockFileEx``, since the C runtime has only exclusive locks."""
        handle = wintypes.HANDLE(msvcrt.get_osfhandle(fd))
        start = ctypes.byref(_Overlapped(offset=offset))
        return bool(_kernel.LockFileEx(handle, _FAIL_IMMEDIATELY, 0, 1, 0, start))

else:
    import fcntl

    @contextmanager
    def file_lock(path: Path) -> Generator[None]:
        """Wait for an exclusive lock on ``path`` and hold it during the block."""
        fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
        try:
            fcntl.flock(fd, fcntl.LOCK_EX)
            yield
        finally:
            os.close(fd)

    def lock_until_exit(path: Path) -> bool:
        """Lock ``path`` until this process exits. Return False if it is already locked."""
        fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
        try:
            fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            os.close(fd)
            return False
        return True

    def try_lock_byte(fd: int, offset: int, *, shared: bool = False) -> bool:
        """Lock one byte of an open file. Return False if another process's lock excludes that."""
        mode = fcntl.LOCK_SH if shared else fcntl.LOCK_EX
        try:
            fcntl.lockf(fd, mode | fcntl.LOCK_NB, 1, offset)
        except (BlockingIOError, PermissionError):
            return False
        return True

    def unlock_byte(fd: int, offset: int) -> None:
        """Release a lock taken by :func:`try_lock_byte`."""
        fcntl.lockf(fd, fcntl.LOCK_UN, 1, offset)
