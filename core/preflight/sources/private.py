"""Tell a source that is meant to be private from one that only a umask has made so.

Git stores no such permissions, so the mode of a tracked file says nothing, unless it is a dotfile
that is more private than the files around it. Neither does the mode of a fetched action's file, or
of a file that was unpacked from a bundle.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Iterable
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

from preflight.system.git import NoAnswerError, ask_git, work_tree_of
from preflight.system.umask import current_umask


class _Bundle(NamedTuple):
    private: frozenset[Path]
    shared: frozenset[Path]


_bundles: dict[Path, _Bundle] = {}


def add_bundle(folder: Path, private: Iterable[str], shared: Iterable[str] = ()) -> None:
    """Declare which entries in ``folder`` had a private source, or one :func:`shared_by_umask`."""
    folder = folder.resolve()
    _bundles[folder] = _Bundle(
        frozenset(folder / name for name in private), frozenset(folder / name for name in shared)
    )


def shared_by_umask(paths: Iterable[str]) -> set[str]:
    """Return the files and folders that their group may read, with the mode that the umask gives.

    For an unpacked bundle, that is the umask with which it was staged. Blocks.
    """
    umask = current_umask()
    return {path for path in paths if _is_shared(path, umask)}


def _is_shared(name: str, umask: int) -> bool:
    if _bundles:
        path = Path(os.path.realpath(name))
        if bundle := _bundle_of(path):
            return path in bundle.shared
    try:
        mode = os.stat(name).st_mode & 0o777
    except OSError:
        return False
    return bool(mode & stat.S_IRGRP) and mode in (0o666 & ~umask, 0o777 & ~umask)


def _bundle_of(path: Path) -> _Bundle | None:
    return next((each for folder, each in _bundles.items() if path.is_relative_to(folder)), None)


def private_among(paths: Iterable[str], run: object) -> list[str]:
    """Of files that others cannot read, return those that are meant to be private. Blocks.

    Calls with the same ``run`` share Git's answers.
    """
    return [path for path in paths if _is_private(Path(os.path.realpath(path)), run)]


def _is_private(path: Path, run: object) -> bool:
    if bundle := _bundle_of(path):
        return path in bundle.private
    if path.is_relative_to((Path.home() / ".preflight" / "actions").resolve()):
        return False
    top = work_tree_of(path.parent)
    if top is None or (name := path.relative_to(top).as_posix()) not in _tracked(top, run):
        return True
    return is_dotfile(name) and not _is_public(path) and _has_public_file(path.parent, top, run)


def is_dotfile(name: str) -> bool:
    """Dotfiles such as ``.env`` or ``.aws/config`` often hold secrets."""
    return any(part.startswith(".") and part != ".well-known" for part in name.split("/"))


def _is_public(path: Path) -> bool:
    try:
        return bool(path.stat().st_mode & stat.S_IROTH)
    except OSError:
        return False


@lru_cache(maxsize=256)
def _has_public_file(folder: Path, top: Path, run: object) -> bool:
    """Return whether others can read a tracked file in this folder, or directly in one above it."""
    tracked = _tracked(top, run)
    files = (path for path in folder.glob("*") if path.relative_to(top).as_posix() in tracked)
    if any(_is_public(path) for path in files if not path.is_symlink()):
        return True
    return folder != top and _has_public_file(folder.parent, top, run)


@lru_cache(maxsize=16)
def _tracked(top: Path, _run: object) -> frozenset[str]:
    try:
        return frozenset(map(os.fsdecode, ask_git(top, "ls-files", "-z").split(b"\0")))
    except NoAnswerError:
        return frozenset()
