"""Generate stable, unique task keys from task names."""

from __future__ import annotations

import unicodedata
from collections.abc import Sequence

_MAX_KEY = 80  # characters; kept short because every event carries a key

SH_COMMAND_ID = "preflight-one-off-sh"
POWERSHELL_COMMAND_ID = "preflight-one-off-powershell"
USER_GUARD_NAME = "--become-user"  # the task that refuses this flag on Windows


def key_text(name: str, task_id: str) -> str:
    """Return the text from which a task's key is made.

    That is its name, unless its id marks it as a one-off command. Such a task is named after the
    command, which may hold a secret, and keys are not masked.
    """
    return "command" if task_id in (SH_COMMAND_ID, POWERSHELL_COMMAND_ID) else name


def slug(text: str) -> str:
    """Lowercase ``text`` and replace everything but letters and digits with dashes."""
    letters = unicodedata.normalize("NFC", text).lower()
    words = "".join(char if char.isalnum() else " " for char in letters).split()
    return "-".join(words)[:_MAX_KEY].strip("-") or "task"


def task_keys(names: Sequence[str]) -> list[str]:
    """Return a unique key for each name: its slug, with ``-2``, ``-3``, … for duplicates.

    A suffix never collides with another slug: ``a``, ``a``, ``a 2`` become ``a``, ``a-3``, ``a-2``.
    """
    slugs = [slug(name) for name in names]
    taken = set(slugs)
    next_number: dict[str, int] = {}
    keys: list[str] = []
    for base in slugs:
        key = base
        number = next_number.get(base, 1)
        while number > 1 and (key := f"{base}-{number}") in taken:
            number += 1
        next_number[base] = number + 1
        keys.append(key)
    return keys
