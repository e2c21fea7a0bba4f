"""Tell a source that is meant to be private from one that only a umask has made so.

Git stores no such permissions, so the mode of a tracked file says nothing. Neither does that of a
fetched action's file, or of a file that was unpacked from a bundle.
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from functools import lru_cache
from pathlib import Path

from preflight.system.git import NoAnswerError, ask_git, work_tree_of

_in_bundles: dict[Path, frozenset[Path]] = {}


def add_bundle(folder: Path, private: Iterable[str]) -> None:
    """Declare which of the files that were unpacked into ``folder`` had a private source."""
    folder = folder.resolve()
    _in_bundles[folder] = frozenset(folder / name for name in private)


def private_among(paths: Iterable[str], run: object) -> list[str]:
    """Of files that others cannot read, return those that are meant to be private. Blocks.

    Calls with the same ``run`` share Git's answers.
    """
    return [path for path in paths if _is_private(Path(os.path.realpath(path)), run)]


def _is_private(path: Path, run: object) -> bool:
    for folder, private in _in_bundles.items():
        if path.is_relative_to(folder):
            return path in private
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
