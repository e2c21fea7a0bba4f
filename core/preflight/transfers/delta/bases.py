"""Choose the old files from which new ones can be built."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from preflight.interfaces.transfers import LARGE_BYTES, Part
from preflight.transfers.staged_names import StagedNames
from preflight.transfers.tree import STAGING_NAME, Tree

SMALL_BYTES = 64_000
"""A smaller file always travels whole, and a smaller amount is not worth a further round trip."""

PATCHED_BYTES = 1024 * 1024
"""From this size, a file is worth a chunk list even on its own, and a check an estimate."""

_VERSION = re.compile(r"[0-9a-f]{7,}|[0-9.]+")  # a hash or a number

# These are compressed already, and change throughout when they are exported again.
_FILMS = {".mp4", ".m4v", ".mov", ".mkv", ".webm", ".avi", ".wmv", ".mpg", ".mpeg", ".ogv"}
_PICTURES = {".jpg", ".jpeg", ".png", ".gif", ".webp", ".avif", ".heic"}
_SOUNDS = {".mp3", ".m4a", ".aac", ".ogg", ".opus", ".flac"}
_MEDIA = _FILMS | _PICTURES | _SOUNDS


class OldFiles(NamedTuple):
    """The destination before an update. ``moves`` maps its names to those of staged files."""

    dest: Tree
    moves: Mapping[str, str]
    unwanted: Collection[str] = ()  # the names that the source lacks
    may_have_relatives: bool = False  # a single file has a new name, and ``dest`` is not listed yet
    staged_names: StagedNames = StagedNames()


class NewFile(NamedTuple):
    name: str  # in the destination
    part: Part
    sha256: str


def extension(name: str) -> str:
    return posixpath.splitext(name)[1].lower()


def is_media(name: str) -> bool:
    return extension(name) in _MEDIA


def is_worth_patching(name: str, size: int) -> bool:
    """Return whether a file justifies the round trips on its own."""
    return size >= PATCHED_BYTES and not is_media(name)


def worth_searching(files: Sequence[NewFile]) -> list[NewFile]:
    """Return the files in which to look for the blocks of an old version that has no chunk list."""
    return [f for f in files if f.part.size >= (LARGE_BYTES if is_media(f.name) else SMALL_BYTES)]


def new_files(files: Mapping[Part, str], old: OldFiles) -> list[NewFile]:
    names = {staged: name for name, staged in old.moves.items()}
    return [NewFile(names[part.name], part, sha256) for part, sha256 in files.items()]


def relatives(file: NewFile, folder: Tree) -> OldFiles:
    """Choose the newest file whose name differs only in a version, and the newest of equal size.

    The target has to read them, and the folder may be full of other tasks' files.
    """
    sizes, stem = _file_sizes(folder), _VERSION.sub("", file.name)
    by_age = sorted(sizes, key=lambda name: folder.entries[name].stamp.partition(" ")[2])
    versions = [name for name in by_age if _VERSION.sub("", name) == stem][-1:]
    copies = [name for name in by_age if sizes[name] == file.part.size][-1:]
    entries = {name: folder.entries[name] for name in versions + copies}
    return OldFiles(Tree(root=folder.root, entries=entries), {file.name: file.part.name}, versions)


def possible_copies(files: Sequence[NewFile], old: OldFiles) -> list[str]:
    """Return the old files that have the size of a new one."""
    sizes = _file_sizes(old.dest)
    common = set(sizes.values()) & {file.part.size for file in files}
    if sum(file.part.size for file in files if file.part.size in common) < SMALL_BYTES:
        return []
    return [name for name, size in sizes.items() if size in common]


def old_versions(files: Sequence[NewFile], old: OldFiles) -> dict[NewFile, str]:
    """Pair each file with the one that it replaces.

    Names often hold a version, so a new name gets the unwanted file of its type nearest in size.
    """
    sizes = {name: size for name, size in _file_sizes(old.dest).items() if size >= SMALL_BYTES}
    unwanted: defaultdict[str, list[str]] = defaultdict(list)
    for name in sizes.keys() & old.unwanted:
        unwanted[_type_of(name)].append(name)
    versions: dict[NewFile, str] = {}
    for file in files:
        names = [file.name] if file.name in sizes else unwanted[_type_of(file.name)]
        if names:
            _, versions[file] = min((abs(sizes[name] - file.part.size), name) for name in names)
    return versions


def duplicates(files: Sequence[NewFile]) -> dict[NewFile, NewFile]:
    """Map each new file that repeats another to the first of its kind, except for small ones."""
    first = {file.sha256: file for file in reversed(files)}
    repeats = [file for file in files if first[file.sha256] != file]
    return {file: first[file.sha256] for file in repeats if file.part.size >= SMALL_BYTES}


def _type_of(name: str) -> str:
    """Return the extension, also for a name such as ``libcef.so.1.2``."""
    return extension(re.sub(r"(\.[0-9]+)+$", "", name))


def _file_sizes(dest: Tree) -> dict[str, int]:
    return {
        name: entry.size
        for name, entry in dest.entries.items()
        if entry.kind == "file" and entry.size and not name.startswith(STAGING_NAME)
    }
