"""Find shared libraries without starting processes for those that are missing.

On Linux, ``ctypes.util.find_library`` asks ``ldconfig``, the C compiler and the linker in turn
before it gives up. asyncssh looks for eight names when it is imported, and most of them are absent.
"""

from __future__ import annotations

import ctypes.util
import sys
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

_LOADER_CACHE = Path("/etc/ld.so.cache")


@contextmanager
def quick_library_search() -> Generator[None]:
    """Make ``find_library`` give up at once on a library that the system could not load."""
    find_library = ctypes.util.find_library

    def find_if_present(name: str) -> str | None:
        return find_library(name) if _may_be_installed(name) else None

    ctypes.util.find_library = find_if_present
    try:
        yield
    finally:
        ctypes.util.find_library = find_library


def _may_be_installed(name: str) -> bool:
    if sys.platform != "linux":
        return True
    try:
        if f"lib{name}.".encode() in _LOADER_CACHE.read_bytes():  # what ldconfig lists
            return True
    except OSError:  # not every C library keeps this file
        return True
    try:
        ctypes.CDLL(f"lib{name}.so")  # what the linker looks for, as in LD_LIBRARY_PATH
    except OSError:
        return False
    return True
