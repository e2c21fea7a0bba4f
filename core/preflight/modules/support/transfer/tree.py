"""Folder listings, exclude patterns, and the listing of a folder on the controller."""

from __future__ import annotations

import itertools
import os
import re
import stat
import threading
from collections.abc import Iterator, Sequence
from fnmatch import translate
from pathlib import Path
from typing import Literal

import msgspec

from preflight.errors import ModuleError
from preflight.interfaces.sources import DIGESTS, IGNORED_FOLDERS, hash_in_thread

STAGING_NAME = ".preflight-partial"
"""The hidden folder in which files are assembled."""

_NEVER_SYNCED = (
    *sorted(IGNORED_FOLDERS),
    *(".preflight-*", "lost+found", "System Volume Information", "$RECYCLE.BIN"),
)

Kind = Literal["file", "directory", "link", "special file"]


class Entry(msgspec.Struct, kw_only=True, gc=False):
    """One entry of a folder. Links are not followed.

    ``signature`` changes whenever the content does, and is empty if the file is too new to tell.
    ``identity`` is the part of it that survives a rename. ``sha256`` is filled in when needed.
    """

    kind: Kind
    size: int = 0
    mode: int = 0
    uid: str = ""
    gid: str = ""
    device: str = ""
    identity: str = ""
    signature: str = ""
    sha256: str = ""


class Tree(msgspec.Struct, kw_only=True):
    """The entries below the real path ``root``, by their relative names with forward slashes."""

    root: str
    exists: bool = True
    entries: dict[str, Entry] = {}
    free_bytes: int | None = None
    device: str = ""
    naming: Literal["posix", "caseless", "fat", "windows"] = "posix"
    protected: bool = False  # a system or home folder, in which nothing is ever deleted
    writable: bool = True


class Excludes:
    """Wildcard patterns, which ignore case so that they mean the same on every platform.

    A pattern with a slash starts at the root. A final slash matches only folders.
    """

    def __init__(self, patterns: Sequence[str]) -> None:
        patterns = [pattern.replace("\\", "/") for pattern in (*_NEVER_SYNCED, *patterns)]
        self.plain_names = [text for text in patterns if not re.search(r"[][*?/]", text)]

        def combine(*, folder: bool, anchored: bool) -> re.Pattern[str]:
            choices = [
                translate(text.removeprefix("./").strip("/"))
                for text in (*patterns, *(text[3:] for text in patterns if text.startswith("**/")))
                if ("/" in text.rstrip("/")) == anchored and (folder or not text.endswith("/"))
            ]
            return re.compile("|".join(choices) or "(?!)", re.IGNORECASE)

        self._names = [combine(folder=folder, anchored=False) for folder in (False, True)]
        self._paths = [combine(folder=folder, anchored=True) for folder in (False, True)]

    def match(self, name: str, *, is_folder: bool) -> bool:
        """Return whether a pattern matches the entry itself, regardless of its parents."""
        base = name.rpartition("/")[2]
        return bool(self._names[is_folder].match(base) or self._paths[is_folder].match(name))

    def filter(self, entries: dict[str, Entry]) -> dict[str, Entry]:
        """Return the entries that are neither excluded nor in an excluded folder, parents first."""
        kept: dict[str, Entry] = {}
        for name in sorted(entries):
            parent, is_folder = parent_of(name), entries[name].kind != "file"
            if (not parent or parent in kept) and not self.match(name, is_folder=is_folder):
                kept[name] = entries[name]
        return kept


def parent_of(name: str) -> str:
    """Return the folder of a relative name, which is empty for the root."""
    return name.rpartition("/")[0]


def walk_source(
    root: str, excludes: Excludes, prefix: str = ""
) -> Iterator[tuple[str, os.stat_result]]:
    """Yield the files and folders to copy from the controller. Blocks, and raises ``OSError``.

    A link to a file counts as that file.
    """
    for entry in list(os.scandir(os.path.join(root, prefix))):
        name, is_folder = prefix + entry.name, entry.is_dir()
        if excludes.match(name, is_folder=is_folder):
            continue
        status = os.stat(entry)  # on Windows, entry.stat() lacks the file's identity
        if entry.is_symlink() if is_folder else not stat.S_ISREG(status.st_mode):
            raise unsupported_entry(entry.path, "link to a folder" if is_folder else "special file")
        yield name, status
        if is_folder:
            yield from walk_source(root, excludes, f"{name}/")


_scan_lock = threading.Lock()
_latest_scans: dict[tuple[str, ...], tuple[int, Tree]] = {}
_tickets = itertools.count()


async def scan_source(folder: Path, exclude: Sequence[str]) -> Tree:
    """List and hash a folder on the controller. Raises ``OSError``; do not modify the result.

    Callers share any scan that started after their call, so a fleet needs only a few.
    """
    key, ticket = (str(folder), *exclude), next(_tickets)

    def scan() -> Tree:
        with _scan_lock:
            if key not in _latest_scans or _latest_scans[key][0] < ticket:
                _latest_scans[key] = next(_tickets), _scan(folder, Excludes(exclude))
            return _latest_scans[key][1]

    return await hash_in_thread(scan)


def _scan(folder: Path, excludes: Excludes) -> Tree:
    tree = Tree(root=os.path.realpath(folder))
    for name, status in walk_source(str(folder), excludes):
        if stat.S_ISDIR(status.st_mode):
            tree.entries[name] = Entry(kind="directory")
        else:
            sha256 = DIGESTS.of(os.path.join(folder, *name.split("/")), status)
            tree.entries[name] = Entry(
                kind="file", size=status.st_size, mode=status.st_mode, sha256=sha256
            )
    DIGESTS.save()
    return tree


def unsupported_entry(path: str, kind: str) -> ModuleError:
    """Return the error for something in a source that cannot be copied."""
    return ModuleError(f"{path} is a {kind}, which sync does not copy: remove or exclude it")
