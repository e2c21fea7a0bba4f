"""Recognise the files that a Mac's Finder leaves in a folder. They are not its content."""

from __future__ import annotations

import os
from pathlib import Path

from preflight.system import packed

FINDER_NAMES = (".DS_Store", "Icon\r")
_APPLE_DOUBLE_PREFIX = "._"
_APPLE_DOUBLE_MAGIC = b"\x00\x05\x16\x07"  # RFC 1740


def has_finder_name(path: str) -> bool:
    """Return whether a file may be Finder's. A target's listing tells no more than that."""
    name = os.path.basename(path)
    return name in FINDER_NAMES or name.startswith(_APPLE_DOUBLE_PREFIX)


def is_finder_file(path: str) -> bool:
    """Return whether a file on the controller is Finder's. Blocks."""
    if not (has_finder_name(path) and packed.isfile(Path(path))):
        return False
    if os.path.basename(path) in FINDER_NAMES:
        return True
    try:
        with packed.open_file(Path(path)) as file:
            return file.read(len(_APPLE_DOUBLE_MAGIC)) == _APPLE_DOUBLE_MAGIC
    except OSError:
        return False  # whoever reads it next reports the error


def described_by(name: str) -> str:
    """Return the entry that a Finder file is about: ``a/b`` for ``a/._b``, or else its folder."""
    folder, slash, base = name.rpartition("/")
    if base in FINDER_NAMES:
        return folder
    return folder + slash + base.removeprefix(_APPLE_DOUBLE_PREFIX)
