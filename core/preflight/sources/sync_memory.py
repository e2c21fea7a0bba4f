"""What a checkout remembers of the files that it has applied, in ``.preflight/synced``.

A new clone starts without it, and so does a checkout after ``git clean -x``, which also removes the
films. Whatever cannot be read or written is forgotten, so that fewer files are deleted, never more.
"""

from __future__ import annotations

import hashlib
import math
import os
import posixpath
import secrets
import threading
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Literal, NamedTuple

import msgspec

from preflight.sources.git_ignored import (
    Ignored,
    IgnoredIn,
    find_deleted,
    find_ignored,
    find_ignored_in,
    find_left_out,
)
from preflight.system import packed
from preflight.system.atomic import atomic_write
from preflight.system.git import work_tree_of
from preflight.system.locks import file_lock
from preflight.system.paths import ensure_private_directory
from preflight.system.threads import run_in_thread

if TYPE_CHECKING:
    from preflight.sources.git_versions import GitVersions

_KEY_BYTES = 8

BUNDLED_ORIGIN = ".preflight-origin"
"""A bundle has no repository, so a source folder from Git has its :class:`Origin` in this file."""


class Origin(msgspec.Struct, frozen=True, kw_only=True):
    """The ID of the ``checkout`` that a source comes from, and the files that Git ignores there."""

    version: Literal[1] = 1
    checkout: str
    ignored: frozenset[str] | None  # None if Git ignores the folder as a whole
    applied_to: frozenset[str] = frozenset()  # see :meth:`SyncMemory.origin_to_bundle`
    left_out: frozenset[str] = frozenset()  # see :func:`find_left_out`

    def is_untouched_for(self, target: str, dest: str) -> bool:
        """Return whether the source was staged just as the checkout last applied it to a folder."""
        return _file_name(target, dest) in self.applied_to


class SyncedFolder(msgspec.Struct, frozen=True, kw_only=True):
    """The versions of the ignored files that were ``applied`` to a folder. A file format."""

    version: Literal[1] = 1
    applied: dict[str, str] = {}
    own_files: str = ""  # a digest of the files, ignored or not, that the last apply has left there
    has_note: bool = False  # the target's note on the folder is known to have these versions
    noted_names: str = ""  # a digest of the names in the note, if Git ignores the whole source
    source_stamp: str = ""  # a digest of such a source and its files' times, at the last apply
    file_stamps: dict[str, str] = {}  # the like for each ``file`` task's source in such a folder
    is_synced: bool = True  # false while only ``file`` tasks have applied to the folder


class FileVersion(NamedTuple):
    """A file of a folder, by its name there."""

    name: str
    size: int
    sha256: str


class SyncMemory:
    """The memory of the checkout in ``project``, for one run. A bundle has none.

    All methods but :meth:`ignores_file` block.
    """

    def __init__(self, project: Path | None = None) -> None:
        self._folder = project and project / ".preflight" / "synced"
        self._answers: dict[tuple[str, frozenset[str]], Ignored | None] = {}
        self._ignored_in: dict[str, IgnoredIn] = {}  # by folder
        self._deleted: dict[str, set[str]] = {}  # by source
        self._left_out: dict[str, frozenset[str]] = {}  # by source
        self._in_git: dict[tuple[str, frozenset[str]], GitVersions] = {}
        self._asking = threading.Lock()

    def ignored(self, source: str, names: Collection[str]) -> Ignored | None:
        """Return the result of :func:`find_ignored`, which a whole fleet shares."""
        key = source, frozenset(names)
        with self._asking:
            if key not in self._answers:
                self._answers[key] = find_ignored(*key)
            return self._answers[key]

    def deleted(self, source: str) -> set[str]:
        """Return the result of :func:`find_deleted`, which a whole fleet shares."""
        with self._asking:
            if source not in self._deleted:
                self._deleted[source] = find_deleted(source) if self.is_in_git(source) else set()
            return self._deleted[source]

    def left_out(self, source: str) -> frozenset[str]:
        """Return the result of :func:`find_left_out`, as it was at staging for a bundle."""
        if not self.is_in_git(source):
            return origin.left_out if (origin := bundled_origin(source)) else frozenset()
        with self._asking:
            if source not in self._left_out:
                self._left_out[source] = find_left_out(source)
            return self._left_out[source]

    async def ignores_file(self, path: str) -> bool:
        """Return whether Git ignores a file. A whole fleet shares the answer for its folder."""
        if self._folder is None:
            return False
        folder, name = os.path.split(path)

        def ask() -> None:
            with self._asking:
                if folder not in self._ignored_in:
                    self._ignored_in[folder] = find_ignored_in(folder)

        if folder not in self._ignored_in:
            await run_in_thread(ask)
        return name in self._ignored_in[folder].names

    def is_in_ignored_folder(self, path: str) -> bool:
        """Return whether Git ignores all of a file's folder. Call :meth:`ignores_file` first."""
        return self._ignored_in[os.path.dirname(path)].is_whole

    @property
    def has_checkout(self) -> bool:
        """Whether the sources are those of the project itself, and not a bundle's copies."""
        return self._folder is not None

    def is_in_git(self, source: str) -> bool:
        """Return whether a folder lies in a work tree. That a bundle does so means nothing."""
        return self._folder is not None and work_tree_of(source) is not None

    def checkout_id(self, *, create: bool) -> str:
        """Return the random name of this checkout, or nothing if it has none.

        It depends on the path, or a colleague's copy of the project would pass for the original.
        """
        if self._folder is None:
            return ""
        path = self._folder / "id"
        with suppress(OSError, ValueError):
            if create and not path.exists():
                _make_folder(self._folder)
                with file_lock(self._folder):
                    if not path.exists():
                        atomic_write(path, secrets.token_hex(8).encode())
            return hashlib.sha256(path.read_bytes() + bytes(path.resolve())).hexdigest()[:16]
        return ""

    def checkout_of(self, source: str, *, create: bool) -> str:
        """Return the ID of the checkout that a folder comes from, or nothing outside Git."""
        if origin := bundled_origin(source):
            return origin.checkout
        return self.checkout_id(create=create) if self.is_in_git(source) else ""

    def first_run_at(self) -> float:
        """Return the Unix time since which this checkout has been in use, at least."""
        if self._folder:
            with suppress(OSError):
                return self._folder.with_name(".gitignore").stat().st_mtime
        return math.inf

    def load(self, target: str, dest: str) -> SyncedFolder | None:
        """Return what is known of a target's folder, or ``None`` at the first sight of it."""
        return _read(self._folder / _file_name(target, dest)) if self._folder else None

    def save(self, target: str, dest: str, synced: SyncedFolder) -> None:
        if self._folder:
            with suppress(OSError, ValueError):
                _make_folder(self._folder)
                atomic_write(self._folder / _file_name(target, dest), msgspec.json.encode(synced))

    def save_versions(self, target: str, dest: str, files: Iterable[tuple[str, str]]) -> None:
        """Remember the names and digests of the files that an apply has left in a folder."""
        if self._folder is None:
            return
        path = self._folder / _file_name(target, dest, ".versions")
        keys = b"".join(_version_key(name, sha256) for name, sha256 in files)
        with suppress(OSError, ValueError):
            if not (path.exists() and path.read_bytes() == keys):
                _make_folder(self._folder)
                atomic_write(path, keys)

    def known_versions(
        self, target: str, dest: str, sources: Iterable[str], files: Collection[FileVersion]
    ) -> set[FileVersion]:
        """Return the versions that the last apply left in a folder, or that a source's Git has."""
        from preflight.sources.git_versions import GitVersions  # only a check with changes needs it

        keys = b""
        if self._folder:
            with suppress(OSError):
                keys = (self._folder / _file_name(target, dest, ".versions")).read_bytes()
        known = {file for file in files if _version_key(file.name, file.sha256) in keys}
        for source in filter(self.is_in_git, sources):
            names = {file: posixpath.basename(file.name) for file in files if file not in known}
            key = source, frozenset(names.values())
            with self._asking:
                if names and key not in self._in_git:
                    self._in_git[key] = GitVersions(*key)
                known.update(
                    file
                    for file, name in names.items()
                    if self._in_git[key].has(name, file.size, file.sha256)
                )
        return known

    def origin_to_bundle(
        self,
        source: Path,
        names: Collection[str],
        *,
        even_if_whole: bool,
        stamps: Callable[[], Collection[str]] = tuple,
    ) -> bytes:
        """Return the content of :data:`BUNDLED_ORIGIN`, or nothing if it has nothing to say.

        A bundle has neither this memory nor the files' times. So the origin lists the folders whose
        ``source_stamp`` is among the ``stamps`` that the source has now.
        """
        ignored = self.ignored(str(source), names)
        if ignored is None and not self.is_in_git(str(source)):
            return b""
        applied_to = frozenset[str]()
        if (ignored is None or ignored.names) and (last := self._source_stamps):
            current = stamps()
            applied_to = frozenset(name for name in last if last[name] in current)
        if ignored is None and not (even_if_whole or applied_to):
            return b""
        left_out = self.left_out(str(source))
        needs_id = ignored is None or bool(ignored.names or left_out)
        if not (checkout := self.checkout_id(create=needs_id)):
            return b""
        origin = Origin(
            checkout=checkout,
            ignored=ignored.names if ignored else None,
            applied_to=applied_to,
            left_out=left_out,
        )
        return msgspec.json.encode(origin, order="deterministic")

    @cached_property
    def _source_stamps(self) -> dict[str, str]:
        """The ``source_stamp`` of each folder that has one, by the name of its file."""
        files = self._folder.glob("*.json") if self._folder else ()
        found = ((file.name, _read(file)) for file in files)
        return {name: each.source_stamp for name, each in found if each and each.source_stamp}


def _read(file: Path) -> SyncedFolder | None:
    with suppress(OSError, ValueError, msgspec.DecodeError):
        return msgspec.json.decode(file.read_bytes(), type=SyncedFolder)
    return None


def bundled_origin(source: str) -> Origin | None:
    """Return where a source folder of a bundle was staged. Blocks."""
    path = Path(source, BUNDLED_ORIGIN)
    with suppress(OSError, msgspec.DecodeError), packed.open_file(path) as file:
        return msgspec.json.decode(file.read(), type=Origin)
    return None


def _make_folder(folder: Path) -> None:
    if not folder.is_dir():
        folder.parent.mkdir(exist_ok=True)
        ensure_private_directory(folder)


def _file_name(target: str, dest: str, suffix: str = ".json") -> str:
    return hashlib.sha256(ascii((target, dest)).encode()).hexdigest()[:32] + suffix


def _version_key(name: str, sha256: str) -> bytes:
    """A ``.versions`` file has one such key for each file, without separators."""
    return hashlib.sha256((sha256 + name).encode(errors="surrogatepass")).digest()[:_KEY_BYTES]
