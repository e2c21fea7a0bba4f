"""Keep the former values of secrets, so that runs go on masking them.

Targets hold an old password until each has been updated, and any command may print it. A former
value is an exact copy of the secret's encrypted file. It never gains a key, so only those who
could read the value then can read it now. There are two folders of such copies:

- ``secrets/former`` gets the file that a command replaces. It is committed, and so serves
  colleagues and CI jobs too.
- ``.preflight/secrets`` gets every value that a run has seen. It serves this controller when a
  secret is removed, or replaced by another tool. A rekey closes these to all keys but the caller's.

A rekey leaves ``secrets/former`` alone, so that new colleagues get no old passwords. Bundles
contain neither folder.
"""

from __future__ import annotations

import re
from pathlib import Path

from preflight.system.atomic import atomic_write

SHARED = Path("secrets", "former")
LOCAL = Path(".preflight", "secrets")

MAX_VALUES = 5
"""How many values of one secret a folder keeps."""

_COPY = re.compile(r"(?P<secret>.+)\.(?P<number>[0-9]+)\.age")


def copies_in(folder: Path) -> list[Path]:
    """Return the copies of all secrets. The folder may be missing."""
    return [path for path in folder.glob("*.age") if _COPY.fullmatch(path.name)]


def keep_copy(file: Path, folder: Path) -> None:
    """Copy a secret's file into ``folder``, and drop its oldest copies. Raises ``OSError``."""
    numbered: dict[int, Path] = {}
    for path in copies_in(folder):
        match = _COPY.fullmatch(path.name)
        if match and match["secret"] == file.stem:
            numbered[int(match["number"])] = path
    number = max(numbered, default=0) + 1
    numbered[number] = folder / f"{file.stem}.{number}.age"
    folder.mkdir(parents=True, exist_ok=True)
    mode = file.stat().st_mode & 0o777
    atomic_write(numbered[number], file.read_bytes(), mode=mode, durable=True)
    for oldest in sorted(numbered)[:-MAX_VALUES]:
        numbered[oldest].unlink(missing_ok=True)
