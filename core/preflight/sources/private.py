"""Tell a source that is meant to be private from one that only a umask has made so.

Git stores no such permissions, so the mode of a tracked file says nothing. Neither does that of a
fetched action's file, or of a file that was unpacked from a bundle.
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
    return top is None or path.relative_to(top).as_posix() not in _tracked(top, run)


@lru_cache(maxsize=16)
def _tracked(top: Path, _run: object) -> frozenset[str]:
    try:
        return frozenset(map(os.fsdecode, ask_git(top, "ls-files", "-z").split(b"\0")))
    except NoAnswerError:
        return frozenset()
