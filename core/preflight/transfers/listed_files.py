"""Keep a source that is still being written from going live.

The checksum cannot tell: the start of a growing film arrives exactly as it was hashed. So each
source is compared with its listing once more, before its copy is put in place. Only a write to the
same file counts. If it was replaced, removed or merely touched, the copy is of a complete version.
A log is never complete, so its start will do.

An encoder writes in bursts, and a quick upload fits between two. So a file that was just written
is watched for a few seconds, if it is open for writing or large. The writer of a large file may be
out of sight, on another computer or in another account. The wait is counted from the last write, so
all the files and targets of a run share it.
"""

from __future__ import annotations

import os
import time
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

from preflight.advice import ParamAdvice
from preflight.errors import ModuleError
from preflight.interfaces.transfers import LARGE_BYTES
from preflight.sources.digests import file_digest
from preflight.system import packed
from preflight.system.listing import first_few
from preflight.system.threads import run_in_thread, stop_if_cancelled
from preflight.system.writers import OPEN_FILES

_QUIET_S = 5.0  # after this long without a write, a file counts as complete
_ALWAYS_WATCHED_BYTES = LARGE_BYTES
_POLL_S = 0.05


def identity_of(status: os.stat_result) -> str:
    return f"{status.st_ino} {status.st_size} {status.st_mtime_ns or 0}"  # a bundle has no times


def current_identity(path: str) -> str:
    try:
        return identity_of(packed.stat(path))
    except OSError:
        return ""


class ListedFile(NamedTuple):
    """A file on the controller, with its :func:`identity_of` from before it was hashed."""

    path: str
    identity: str
    sha256: str

    @property
    def size(self) -> int:
        return int(self.identity.split()[1])

    @property
    def written_at(self) -> float:
        return int(self.identity.split()[2]) / 1e9

    @property
    def is_log(self) -> bool:
        return self.path.lower().endswith(".log")

    def is_fresh(self) -> bool:
        return 0 <= time.time() - self.written_at < _QUIET_S

    def is_touched(self) -> bool:
        """Return whether the same file now has another size or time. This reads no content."""
        now = current_identity(self.path)
        return now not in ("", self.identity) and now.split()[0] == self.identity.split()[0]

    def may_have_writer(self) -> bool:
        """Return whether the file was just written, and more may follow. Blocks."""
        return self.is_fresh() and (
            self.size >= _ALWAYS_WATCHED_BYTES or OPEN_FILES.has_writer(self.path, self.written_at)
        )

    def is_written(self) -> bool:
        """Return whether the same file now has other content. Blocks."""
        if not self.is_touched():
            return False
        try:
            is_resized = packed.stat(self.path).st_size != self.size
            return is_resized or file_digest(Path(self.path)) != self.sha256
        except OSError:
            return True


def written_among(listed: Iterable[ListedFile]) -> list[str]:
    """Watch the files together, so that their waits never add up. Blocks."""
    files = [file for file in listed if not file.is_log]
    watched = [file for file in files if file.may_have_writer()]
    while watched := [file for file in watched if file.is_fresh() and not file.is_touched()]:
        stop_if_cancelled()
        time.sleep(_POLL_S)
    return [file.path for file in files if file.is_written()]


async def expect_unwritten(files: Iterable[ListedFile]) -> None:
    """Raise if one of these sources was written to after it was listed."""
    if paths := await run_in_thread(lambda: written_among(files)):
        raise ModuleError(
            f"{first_few(paths)} changed while it was sent, so nothing was replaced: "
            f"try again when it is completely written{ParamAdvice.OR_EXCLUDE}"
        )
