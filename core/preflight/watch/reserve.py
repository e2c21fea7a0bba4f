"""Save a JSON file so that it survives a power cut, even while the disk is full.

The file is normally replaced atomically, which needs free space. A second file therefore reserves
some while there is any, and is overwritten in place when there is none. The reader takes the newer
of the two, and ignores a reserve that is blank or half written.
"""

from __future__ import annotations

import math
import os
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

import msgspec

from preflight.system.atomic import atomic_write
from preflight.system.paths import ensure_private_directory

_T = TypeVar("_T")
_STEP_BYTES = 256 * 1024


def reserve_of(path: Path) -> Path:
    return path.with_suffix(".reserve")


def read_json(path: Path, kind: type[_T]) -> _T:
    """Read a file or its reserve. Raises ``OSError``, or ``ValueError`` if it is damaged."""
    try:
        return msgspec.json.decode(path.read_bytes(), type=kind)
    except msgspec.DecodeError as exc:
        raise ValueError(str(exc)) from exc


def write_with_reserve(path: Path, data: bytes) -> OSError | None:
    """Return the error if only the reserve could be written, and raise it if nothing could."""
    reserve = reserve_of(path)
    try:
        ensure_private_directory(path.parent)
        atomic_write(path, data, durable=True)
    except OSError as exc:
        try:
            _overwrite(reserve, data)
        except OSError:
            raise exc from None
        return exc
    size = _STEP_BYTES * math.ceil(2 * len(data) / _STEP_BYTES)
    with suppress(OSError):
        if not reserve.exists() or reserve.stat().st_size < size:
            atomic_write(reserve, b" " * size)
    return None


def _overwrite(path: Path, data: bytes) -> None:
    with path.open("r+b") as file:
        file.write(data.ljust(path.stat().st_size))  # JSON ignores the spaces
        file.flush()
        os.fsync(file.fileno())
