"""Guess which file a user meant by a path that does not exist, for a hint in a message.

Both functions take the path as the user wrote it, and the folder at which it starts. They return
the path that the user should write instead, or an empty string.
"""

from __future__ import annotations

import os
import re
from itertools import islice
from pathlib import Path

from preflight.parsing.suggest import nearest

_MAX_ENTRIES = 1000  # of one folder, so that a hint never delays its error
_NUMBER = re.compile(r"\d+")
_ANSIBLE_FOLDERS = ("files", "templates")  # where Ansible would find a source


def in_nearby_folder(name: str, start: Path) -> str:
    """Look for the same file in the folders directly below ``start``, and in the one above it."""
    if os.path.isabs(name):
        return ""
    visible = [entry for entry in _entries(start) if not entry.startswith(".")]
    candidates = (f"{folder}/{name}" for folder in (*_ANSIBLE_FOLDERS, *visible, ".."))
    return next((path for path in candidates if os.path.isfile(start / path)), "")


def with_similar_name(name: str, start: Path) -> str:
    """Look in the file's own folder for a file with a YAML extension added, or a similar name.

    A name with another number is not similar: ``kiosk-2.conf`` is meant for another machine.
    """
    for extension in (".yml", ".yaml"):
        if os.path.isfile(start / f"{name}{extension}"):
            return f"{name}{extension}"
    folder, file_name = os.path.split(name)
    numbers = _NUMBER.findall(file_name)
    files = [
        entry
        for entry in _entries(start / folder)
        if _NUMBER.findall(entry) == numbers and os.path.isfile(start / folder / entry)
    ]
    match = nearest(file_name, files)
    return os.path.join(folder, match) if match else ""


def _entries(folder: Path) -> list[str]:
    try:
        with os.scandir(folder) as entries:
            return sorted(entry.name for entry in islice(entries, _MAX_ENTRIES))
    except (OSError, ValueError):
        return []
