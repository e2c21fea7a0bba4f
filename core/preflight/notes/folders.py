"""The note on a folder: which checkouts have applied its Git-ignored files, and in which versions.

Git does not share ignored files, so two checkouts can have different ones. With this note, a task
can tell that it would delete or roll back a file from another checkout. This file has the stored
format. The rules are in ``modules/folders/``: ``ignored_files.py``, ``ignored_folder.py`` and
``single_files.py``.

The note is kept with the other notes, because a player might pick up a file in its own folder.
"""

from __future__ import annotations

import hashlib
import zlib
from array import array
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import reduce
from typing import Literal

import msgspec
from msgspec.structs import replace

from preflight.interfaces.target import Target
from preflight.notes.storage import read_versions, write_file

_FORMER_VERSIONS = 10  # of one file
_REMOVED_FILES = 1000
_CHECKOUTS = 20  # of those that have applied one file
_KEY_BYTES = 4

UNKNOWN = ""
"""The version of a file that is older than the note, or whose upload has not ended."""

REMOVED = "-"


class FileHistory(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True, gc=False):
    """A file's ``version``, the checkout that applied it, and its ``former`` ones, latest first.

    It is stored as an array, so the order of the fields is part of the format.
    """

    version: str = UNKNOWN
    checkout: str = ""
    former: tuple[str, ...] = ()
    is_doubtful: bool = False  # nobody has seen that Git ignores it
    unused: int = 0  # release 0.7.0 has a time in this place
    is_single: bool = False  # it comes from a ``file`` task, and not from the source of a ``sync``

    def then(self, version: str, checkout: str) -> FileHistory:
        """Return the history after ``checkout`` has applied ``version``."""
        if version == self.version:
            return self
        known = (self.version, *self.former)
        former = tuple(each for each in known if each not in (version, UNKNOWN, REMOVED))
        former = former[:_FORMER_VERSIONS]
        return replace(self, version=version, checkout=checkout, former=former, unused=0)

    def is_undone_by(self, version: str, checkout: str, applied: str | None) -> bool:
        """Return whether applying ``version`` would roll back another checkout's work.

        ``applied`` is the version that ``checkout`` last applied. If that checkout has itself
        applied the current version, returning to a former one is its own decision.
        """
        is_own = applied == self.version or (checkout and checkout == self.checkout)
        return version in self.former and not is_own


FileHistories = dict[str, FileHistory]
"""The history of each file by its :func:`note_key`. The latest removal comes last."""


class Keys(msgspec.Struct, frozen=True, array_like=True):
    """A set of :func:`name_key`. A build has thousands of files, so each gets only four bytes."""

    packed: bytes

    def __post_init__(self) -> None:
        if len(self.packed) % _KEY_BYTES:
            raise ValueError("the last key is cut off")

    @classmethod
    def of(cls, keys: Iterable[int]) -> Keys:
        return cls(array("I", sorted(keys)).tobytes())

    def __iter__(self) -> Iterator[int]:
        return iter(memoryview(self.packed).cast("I"))

    def __contains__(self, key: int) -> bool:
        keys = memoryview(self.packed).cast("I")
        index = bisect_left(keys, key)
        return index < len(keys) and keys[index] == key


class Group(msgspec.Struct, frozen=True):
    """The ``files`` that exactly these ``checkouts`` have applied."""

    checkouts: tuple[str, ...]
    files: Keys


class Latest(msgspec.Struct, frozen=True):
    """A digest of the ``content`` that was applied last, and the ``checkout`` that brought it."""

    checkout: str
    content: str


class FolderNote(msgspec.Struct, frozen=True, kw_only=True):
    """A folder's note in memory. ``_Stored`` is its form on the target.

    If the note ``is_complete``, a file without an entry in ``histories`` was written on the target.
    ``groups`` and ``latest`` are about a source that Git ignores as a whole.
    """

    histories: FileHistories = {}
    is_complete: bool = False
    groups: list[Group] = []
    latest: Latest | None = None
    needs_rewrite: bool = False  # it is stored in the form that release 0.7.0 misreads


class _Stored(msgspec.Struct, kw_only=True, omit_defaults=True):
    """Complete histories are stored as ``files``, and others as ``single_files``.

    Release 0.8.0 reads that, but writes both as ``single_files``, with ``is_complete``. Release
    0.7.0 takes those for incomplete, so its bundles delete the doubtful files.
    """

    version: Literal[1]
    files: FileHistories | None = None
    single_files: FileHistories = {}
    is_complete: bool = False
    groups: list[Group] = []
    latest: Latest | None = None


def note_key(name: str) -> str:
    """Return a short digest of a path, which keeps the note small."""
    return hashlib.sha256(ascii(name).encode()).hexdigest()[:16]


def name_key(name: str) -> int:
    """Return a four-byte checksum of a path, for :class:`Keys`."""
    return zlib.crc32(name.encode(errors="surrogatepass"))


def version_of(sha256: str) -> str:
    """Return as much of a file's digest as it takes to tell its versions apart."""
    return sha256[:12]


def after_apply(groups: list[Group], checkout: str, source: Keys, others: Keys) -> list[Group]:
    """Return the groups once ``checkout`` has applied ``source``, and left ``others`` in place.

    The checkout joins those that have applied each file of ``source``. A file of ``others`` keeps
    its checkouts, and any other file is forgotten.
    """
    if not groups:
        return [Group((checkout,), source)]
    files = defaultdict[tuple[str, ...], "array[int]"](lambda: array("I"))
    for group in groups:
        joined = group.checkouts
        if checkout not in joined:
            joined = (*joined, checkout)[-_CHECKOUTS:]
        for key in group.files:
            if key in source:
                files[joined].append(key)
            elif key in others:
                files[group.checkouts].append(key)
    known = Keys.of(key for keys in files.values() for key in keys)
    files[(checkout,)].extend(key for key in source if key not in known)
    return [Group(checkouts, Keys.of(keys)) for checkouts, keys in sorted(files.items()) if keys]


async def read_folder_note(target: Target, folder: str) -> FolderNote:
    """Return the note on a folder, or an empty one."""
    return _decode(reduce(merge_texts, await read_versions(target, _file_name(folder)) or [""]))


def merge_texts(older: str, newer: str) -> str:
    """Join the notes that two accounts have kept separately, so that no file loses its owner."""
    old, new = _decode(older), _decode(newer)
    owners = defaultdict[int, dict[str, None]](dict)
    for group in (*old.groups, *new.groups):
        for key in group.files:
            owners[key] |= dict.fromkeys(group.checkouts)
    files = defaultdict[tuple[str, ...], list[int]](list)
    for key, checkouts in owners.items():
        files[(*checkouts,)[-_CHECKOUTS:]].append(key)
    histories = old.histories | new.histories
    for key in old.histories.keys() & new.histories.keys():
        before, now = old.histories[key], new.histories[key]
        known = dict.fromkeys((*now.former, before.version, *before.former))
        former = [each for each in known if each not in (now.version, UNKNOWN, REMOVED)]
        histories[key] = replace(now, former=tuple(former[:_FORMER_VERSIONS]))
    merged = FolderNote(
        histories=histories,
        is_complete=old.is_complete and new.is_complete,
        groups=[Group(checkouts, Keys.of(keys)) for checkouts, keys in sorted(files.items())],
        latest=new.latest or old.latest,
    )
    return _encode(merged).decode()


def _decode(text: str) -> FolderNote:
    try:
        note = msgspec.json.decode(text, type=_Stored)
    except msgspec.DecodeError:
        return FolderNote()
    return FolderNote(
        histories=note.files or note.single_files,
        is_complete=note.is_complete or note.files is not None,
        groups=note.groups,
        latest=note.latest,
        needs_rewrite=note.is_complete,
    )


async def write_folder_note(target: Target, folder: str, note: FolderNote) -> bool:
    """Replace the note on a folder, and return whether that worked."""
    return await write_file(target, _file_name(folder), _encode(note))


def _encode(note: FolderNote) -> bytes:
    removed = [key for key, history in note.histories.items() if history.version == REMOVED]
    forgotten = set(removed[:-_REMOVED_FILES])
    histories = {key: history for key, history in note.histories.items() if key not in forgotten}
    stored = _Stored(version=1, groups=note.groups, latest=note.latest)
    if note.is_complete:
        stored.files = histories
    else:
        stored.single_files = histories
    return msgspec.json.encode(stored)


def _file_name(folder: str) -> str:
    return f"folder-{note_key(folder)}.json"
