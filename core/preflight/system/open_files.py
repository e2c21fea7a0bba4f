"""The limit on this process's open files. Each connection to a target takes one."""

from __future__ import annotations

import os
import sys
from contextlib import suppress

if sys.platform != "win32":
    import resource

ORIGINAL_LIMIT = "PREFLIGHT_ORIGINAL_OPEN_FILES"
"""The variable that tells our own child processes which limit a local command must get back."""

_WANTED = 8192  # macOS starts with 256, and refuses more than 10,240
_RESERVED = 28  # for the run's record and socket, and for the files that a login reads


def raise_limit() -> None:
    """Raise the soft limit, as far as the hard one allows."""
    if sys.platform != "win32":
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        allowed = _WANTED if hard == resource.RLIM_INFINITY else min(hard, _WANTED)
        if 0 <= soft < allowed:
            with suppress(OSError, ValueError):
                resource.setrlimit(resource.RLIMIT_NOFILE, (allowed, hard))
                os.environ[ORIGINAL_LIMIT] = str(soft)


def connections_that_fit(wanted: int, *, files_each: int = 1) -> int:
    """Return how many of the ``wanted`` connections can be open at once, but at least one."""
    if sys.platform != "win32":
        soft, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
        if soft != resource.RLIM_INFINITY:
            return min(wanted, max(1, (soft - _RESERVED) // files_each))
    return wanted
