"""Ask Git whether a clone would lack certain files."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterable

_TIMEOUT_S = 10.0


def is_any_ignored(folder: str, names: Iterable[str]) -> bool:
    """Return whether Git ignores one of these files, which need not exist. Blocks."""
    command = ["git", "-C", folder, "check-ignore", "--stdin", "-z"]
    paths = b"".join(os.fsencode(f"./{name}") + b"\0" for name in names)
    try:
        result = subprocess.run(
            command, input=paths, capture_output=True, timeout=_TIMEOUT_S, check=False
        )
    except (OSError, subprocess.TimeoutExpired):
        return False
    return result.returncode == 0
