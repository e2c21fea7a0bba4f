"""The operations on a target's folders that each platform implements."""

from __future__ import annotations

import zlib
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple, Protocol, TypeVar

import msgspec

from preflight.errors import ModuleError
from preflight.interfaces.transfers import Part
from preflight.system.gzip_stream import GZIP_FORMAT
from preflight.transfers.excludes import Excludes
from preflight.transfers.tree import Tree

T = TypeVar("T")

MAX_LISTING_BYTES = 64 * 1024 * 1024
TOO_MANY_FILES = "it has too many files; sync its subfolders separately"

MANY_FOLDERS = 16
"""An update of this many folders on a POSIX target lets them share their processes."""

_BATCH_ITEMS = 2000
_BATCH_CHARS = 200_000


class Access(NamedTuple):
    """A POSIX mode and ``chown`` argument; ``None`` and an empty string change nothing.

    A replacement tries to keep its ``old_owner``, and only then its ``special_bits``. For a new
    entry in a home, that is its heir.
    """

    mode: int | None = None
    owner: str = ""
    old_owner: str = ""
    special_bits: int = 0
    keeps_acl: bool = False
    is_mode_absolute: bool = False  # the task gave the whole mode, so it is never reduced
    is_mode_optional: bool = False  # the task did not ask for it, so the disk may refuse it


class Commit(msgspec.Struct, kw_only=True):
    """The steps that bring a folder up to date, in this order. Names are relative to the folder.

    ``moves`` maps names to staged files. Removals list children before their parents, and are never
    recursive, so a folder that has gained entries stays. ``access`` applies to a file before it
    appears, as does the mode of a new folder.
    ``saves`` maps files that later steps remove or replace to the new folder in which they end up.
    ``renames`` maps names in ``moves`` to files in ``removals``, which stand in for staged files.
    ``whole_folders`` maps new folders to staged ones that hold nothing but their ``moves``, so that
    renaming the staged folder may replace those steps.
    """

    saves: dict[str, str] = {}
    obstacles: list[str] = []
    directories: list[str] = []
    moves: dict[str, str] = {}
    renames: dict[str, str] = {}
    whole_folders: dict[str, str] = {}
    links: dict[str, str] = {}  # where each leads
    link_owner: str = ""  # an argument of chown
    access: dict[str, Access] = {}
    removals: list[str] = []
    keep_staging: bool = False  # for a later update


class Folders(Protocol):
    """The folder operations of one target, run with a task's privileges."""

    async def scan(
        self,
        path: str,
        excludes: Excludes | None = None,
        *,
        only: Collection[str] | None = None,
        in_use: bool = False,
    ) -> Tree:
        """List a folder without entering links. Writes nothing.

        What is below excluded folders may be left out, and excluded entries may lack all details.
        Of the folders directly in ``path``, ``only`` names those whose content is needed. If the
        folder is ``in_use``, an entry that disappears meanwhile is no error.
        """
        ...

    async def private(self, dest: Tree, names: Sequence[str]) -> set[str]:
        """Return the names that other users cannot read, or could not if they were created."""
        ...

    async def digests(self, root: str, names: Sequence[str], *, flush: bool = False) -> list[str]:
        """Return the SHA-256 of each file. With ``flush``, also force the files to disk."""
        ...

    async def read_back(self, staging: str, expected: Mapping[str, str]) -> tuple[Tree, list[str]]:
        """List a staging folder, and flush and hash the files that should have these digests."""
        ...

    async def open_staging(self, path: str) -> Tree:
        """List a staging folder, after creating it and its parents if necessary."""
        ...

    async def discard(self, staging: str, names: Sequence[str]) -> None:
        """Remove staged files."""
        ...

    async def copy(self, staging: str, parts: Sequence[Part]) -> None:
        """Stage whole files whose sources are on the target."""
        ...

    async def commit(self, dest: Tree, steps: Commit) -> None:
        """Carry out the steps without following links, and remove the staging folder."""
        ...

    async def commit_file(self, path: str, staging: str, part: Part, mode: int | None) -> None:
        """Replace one file as ``put_file`` would, and remove the staging folder beside it."""
        ...


def batches(
    items: Iterable[T], max_items: int = _BATCH_ITEMS, max_chars: int = _BATCH_CHARS
) -> Iterator[list[T]]:
    """Split items into groups that fit in one request, which needs no temporary file."""
    batch: list[T] = []
    chars = 0
    for item in items:
        batch.append(item)
        chars += len(str(item))
        if len(batch) == max_items or chars > max_chars:
            yield batch
            batch, chars = [], 0
    if batch:
        yield batch


def unpack_listing(gzipped: bytes, error: str) -> bytes:
    """Return a listing of bounded size, or raise a ``ModuleError`` that starts with ``error``."""
    unpacker = zlib.decompressobj(GZIP_FORMAT)
    try:
        listing = unpacker.decompress(gzipped, MAX_LISTING_BYTES)
    except zlib.error as exc:
        raise ModuleError(f"{error}: the output of gzip is damaged") from exc
    if not unpacker.eof:
        raise ModuleError(f"{error}: {TOO_MANY_FILES}")
    return listing
