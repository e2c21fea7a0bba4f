"""The folder on the controller that receives fetched files."""

from __future__ import annotations

import errno
import os
import re
import shutil
import sys
from collections.abc import Generator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

from preflight.advice import Advice
from preflight.fetch.listing import RemoteFile
from preflight.system.atomic import atomic_open
from preflight.system.paths import ensure_private_directory
from preflight.text import format_bytes

_UNSAFE = re.compile(r"[\x00/] | ^\.(?=\.?$)", re.VERBOSE)
_UNSAFE_ON_WINDOWS = re.compile(
    r"""[\x00-\x1f/\\:*?"<>|]
    | [. ]$
    | ^(?=(con|prn|aux|nul|conin\$|conout\$|(com|lpt)[0-9¹²³])\ *(\.|$)) .  # a device""",
    re.VERBOSE | re.IGNORECASE,
)


def local_name(name: str, *, windows: bool = sys.platform == "win32") -> str:
    """Return a plain file name, with ``%XX`` for each character that would make it more."""
    unsafe = _UNSAFE_ON_WINDOWS if windows else _UNSAFE
    return unsafe.sub(lambda match: f"%{ord(match[0]):02X}", name)


class Destination:
    """A folder with a subfolder for each target."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._saved: set[tuple[int, int]] = set()  # by identity, as a disk may ignore case
        self._sizes: dict[BinaryIO, int] = {}  # of the files that are being written

    def create(self) -> None:
        """Create the folder if it is new, hidden from Git and others: logs may hold secrets."""
        if not self._folder.is_dir():
            ensure_private_directory(self._folder)

    def path(self, target: str, names: Sequence[str]) -> Path:
        """Return the place of a target's file."""
        return self._folder.joinpath(*map(local_name, (target, *names)))

    @contextmanager
    def open(self, target: str, file: RemoteFile) -> Generator[BinaryIO]:
        """Open a file that replaces an earlier copy if the block succeeds. Raises ``OSError``."""
        path = self.path(target, file.names)
        if path.exists() and _identity(path) in self._saved:
            raise OSError(errno.EEXIST, "another file has just been saved under that name")
        if not (folder := path.parent).is_dir():
            folder.mkdir(parents=True, exist_ok=True)
        self._require_space(folder, file.size)
        # The folder keeps other accounts out, so a film can stay fit to be a task's source.
        may_be_public = file.is_public and not self._folder.stat().st_mode & 0o077
        with atomic_open(path, mode=0o644 if may_be_public else 0o600) as stream:
            self._sizes[stream] = file.size
            try:
                yield stream
            finally:
                del self._sizes[stream]
        if file.modified:
            with suppress(OSError, OverflowError):  # a time that the disk cannot store
                os.utime(path, (file.modified, file.modified))
        device, inode = _identity(path)
        if inode:  # some network drives have no such numbers
            self._saved.add((device, inode))

    def _require_space(self, folder: Path, size: int) -> None:
        """Refuse a file that does not fit beside the rest of those being written."""
        usage = shutil.disk_usage(folder)
        pending = sum(max(0, total - stream.tell()) for stream, total in self._sizes.items())
        free = max(0, usage.free - pending)
        if usage.total and size > free:  # some network drives report no sizes
            sizes = f"it has {format_bytes(size)}, but only {format_bytes(free)} are free here"
            raise OSError(errno.ENOSPC, f"{sizes}: make room{Advice.CHOOSE_FOLDER}")


def _identity(path: Path) -> tuple[int, int]:
    status = path.stat()
    return status.st_dev, status.st_ino
