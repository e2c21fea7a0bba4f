"""Ask Windows whether a file has a writer, by opening it in a mode that tolerates none."""

from __future__ import annotations

import ctypes
import sys
from ctypes import wintypes

assert sys.platform == "win32"

_GENERIC_READ = 0x80000000
_SHARE_READ, _SHARE_WRITE, _SHARE_DELETE = 1, 2, 4
_OPEN_EXISTING = 3
_SHARING_VIOLATION = 32
_INVALID_HANDLE = wintypes.HANDLE(-1).value

_kernel = ctypes.WinDLL("kernel32", use_last_error=True)
_kernel.CreateFileW.restype = wintypes.HANDLE


def is_open_for_writing(path: str) -> bool:
    """A file that is refused even if we tolerate writers may just have an exclusive reader."""
    sharing = _SHARE_READ | _SHARE_DELETE
    return _is_refused(path, sharing) and not _is_refused(path, sharing | _SHARE_WRITE)


def _is_refused(path: str, sharing: int) -> bool:
    access = wintypes.DWORD(_GENERIC_READ)
    handle = _kernel.CreateFileW(path, access, sharing, None, _OPEN_EXISTING, 0, None)
    if handle == _INVALID_HANDLE:
        return ctypes.get_last_error() == _SHARING_VIOLATION
    _kernel.CloseHandle(wintypes.HANDLE(handle))  # at once, since it keeps new writers out
    return False
