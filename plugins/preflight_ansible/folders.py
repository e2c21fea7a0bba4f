"""The plugin's folders on the controller, and the limit on Ansible's processes.

Each target has a plugin process of its own, so the processes coordinate through file locks, which
also end when a process is killed. A folder is in use for as long as some process has a shared lock
on it. Whoever opens a folder removes those next to it that nobody uses any more.
"""

from __future__ import annotations

import fcntl
import hashlib
import os
import shutil
import tempfile
from collections.abc import Generator
from contextlib import contextmanager, suppress
from functools import cache
from pathlib import Path

from preflight_sdk import Context, Handle

MAX_PROCESSES = 10
"""How many targets of a run may have an ``ansible-playbook``, each of which needs about 120 MB."""

_PRIVATE_PREFIX = "preflight-ansible-private-"
_MAX_TMPDIR_BYTES = 45  # the path of a Unix socket has about 100
_POLL_S = 0.05


class RunFolder:
    """What the targets of one run share. It holds no secrets."""

    def __init__(self, cache_dir: Path, token: str) -> None:
        runs = cache_dir / "runs"
        runs.mkdir(exist_ok=True)
        self._path = runs / _digest(token or str(os.getpid()))
        self._lock = _use(self._path)  # until this process exits
        _remove_unused(runs, "")

    def module_cache(self, key: str) -> Path:
        """Return the folder for the modules that Ansible builds for tasks with this ``key``."""
        folder = self._path / _digest(key)
        folder.mkdir(exist_ok=True)
        return folder

    @contextmanager
    def slot(self, ctx: Context, handle: Handle) -> Generator[None]:
        """Wait until fewer than ``MAX_PROCESSES`` other targets are inside this block."""
        slot = self._free_slot()
        if slot is None:
            handle.output(f"waiting: Ansible runs for {MAX_PROCESSES} machines at a time")
        while slot is None:
            ctx.wait(_POLL_S)
            ctx.raise_if_cancelled()
            slot = self._free_slot()
        try:
            yield
        finally:
            os.close(slot)

    def _free_slot(self) -> int | None:
        for number in range(MAX_PROCESSES):
            slot = os.open(self._path / f"slot-{number}", os.O_RDWR | os.O_CREAT, 0o600)
            if _lock_alone(slot):
                return slot
            os.close(slot)
        return None


@cache
def run_folder(cache_dir: Path, token: str) -> RunFolder:
    """Return the folder of the run with this token."""
    return RunFolder(cache_dir, token)


@contextmanager
def private_folder() -> Generator[Path]:
    """Create a folder for the socket and for Ansible's temporary files, which may hold secrets."""
    parent = Path(tempfile.gettempdir())
    if len(os.fsencode(parent)) > _MAX_TMPDIR_BYTES:
        parent = Path("/tmp")
    _remove_unused(parent, _PRIVATE_PREFIX)
    folder = parent / f"{_PRIVATE_PREFIX}{os.urandom(8).hex()}"
    lock = _use(folder)
    try:
        yield folder
    finally:
        shutil.rmtree(folder, ignore_errors=True)
        os.close(lock)


def _use(folder: Path) -> int:
    """Create a folder unless it exists, and return a descriptor that keeps it from removal."""
    while True:
        with suppress(FileExistsError):
            folder.mkdir(mode=0o700)
        try:
            lock = os.open(folder, os.O_RDONLY)
        except FileNotFoundError:
            continue
        fcntl.flock(lock, fcntl.LOCK_SH)
        with suppress(FileNotFoundError):  # another process has removed it before we had the lock
            if os.path.samestat(os.fstat(lock), folder.stat()):
                return lock
        os.close(lock)


def _remove_unused(parent: Path, prefix: str) -> None:
    for folder in parent.glob(f"{prefix}*"):
        with suppress(OSError):
            lock = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
            try:
                status = os.fstat(lock)
                is_ours = status.st_uid == os.getuid()
                if is_ours and _lock_alone(lock) and os.path.samestat(status, folder.stat()):
                    shutil.rmtree(folder)
            finally:
                os.close(lock)


def _lock_alone(descriptor: int) -> bool:
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def _digest(text: str) -> str:
    return hashlib.sha256(os.fsencode(text)).hexdigest()[:24]
