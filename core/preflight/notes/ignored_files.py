"""The note on a folder: the versions that its Git-ignored files have, and have had.

It is kept with the other notes, because a player might pick up a file in its own folder.
"""

from __future__ import annotations

import hashlib
import time
from collections.abc import Mapping
from typing import Literal

import msgspec

from preflight.interfaces.target import Target
from preflight.notes.storage import write_file

FORMER_VERSIONS = 10
"""How many replaced or removed versions of one file the note remembers."""

REMOVED_FILES = 1000
"""How many removed files the note remembers."""

UNKNOWN = ""
"""The version of a file that is older than the note, or whose upload has not ended."""

REMOVED = "-"


class History(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True, gc=False):
    """A file's ``version``, the checkout that made it so, and its ``former`` ones, latest first."""

    version: str = UNKNOWN
    checkout: str = ""
    former: tuple[str, ...] = ()
    is_doubtful: bool = False  # nobody has seen that Git ignores it
    since: int = 0  # the Unix time in ms at which that checkout first applied it anywhere, if known
    is_single: bool = False  # it comes from a ``file`` task, and not from the source of a ``sync``

    def then(self, version: str, checkout: str, since: int = 0) -> History:
        """Return the history after ``checkout`` has applied ``version``."""
        if version == self.version:
            return self
        known = (self.version, *self.former)
        former = tuple(each for each in known if each not in (version, UNKNOWN, REMOVED))
        return History(
            version, checkout, former[:FORMER_VERSIONS], self.is_doubtful, since, self.is_single
        )

    def is_undone_by(
        self, version: str, checkout: str, applied: str | None, first_applied: Mapping[str, int]
    ) -> bool:
        """Return whether ``checkout`` would undo another's work by uploading ``version``.

        It has last ``applied`` that version to this target. ``first_applied`` says when it first
        applied each version to any target, which tells the age of one that was never here.
        """
        if applied == self.version or (checkout and checkout == self.checkout):
            return False
        if version in self.former:
            return True
        # A colleague may have brought the target a version that we had long before.
        since = min(self.since, first_applied.get(self.version, self.since))
        is_plausible = since <= now_ms()  # or else the colleague's clock is ahead
        return is_plausible and first_applied.get(version, since) < since


FolderNote = dict[str, History]
"""The history of each file by its :func:`note_key`. The latest removal comes last."""


class _Stored(msgspec.Struct, kw_only=True):
    version: Literal[1] = 1
    files: FolderNote


def note_key(name: str) -> str:
    """Return a short digest of a path, which keeps the note small."""
    return hashlib.sha256(ascii(name).encode()).hexdigest()[:16]


def version_of(sha256: str) -> str:
    """Return as much of a file's digest as it takes to tell its versions apart."""
    return sha256[:12]


def now_ms() -> int:
    return time.time_ns() // 1_000_000


async def write_folder_note(target: Target, folder: str, note: FolderNote) -> bool:
    """Replace the note with one on all of the folder's files, and return whether that worked."""
    removed = [key for key, history in note.items() if history.version == REMOVED]
    forgotten = set(removed[:-REMOVED_FILES])
    files = {key: history for key, history in note.items() if key not in forgotten}
    content = msgspec.json.encode(_Stored(files=files))
    return await write_file(target, note_file_name(folder), content)


def note_file_name(folder: str) -> str:
    return f"folder-{note_key(folder)}.json"
