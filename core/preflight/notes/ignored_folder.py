"""The note on a folder whose source Git ignores as a whole: which checkouts applied which files.

Such a folder may be a build of many thousand files, so the note spends only four bytes on each.
It has the same file name as the note of ``ignored_files.py``, and either form replaces the other.
:class:`Stored` reads both.
"""

from __future__ import annotations

import zlib
from array import array
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Literal

import msgspec

from preflight.interfaces.target import Target
from preflight.notes.ignored_files import FolderNote, note_file_name
from preflight.notes.storage import read_file, write_file

CHECKOUTS = 20
"""How many of the checkouts that have applied a file the note remembers."""

_KEY_BYTES = 4


class Keys(msgspec.Struct, frozen=True, array_like=True):
    """A set of :func:`name_key`, sorted and packed, so that it holds no object for each file."""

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


class Stored(msgspec.Struct, kw_only=True, omit_defaults=True):
    """Has ``files`` in place of ``groups`` if Git had a part of the last ``sync``'s source.

    ``files`` covers the whole folder, so whatever it lacks was written by the player. Until there
    is such a list, ``file`` tasks use ``single_files``, which says nothing about other files.
    """

    version: Literal[1]
    groups: list[Group] = []
    latest: Latest | None = None
    files: FolderNote | None = None
    single_files: FolderNote = {}

    @property
    def histories(self) -> FolderNote:
        return self.single_files if self.files is None else self.files


def name_key(name: str) -> int:
    return zlib.crc32(name.encode(errors="surrogatepass"))


def after_apply(groups: list[Group], checkout: str, source: Keys, others: Keys) -> list[Group]:
    """Return the groups once ``checkout`` has applied ``source``, and left ``others`` in place."""
    if not groups:
        return [Group((checkout,), source)]
    files = defaultdict[tuple[str, ...], "array[int]"](lambda: array("I"))
    for group in groups:
        joined = group.checkouts
        if checkout not in joined:
            joined = (*joined, checkout)[-CHECKOUTS:]
        for key in group.files:
            if key in source:
                files[joined].append(key)
            elif key in others:
                files[group.checkouts].append(key)
    known = Keys.of(key for keys in files.values() for key in keys)
    files[(checkout,)].extend(key for key in source if key not in known)
    return [Group(checkouts, Keys.of(keys)) for checkouts, keys in sorted(files.items()) if keys]


async def read_stored(target: Target, folder: str) -> Stored:
    """Return the note on a folder, or an empty one."""
    try:
        return msgspec.json.decode(await read_file(target, note_file_name(folder)), type=Stored)
    except msgspec.DecodeError:
        return Stored(version=1)


async def write_stored(target: Target, folder: str, stored: Stored) -> bool:
    """Replace the note on a folder, and return whether that worked."""
    return await write_file(target, note_file_name(folder), msgspec.json.encode(stored))
