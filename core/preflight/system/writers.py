"""Find out whether a program on the controller has a file open for writing."""

from __future__ import annotations

import glob
import os
import stat
import subprocess
import sys
import threading
import time
from contextlib import suppress

_CLOCK_TICK_S = 0.02  # file times lag behind the clock
_LSOF_TIMEOUT_S = 5.0


class OpenFiles:
    """Off Windows, it sees only this user's programs. If the system cannot say, there is none."""

    def __init__(self, platform: str = sys.platform) -> None:
        self._uses_lsof = platform == "darwin"
        self._lock = threading.Lock()
        self._files: set[str] = set()  # paths, or the inode numbers from lsof
        self._listed_at = 0.0

    def has_writer(self, path: str, written_at: float) -> bool:
        """Blocks. Callers share any listing that is newer than their file's last write."""
        if sys.platform == "win32":
            from preflight.system.sharing_mode import is_open_for_writing

            return is_open_for_writing(path)
        with self._lock:
            if self._listed_at < written_at + _CLOCK_TICK_S:
                self._listed_at = time.time()
                self._files = _inodes_from_lsof() if self._uses_lsof else _open_for_writing()
            try:
                key = str(os.stat(path).st_ino) if self._uses_lsof else os.path.realpath(path)
            except OSError:
                return False
            return key in self._files


def _inodes_from_lsof() -> set[str]:
    """Names would not do: lsof escapes them, and a Mac has several spellings for each."""
    search_path = os.environ.get("PATH", os.defpath) + ":/usr/sbin"  # which cron leaves out
    try:
        listing = subprocess.run(
            ["lsof", "-nPlw", "-F", "fati"],
            env={**os.environ, "PATH": search_path},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=_LSOF_TIMEOUT_S,
            check=False,
        ).stdout.decode(errors="replace")
    except (OSError, subprocess.TimeoutExpired):
        return set()
    inodes: set[str] = set()
    # Each line is a field, named by its first letter: descriptor (f), access, type and inode.
    for descriptor in listing.split("\nf"):
        fields = {line[:1]: line[1:] for line in descriptor.splitlines()[1:]}
        if fields.get("a") in ("w", "u") and fields.get("t") == "REG":
            inodes.add(fields.get("i", ""))
    return inodes


def _open_for_writing() -> set[str]:
    paths: set[str] = set()
    for link in glob.iglob("/proc/[0-9]*/fd/*"):
        with suppress(OSError):
            if os.lstat(link).st_mode & stat.S_IWUSR:  # the link has the descriptor's access mode
                paths.add(os.readlink(link))
    return paths


OPEN_FILES = OpenFiles()
