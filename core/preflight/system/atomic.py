"""Atomic file writes: readers see the old content or the new, never a part."""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Generator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

BINARY: int = getattr(os, "O_BINARY", 0)
"""The ``os.open`` flag that turns off newline translation on Windows."""

_REPLACE_RETRIES = 40 if sys.platform == "win32" else 0
_RETRY_DELAY_S = 0.05
_MAX_STEM_BYTES = 64


def atomic_write(path: Path, data: bytes, *, mode: int = 0o600, durable: bool = False) -> None:
    """Write ``data`` through :func:`atomic_open`. Any ``OSError`` names ``path``."""
    try:
        with atomic_open(path, mode=mode, durable=durable) as file:
            file.write(data)
    except OSError as exc:
        raise type(exc)(exc.errno, exc.strerror, str(path)) from exc


@contextmanager
def atomic_open(path: Path, *, mode: int = 0o600, durable: bool = False) -> Generator[BinaryIO]:
    """Open a temporary file that replaces ``path`` when the block succeeds.

    On failure, keep the old file and remove the temporary one. Symbolic links are followed, and
    special files such as ``/dev/stdout`` are written directly. With ``durable``, the new file
    survives a power cut.
    """
    if not os.path.isfile(path) and os.path.exists(path):
        with path.open("wb") as file:
            yield file
        return
    destination = Path(os.path.realpath(path)) if os.path.islink(path) else path
    temporary = destination.with_name(_temporary_name(destination.name))
    flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL | BINARY
    try:
        temporary.unlink(missing_ok=True)  # a leftover would keep its mode, or be a link
        with open(os.open(temporary, flags, mode), "wb") as file:
            yield file
            if durable:
                file.flush()
                os.fsync(file.fileno())
        with suppress(PermissionError):  # FAT, as on a USB stick, has no modes
            temporary.chmod(mode)
        replace(temporary, destination)
    except BaseException:
        temporary.unlink(missing_ok=True)
        raise
    if durable:
        sync_directory(destination.parent)


def _temporary_name(name: str) -> str:
    """Return a short name that differs for each file and process. ``name`` may be at the limit."""
    if len(encoded := os.fsencode(name)) > _MAX_STEM_BYTES:
        import hashlib  # slow to import

        name = hashlib.sha256(encoded).hexdigest()
    return f".{name}.{os.getpid()}"


def replace(source: str | os.PathLike[str], destination: str | os.PathLike[str]) -> None:
    """Like ``os.replace``, but retry on Windows while a reader or virus scanner holds the file."""
    for _ in range(_REPLACE_RETRIES):
        try:
            return os.replace(source, destination)
        except PermissionError:
            time.sleep(_RETRY_DELAY_S)
    return os.replace(source, destination)


def sync_directory(path: Path) -> None:
    """Flush a directory's entries to disk, where the system and file system support it."""
    with suppress(OSError):
        descriptor = os.open(path, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
