"""Find out whether a program on the controller has a file open for writing."""

from __future__ import annotations

import glob
import os
import stat
import threading
import time
from contextlib import suppress

_CLOCK_TICK_S = 0.02  # file times lag behind the clock


class OpenFiles:
    """Sees only this user's programs, and only on Linux."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._paths: set[str] = set()
        self._listed_at = 0.0

    def has_writer(self, path: str, written_at: float) -> bool:
        """Blocks. Callers share any listing that is newer than their file's last write."""
        with self._lock:
            if self._listed_at < written_at + _CLOCK_TICK_S:
                self._listed_at, self._paths = time.time(), _open_for_writing()
            return os.path.realpath(path) in self._paths


def _open_for_writing() -> set[str]:
    paths: set[str] = set()
    for link in glob.iglob("/proc/[0-9]*/fd/*"):
        with suppress(OSError):
            if os.lstat(link).st_mode & stat.S_IWUSR:  # the link has the descriptor's access mode
                paths.add(os.readlink(link))
    return paths


OPEN_FILES = OpenFiles()
