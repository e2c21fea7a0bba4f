"""Content digests of files and folders on the controller.

Files are streamed, and a digest is reused until the file's metadata changes, so a large file that
goes to many targets is hashed once. The digests of large files are also kept between runs.
"""

from __future__ import annotations

import errno
import hashlib
import io
import os
import stat
import threading
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from preflight.sources.digest_cache import (
    TIMESTAMP_RESOLUTION_S,
    Entries,
    load_digests,
    save_digests,
)
from preflight.sources.finder import is_finder_file
from preflight.sources.lfs import Identity, read_pointer
from preflight.system import packed
from preflight.system.threads import run_in_thread, stop_if_cancelled

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

UNREADABLE = "unreadable"
"""The digest of a source that is missing or cannot be read."""

_SMALL_BYTES = 64 * 1024  # hashing this much is faster than switching to a thread
IGNORED_FOLDERS = frozenset({".git", ".preflight"})

ListFolder = Callable[[Path, Sequence[str], Mapping[str, object]], dict[str, str]]
"""Given a source folder, exclude patterns and a task's params, returns the names that it reads.

A link that may be copied as such maps to where it leads, and every other name to an empty string.
"""

BUNDLED_LINKS = ".preflight-links"
"""A bundle holds only files, so it lists the links of a source folder in this JSON file there."""


class Coverage(NamedTuple):
    """What the digest of a folder covers besides names and contents."""

    modes: bool = False  # whether each file is executable
    links: bool = False  # the content of linked folders
    select: Callable[[Path], Collection[str] | None] | None = None  # the only names that count
    pointers: bool = False  # a Git LFS pointer counts as the content that it stands for
    finder_files: bool = False  # as in the digests that releases before 0.11.0 have stored
    link_paths: bool = False  # where each link to a file leads


NAMES_AND_CONTENT = Coverage(pointers=True)


class _CancellableFile(io.FileIO):
    def readinto(self, buffer: WriteableBuffer, /) -> int:
        stop_if_cancelled()
        return super().readinto(buffer)


class SourceDigests:
    """A cache of file digests. With ``reread``, those of earlier runs are ignored."""

    def __init__(self) -> None:
        self.reread = False
        self._current: Entries = {}
        self._stored: dict[str, Entries] = {}  # by folder
        self._unsaved: set[str] = set()
        self._locks: dict[str, threading.Lock] = {}
        self.pointers: dict[str, Identity] = {}
        """What each Git LFS pointer among the hashed files stands for, by its own digest."""

    def of(self, path: str, status: os.stat_result) -> str:
        """Return the SHA-256 of a regular file in hex. Blocks, and raises ``OSError``."""
        if file := packed.find(path):
            return file.sha256
        if not stat.S_ISREG(status.st_mode):  # opening a FIFO would block
            raise OSError(errno.EINVAL, "is not a regular file", path)
        signature = _signature(status)
        with self._locks.setdefault(path, threading.Lock()):
            cached_signature, digest = self._current.get(path, ("", ""))
            if cached_signature == signature:
                return digest
            # A file that changed very recently could change again with the same timestamps.
            is_stable = time.time() - max(status.st_mtime, status.st_ctime) > TIMESTAMP_RESOLUTION_S
            if status.st_size > _SMALL_BYTES:
                digest = self._large_file_digest(path, signature, store=is_stable)
            else:
                data = Path(path).read_bytes()
                digest = hashlib.sha256(data).hexdigest()
                if content := read_pointer(data):
                    self.pointers[digest] = content
            if is_stable or status.st_size > _SMALL_BYTES:
                self._current[path] = signature, digest
            return digest

    def is_known(self, path: str, status: os.stat_result) -> bool:
        """Return whether :meth:`of` would read nothing."""
        return self._current.get(path, ("", ""))[0] == _signature(status)

    def save(self) -> None:
        """Store the new digests for later runs. Blocks."""
        for folder in self._unsaved.copy():
            self._unsaved.discard(folder)
            save_digests(self._stored[folder].copy(), "controller", folder)

    def remembered(self, path: str, status: os.stat_result) -> str:
        """Return the stored digest of a large file, or nothing, without reading it. Blocks."""
        folder, name = os.path.split(os.path.abspath(path))
        signature, digest = self._stored_in(folder).get(name, ("", ""))
        return digest if signature == _signature(status) else ""

    def last_stored(self, path: str) -> str:
        """Return the digest that a large file last had, even if it is gone, or nothing. Blocks."""
        folder, name = os.path.split(os.path.abspath(path))
        return self._stored_in(folder).get(name, ("", ""))[1]

    def _stored_in(self, folder: str) -> Entries:
        if folder not in self._stored:
            self._stored.setdefault(folder, load_digests("controller", folder))
        return self._stored[folder]

    def _large_file_digest(self, path: str, signature: str, *, store: bool) -> str:
        folder, name = os.path.split(os.path.abspath(path))
        cached_signature, digest = self._stored_in(folder).get(name, ("", ""))
        if self.reread or cached_signature != signature:
            with _CancellableFile(path) as file:
                digest = hashlib.file_digest(file, "sha256").hexdigest()
            if store:
                self._stored[folder][name] = signature, digest
                self._unsaved.add(folder)
        return digest


DIGESTS = SourceDigests()
_snapshot_lock = threading.Lock()
_comparison_lock = threading.Lock()


class FolderSnapshot:
    """A folder's digest, with the signatures of all that it covers. Creating one blocks."""

    def __init__(self, folder: Path) -> None:
        self._signatures: dict[str, str] = {}
        self._compared_at = time.perf_counter()
        self.is_outdated = False
        coverage = NAMES_AND_CONTENT._replace(link_paths=True)
        self.digest = _digest(str(folder), coverage, signatures=self._signatures)
        DIGESTS.save()

    def compare(self, not_before: float) -> bool:
        """Update and return :attr:`is_outdated`. Blocks.

        Callers share any comparison that began after ``not_before``, a ``time.perf_counter()``,
        so a fleet needs only a few.
        """
        with _comparison_lock:
            if not self.is_outdated and self._compared_at <= not_before:
                self._compared_at = time.perf_counter()
                self.is_outdated = any(
                    current_signature(path) != signature
                    for path, signature in self._signatures.items()
                )
            return self.is_outdated

    @cached_property
    def saved_at(self) -> float:
        """The Unix time of the latest change that the snapshot covers."""
        return max(map(saved_at, self._signatures.values()), default=0)


def current_signature(path: str | Path) -> str:
    """Return text that changes when a file is written or replaced, or a folder's entries change."""
    try:
        return _signature(packed.stat(path))
    except (OSError, ValueError):
        return UNREADABLE


def saved_at(signature: str) -> float:
    """Return the Unix time at which a file with this signature was written or put in its place."""
    return max((int(ns) for ns in signature.split()[2:] if ns.isdigit()), default=0) / 1e9


def _signature(status: os.stat_result) -> str:
    return f"{status.st_ino} {status.st_size} {status.st_mtime_ns} {status.st_ctime_ns}"


def file_digest(path: Path) -> str:
    """Return the SHA-256 of a regular file in hex. Blocks, and raises ``OSError``."""
    digest = DIGESTS.of(str(path), packed.stat(path))
    DIGESTS.save()
    return digest


def source_digest(
    path: Path, coverage: Coverage = NAMES_AND_CONTENT, files: dict[str, str] | None = None
) -> str:
    """Return the digest of a file or a whole folder, or :data:`UNREADABLE`. Blocks.

    ``files`` receives the digest of each file in a folder, or "" if not everybody may read it.
    """
    only = None
    if coverage.select and (names := coverage.select(path)) is not None:
        only = {path / name for name in (*names, BUNDLED_LINKS)}
    digest = _digest(str(path), coverage, files=files, only=only)
    DIGESTS.save()
    return digest


async def hash_source(
    path: Path, coverage: Coverage = NAMES_AND_CONTENT, files: dict[str, str] | None = None
) -> str:
    """Return :func:`source_digest`, using a thread for folders and large files."""
    if _is_slow_to_hash(path):
        return await run_in_thread(partial(source_digest, path, coverage, files))
    return source_digest(path, coverage)


async def folder_snapshot(folder: Path, snapshots: dict[Path, FolderSnapshot]) -> FolderSnapshot:
    """Return a folder's entry in ``snapshots``, after taking one if it is missing or outdated."""

    def is_usable() -> bool:
        return folder in snapshots and not snapshots[folder].is_outdated

    def take() -> None:
        with _snapshot_lock:
            if not is_usable():
                snapshots[folder] = FolderSnapshot(folder)

    if not is_usable():
        await run_in_thread(take)
    return snapshots[folder]


async def last_saved(path: Path) -> float:
    """Return the Unix time of the latest change to a file, or to anything in a folder."""
    if packed.isdir(path):
        return (await folder_snapshot(path, {})).saved_at
    return saved_at(current_signature(path))


def _is_slow_to_hash(path: Path) -> bool:
    with suppress(OSError, ValueError):
        status = packed.stat(path)
        is_large = status.st_size > _SMALL_BYTES and not DIGESTS.is_known(str(path), status)
        return stat.S_ISDIR(status.st_mode) or is_large
    return False


def _digest(
    path: str,
    coverage: Coverage,
    outer: tuple[str, ...] = (),
    signatures: dict[str, str] | None = None,
    files: dict[str, str] | None = None,
    *,
    only: Collection[Path] | None = None,
) -> str:
    """Hash a file or folder. ``outer`` holds the real paths of the folders that lead to it.

    ``signatures`` receives that of each path before it is read.
    """
    try:
        status = packed.stat(path)
        if signatures is not None:
            signatures[path] = _signature(status)
        if stat.S_ISDIR(status.st_mode):
            return _folder_digest(path, coverage, outer, signatures, files, only=only)
        is_executable = coverage.modes and bool(outer) and status.st_mode & stat.S_IXUSR
        digest = DIGESTS.of(path, status)
        if coverage.pointers and digest in DIGESTS.pointers:
            digest = DIGESTS.pointers[digest].sha256
        digest += " executable" if is_executable else ""
        if files is not None and outer:
            files[path] = digest if status.st_mode & stat.S_IROTH else ""
    except (OSError, ValueError):
        return UNREADABLE
    return digest


def _folder_digest(
    folder: str,
    coverage: Coverage,
    outer: tuple[str, ...],
    signatures: dict[str, str] | None,
    files: dict[str, str] | None,
    *,
    only: Collection[Path] | None,
) -> str:
    digest, outer = hashlib.sha256(), (*outer, os.path.realpath(folder))
    for entry in sorted(packed.scandir(folder), key=lambda entry: entry.name):
        if entry.name in IGNORED_FOLDERS or (only is not None and Path(entry.path) not in only):
            continue
        if not coverage.finder_files and is_finder_file(entry.path):
            continue
        is_folder_link = entry.is_symlink() and entry.is_dir()
        if is_folder_link and (not coverage.links or os.path.realpath(entry.path) in outer):
            content = f"link {Path(entry.path).readlink()}"
        else:
            content = _digest(entry.path, coverage, outer, signatures, files, only=only)
            if coverage.link_paths and entry.is_symlink():
                content += f" link {os.readlink(entry.path)}"
        digest.update(os.fsencode(f"{entry.name}\0{content}\0"))
    return f"folder {digest.hexdigest()}"


def has_private_file(source: Path) -> bool:
    """Return whether a source has a file that not everybody may read."""
    try:
        return any(not path.stat().st_mode & stat.S_IROTH for path in (source, *source.rglob("*")))
    except OSError:
        return True
