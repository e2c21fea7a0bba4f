"""Notice that a source has changed while a task was using it, even if it was put back.

A task's basis names the content that its sources had when they were hashed, but the module reads
them at other times. So each source's signature is noted when it is hashed and whenever a built-in
module opens it, and compared once more when the task ends. Nothing is read or hashed again.
"""

from __future__ import annotations

import time
from collections.abc import Iterable
from functools import partial
from pathlib import Path

from preflight.sources.digests import FolderSnapshot, current_signature, saved_at
from preflight.system.threads import run_in_thread


class SourceWatch:
    """Watches the sources of one task on one target, by name."""

    def __init__(self) -> None:
        self._first_seen: dict[str, tuple[Path, str]] = {}
        self._folders: dict[str, FolderSnapshot] = {}
        self._changed: set[str] = set()
        self._last_read_at = 0.0  # in Unix time

    def record(self, name: str, path: Path) -> None:
        """Record a source that is about to be read."""
        signature, self._last_read_at = current_signature(path), time.time()
        _, first_signature = self._first_seen.setdefault(name, (path, signature))
        if signature != first_signature:
            self._changed.add(name)

    def record_folder(self, name: str, snapshot: FolderSnapshot) -> None:
        """Record the snapshot that stands for a folder, which may be older than the task."""
        self._folders[name] = snapshot

    def reset(self) -> None:
        """Forget the reads so far, because their results were discarded."""
        self._first_seen.clear()
        self._changed.clear()

    def is_outdated(self) -> bool:
        """Return whether a file that was read has changed since."""
        return any(current_signature(path) != seen for path, seen in self._first_seen.values())

    def any_saved_after(self, moment: float) -> bool:
        """Return whether a source, as it was first noted, is newer than this Unix time."""
        times = [saved_at(signature) for _, signature in self._first_seen.values()]
        times += [snapshot.saved_at for snapshot in self._folders.values()]
        return any(each >= moment for each in times)

    def was_saved_before_last_read(self, path: Path) -> bool:
        """Return whether the task can have seen the present content of a file in its sources."""
        return saved_at(current_signature(path)) <= self._last_read_at

    async def any_changed(self, names: Iterable[str]) -> bool:
        """Return whether one of these sources has changed since it was first noted."""
        now = time.perf_counter()
        for name in names:
            snapshot = self._folders.get(name)
            if snapshot is not None and await run_in_thread(partial(snapshot.compare, now)):
                return True
            path, signature = self._first_seen[name]
            if name in self._changed or current_signature(path) != signature:
                return True
        return False
