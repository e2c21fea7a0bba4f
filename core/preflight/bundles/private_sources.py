"""Carry into a bundle which sources are private, because Git cannot be asked on site."""

from __future__ import annotations

import posixpath
import stat
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path, PurePosixPath

import msgspec

from preflight.bundles.plan_file import FILES_DIR
from preflight.bundles.reader import BundleReader
from preflight.bundles.writer import BundleWriter
from preflight.redaction import is_private_mode
from preflight.sources.private import private_among, shared_by_umask

_LIST_NAME = "private-sources.json"
_SHARED_LIST_NAME = "shared-sources.json"


def add_private_sources(writer: BundleWriter, files: Mapping[str, Path], run: object) -> None:
    """List the private ones among ``files``, if the mode of any of them suggests that it is.

    A folder that others cannot enter makes its files private. It is listed with a final slash.
    A second list has those entries of the first whose mode only the umask explains.
    """
    folders = {
        f"{name}/"
        for name, file in files.items()
        if file.is_dir() and not file.stat().st_mode & stat.S_IXOTH
    }
    closed = {
        name: str(file)
        for name, file in files.items()
        if name in writer.files
        and (is_private_mode(writer.files[name].mode) or not folders.isdisjoint(_parents(name)))
    }
    if closed:
        private = set(private_among(closed.values(), run))
        names = {name for name, path in closed.items() if path in private}
        names |= {folder for name in names for folder in _parents(name) if folder in folders}
        writer.add(_LIST_NAME, msgspec.json.encode(sorted(names)))
        paths = {name: str(files[name.removesuffix("/")]) for name in names}
        if shared := shared_by_umask(paths.values()):
            listed = sorted(name for name in names if paths[name] in shared)
            writer.add(_SHARED_LIST_NAME, msgspec.json.encode(listed))


def shared_sources(bundle: BundleReader) -> list[str]:
    """Return the names of the private sources that a ``sync`` treats as ordinary."""
    if _SHARED_LIST_NAME not in bundle.manifest.files:
        return []
    return msgspec.json.decode(bundle.read(_SHARED_LIST_NAME), type=list[str])


def restore_modes(bundle: BundleReader, private: Iterable[str], content: Path) -> None:
    """Give unpacked private sources and their folders the access that they had when staged.

    A task then judges them as it does in the checkout, whatever the umask is here.
    """
    listed, files = set(private), bundle.manifest.files
    modes = {name: files[name].mode & 0o755 for name in listed & files.keys()}
    for folder in {folder for name in modes for folder in _parents(name)}:
        modes[folder] = 0o700 if folder in listed else 0o755
    for name, mode in modes.items():
        with suppress(OSError):  # a large file stays in the zip, and a disk may have no modes
            (content / name).chmod(mode)


def _parents(name: str) -> list[str]:
    return [f"{parent}/" for parent in PurePosixPath(name).parents[:-1]]


def private_sources(bundle: BundleReader, *, is_legacy: bool) -> list[str]:
    """Return the names of a bundle's private sources. Before 0.17.0, it had only their modes."""
    files = bundle.manifest.files
    if _LIST_NAME in files:
        return msgspec.json.decode(bundle.read(_LIST_NAME), type=list[str])
    if is_legacy:  # Preflight 1.0 stored no modes
        return []
    sources = [name for name in files if name.startswith(f"{FILES_DIR}/") and files[name].size]
    closed = {name for name in sources if is_private_mode(files[name].mode)}
    if not bundle.manifest.commit:
        return sorted(closed)
    # In a checkout, a folder without any public file shows a umask. Hidden files may be our own.
    public = (name for name in sources if name not in closed and "/." not in name)
    mixed = set(map(posixpath.dirname, public))
    return [name for name in closed if posixpath.dirname(name) in mixed]
