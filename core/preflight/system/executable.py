"""Where this program was started from, which decides where plugins are found."""

from __future__ import annotations

import os
import sys
from pathlib import Path


def executable_location() -> Path:
    """Return the link through which this program was started, or else the program's directory."""
    typed = Path(sys.argv[0])
    return typed.absolute() if is_link_to_file(typed) else typed.resolve().parent


def is_link_to_file(path: Path) -> bool:
    """Return whether ``path`` is a symbolic link that leads to a file."""
    return os.path.islink(path) and os.path.isfile(path)
