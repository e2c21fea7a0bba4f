"""Read the umask of this process."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path


def current_umask() -> int:
    """Return the umask. Only Linux tells it without changing it for a moment, for all threads."""
    with suppress(OSError):
        if found := re.search(rb"(?m)^Umask:\s*(\d+)", Path("/proc/self/status").read_bytes()):
            return int(found[1], 8)
    umask = os.umask(0o077)
    os.umask(umask)
    return umask
