"""Edits of a source that are hard to notice."""

from __future__ import annotations

import os
from pathlib import Path


def rewrite_keeping_size_and_time(path: Path, data: bytes) -> None:
    """Write in place, until the kernel's coarse clock gives the file another change time."""
    before = path.stat()
    assert len(data) == before.st_size
    while path.stat().st_ctime_ns == before.st_ctime_ns:
        path.write_bytes(data)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))
