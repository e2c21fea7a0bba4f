"""Recognize the unfinished uploads of files that a ``sync`` excludes for now.

Staged files are named after their content, so the excluded files have to be hashed. They may be a
huge archive of drafts, so only the newest are read, besides those whose digest is remembered.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from itertools import chain

from preflight.sources.digests import DIGESTS, IGNORED_FOLDERS
from preflight.transfers.staged_names import is_rejected, untagged
from preflight.transfers.staging import staged_name
from preflight.transfers.tree import STAGING_NAME, Tree, parent_of

_MIN_BYTES = 1024 * 1024
_MAX_HASHED_BYTES = 1024**3


def find_postponed(source: Tree, dest: Tree) -> frozenset[str]:
    """Return the names in the staging folder that belong to excluded files. Blocks."""
    staged = {
        name.removeprefix(f"{STAGING_NAME}/")
        for name, entry in dest.entries.items()
        if parent_of(name) == STAGING_NAME and entry.kind == "file" and entry.size >= _MIN_BYTES
    }
    orphans = {untagged(name) for name in staged if not is_rejected(name)}
    orphans -= {staged_name("", entry.sha256) for entry in source.entries.values()}
    if not orphans:
        return frozenset()
    found, budget = set[str](), _MAX_HASHED_BYTES
    for path, status in sorted(_large_excluded(source), key=lambda file: -file[1].st_mtime):
        sha256 = DIGESTS.remembered(path, status)
        if not sha256 and status.st_size <= budget:
            budget -= status.st_size
            with suppress(OSError):
                sha256 = DIGESTS.of(path, status)
        found.add(staged_name("", sha256))
        if orphans <= found:
            break
    return frozenset(name for name in staged if untagged(name) in orphans & found)


def _large_excluded(source: Tree) -> Iterator[tuple[str, os.stat_result]]:
    listed = {os.path.normpath(source.path_of(name)) for name in source.entries}
    walks = map(os.walk, source.joined.values() or [source.origin])
    for folder, subfolders, names in chain.from_iterable(walks):
        subfolders[:] = set(subfolders) - IGNORED_FOLDERS
        for path in (os.path.join(folder, name) for name in names):
            if path not in listed:
                with suppress(OSError):
                    if (status := os.stat(path)).st_size >= _MIN_BYTES:
                        yield path, status
