"""Folder listings, and the relative names in them."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Container, Iterable, Iterator, Sequence
from typing import Literal

import msgspec

from preflight.advice import ParamAdvice
from preflight.errors import ModuleError
from preflight.sources.lfs import Identity
from preflight.transfers.excludes import Excludes

STAGING_NAME = ".preflight-partial"
"""The hidden folder in which files are assembled."""

TEMPORARY_NAME = ".preflight-moved"
"""A file that exists for a moment beside the files that are moved into place."""

LEFTOVER_NAMES = (TEMPORARY_NAME, f"{TEMPORARY_NAME}1.tmp", f"{TEMPORARY_NAME}2.tmp")
"""What an interrupted move can leave behind. Only release 0.4.0 wrote the last two."""

MAX_DEPTH = 200
"""The most parts that a name in a source or an archive may have."""

_WINDOWS_TICKS_PER_S = 10_000_000
_MAX_LINK_CHAIN = 40

Kind = Literal["file", "directory", "link", "special file"]


class Entry(msgspec.Struct, kw_only=True, gc=False):
    """One entry of a folder. Links are not followed.

    ``signature`` changes whenever the content does, and is empty if the file is too new to tell.
    ``identity`` is the part of it that survives a rename. ``sha256``, and where a ``link`` leads,
    are filled in when needed. If a source has only a Git LFS pointer, ``size`` and ``sha256`` are
    those of the content that it stands for, and ``pointer`` has its own. A source's file
    that has a ``link`` is the copy of a link, for a target that is not to get the link itself.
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
    link: str = ""
    pointer: Identity | None = None

    @property
    def stamp(self) -> str:
        """The size and the time of the last write, which also survive mounting a disk again."""
        return " ".join(self.identity.split()[-2:])


class Tree(msgspec.Struct, kw_only=True):
    """The entries below the real path ``root``, by their relative names with forward slashes."""

    root: str
    origin: str = ""  # the real path of a source on the controller, which may be a single file
    exists: bool = True
    is_closed: bool = False  # a source folder on the controller that other accounts cannot enter
    entries: dict[str, Entry] = {}
    free_bytes: int | None = None
    listed_at: int = 0  # by the target's clock, in the unit of its files' times
    device: str = ""
    naming: Literal["posix", "caseless", "fat", "windows"] = "posix"
    protected: bool = False  # a system or home folder, in which nothing is ever deleted
    writable: bool = True
    has_gzip: bool = False  # the target can unpack that format
    mode: int = 0o755
    uid: str = ""
    gid: str = ""
    own_uid: str = ""  # of the account that has listed it, if that is the folder's owner
    own_gid: str = ""  # likewise
    heir: str = ""  # see the module homes
    heir_name: str = ""
    unreadable: set[str] = set()  # folders whose entries are missing from the listing
    mounts: set[str] = set()  # the entries that are mount points, if the listing was ``in_use``
    sent_bytes: int | None = None  # what it took to fill a staging folder, if worth reporting
    places: dict[str, str] = {}  # where a staging folder has the files that are in groups
    joined: dict[str, str] = {}  # the real path of each subfolder, if a source is made of several

    @property
    def roots(self) -> list[str]:
        """The real paths of the folders that a source is read from."""
        return list(self.joined.values()) or [self.root]

    def path_of(self, name: str) -> str:
        """Return where an entry is read. The ``root`` of a ``joined`` source is only a label."""
        top, slash, rest = name.partition("/")
        return self.joined[top] + slash + rest if top in self.joined else f"{self.root}/{name}"

    def place_of(self, staged_name: str) -> str:
        """Return where a staging folder has the file for which a plan has this name."""
        return self.places.get(staged_name, staged_name)

    def idle_s(self, name: str) -> float:
        """Return for how long an entry of a target had not been written to when it was listed."""
        idle = self.listed_at - float(self.entries[name].identity.split()[-1])
        return idle / _WINDOWS_TICKS_PER_S if self.naming == "windows" else idle

    @property
    def has_links(self) -> bool:
        """Whether symbolic links can be created in it."""
        return self.naming not in ("fat", "windows")

    def nearest(self, name: str) -> str:
        """Return the name itself if it exists, or else its closest parent that does."""
        while name and name not in self.entries:
            name = parent_of(name)
        return name

    def follow(self, name: str, link: str) -> str | None:
        """Return what a link at ``name`` leads to, or ``None`` if that is not in the listing."""
        below = ""  # the rest of a path that leads through a link to a folder
        for _ in range(_MAX_LINK_CHAIN):
            if not stays_inside(name, link):
                break
            path = without_dots(posixpath.normpath(posixpath.join(parent_of(name), link, below)))
            name = self.nearest(path)
            if not name or self.entries[name].kind != "link":
                return name if name == path else None
            link, below = self.entries[name].link, path[len(name) + 1 :]
        return None

    def device_of(self, name: str) -> str:
        """Return the device that an entry is on, or would be on if it were created."""
        name = self.nearest(name)
        return self.entries[name].device if name else self.device

    def heir_of(self, name: str) -> str:
        """Return the heir of a new entry, which has none in a folder of someone else."""
        folder = self.heir and self.nearest(parent_of(name))
        is_foreign = folder and self.entries[folder].uid != self.heir.partition(":")[0]
        return "" if is_foreign else self.heir

    def mount_of(self, name: str) -> str:
        """Return the mount point below the root that an entry is, or is in, or else ""."""
        while name and name not in self.mounts:
            name = parent_of(name)
        return name

    def expect_readable(self, names: Container[str]) -> None:
        """Raise if one of the named folders could not be listed."""
        for name in sorted(self.unreadable):
            if name in names:
                problem = f"cannot list {self.root}/{name}: Permission denied"
                raise ModuleError(f"{problem}: set become{ParamAdvice.OR_EXCLUDE}")


def without_excluded(entries: dict[str, Entry], excludes: Excludes) -> dict[str, Entry]:
    """Return the entries that are neither excluded nor in an excluded folder, parents first."""
    kept: dict[str, Entry] = {}
    for name in sorted(entries):
        parent, is_folder = parent_of(name), entries[name].kind != "file"
        if (not parent or parent in kept) and not excludes.match(name, is_folder=is_folder):
            kept[name] = entries[name]
    return kept


def kept_names(names: Iterable[str], dest: Tree, keep: Sequence[str]) -> set[str]:
    """Return the names that ``dest`` keeps: those that it has, if they or a folder above match.

    Nothing is added below a kept link or file, or in a kept folder that cannot be listed.
    """
    kept: set[str] = set()
    closed: set[str] = set()
    if not keep:
        return kept
    patterns = Excludes(keep)
    for name in sorted(names):
        old, parent = dest.entries.get(name), parent_of(name)
        if parent in closed:
            closed.add(name)
        elif old and (parent in kept or patterns.match(name, is_folder=old.kind != "file")):
            is_open = old.kind == "directory" and name not in dest.unreadable
            (kept if is_open else closed).add(name)
    return kept | closed


def parent_of(name: str) -> str:
    """Return the folder of a relative name, which is empty for the root."""
    return name.rpartition("/")[0]


def folders_above(name: str) -> Iterator[str]:
    """Yield the folders that hold a relative name, from the closest one up, without the root."""
    while name := parent_of(name):
        yield name


def without_dots(name: str) -> str:
    return "/".join(part for part in name.split("/") if part not in ("", "."))


def stays_inside(name: str, link: str) -> bool:
    """Return whether a link stays in the folder. A ``..`` after a name could follow a link out."""
    parts = without_dots(link).split("/")
    levels_up, depth = parts.count(".."), without_dots(name).count("/")
    is_relative = bool(link) and not re.search(r"^/|[\x00-\x1f]", link)
    return is_relative and levels_up <= depth and ".." not in parts[levels_up:]
