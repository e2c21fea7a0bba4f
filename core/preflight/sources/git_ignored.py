"""Ask Git which files of a source folder a clone would lack."""

from __future__ import annotations

import os
import unicodedata
from collections.abc import Collection
from pathlib import Path
from typing import NamedTuple

from preflight.system.git import NoAnswerError, ask_git, work_tree_of

_LIST_FILES = ("ls-files", "-z", "--cached", "--others", "--exclude-standard")
ANY_NAME = "preflight-any-name"
"""Only a pattern for everything in a folder matches this name."""


class Ignored(NamedTuple):
    """The ``names`` that Git ignores. If it gave no answer, ``problem`` says why, and all count."""

    names: frozenset[str]
    problem: str = ""


def find_ignored(folder: str, names: Collection[str]) -> Ignored | None:
    """Return those of the files that Git ignores. They need not exist. Blocks.

    Returns ``None`` if a clone would not have the folder at all: it is outside Git, or Git ignores
    all of it, like the output of a build.
    """
    if not work_tree_of(folder):
        return None
    try:
        in_git = _git(folder, *_LIST_FILES)
        if not in_git:
            return None
        # With the index, check-ignore is slow for many names, and fails for those in a submodule.
        paths = b"".join(os.fsencode(f"./{name}\0") for name in names if name not in in_git)
        found = _git(folder, "check-ignore", "--no-index", "--stdin", "-z", stdin=paths)
    except NoAnswerError as exc:
        return Ignored(frozenset(names), str(exc))
    return Ignored(frozenset(path.removeprefix("./") for path in found))


class IgnoredIn(NamedTuple):
    """The ignored files that lie directly in a folder, and whether Git would ignore any name."""

    names: frozenset[str] = frozenset()
    is_whole: bool = False


def find_ignored_in(folder: str) -> IgnoredIn:
    """Return what Git ignores in a folder, or nothing if it cannot say. Blocks."""
    if not work_tree_of(folder):
        return IgnoredIn()
    try:
        names = os.listdir(folder)
        in_git = set(map(_any_spelling, _git(folder, *_LIST_FILES)))
    except (OSError, NoAnswerError):
        return IgnoredIn()
    ignored = frozenset(name for name in names if _any_spelling(name) not in in_git)
    return IgnoredIn(ignored, is_whole=not in_git and would_ignore(Path(folder, ANY_NAME)))


def would_ignore(path: Path) -> bool:
    """Return whether Git ignores an absolute path, which need not exist. Blocks."""
    folder = next(filter(os.path.isdir, path.parents), None)
    if folder is None or not work_tree_of(folder):
        return False
    name = os.fsencode(f"./{path.relative_to(folder).as_posix()}\0")
    try:
        return bool(_git(str(folder), "check-ignore", "--stdin", "-z", stdin=name))
    except (OSError, NoAnswerError):
        return False


def find_in_lfs(folder: str, names: Collection[str]) -> set[str]:
    """Return those of the files that Git would store in LFS. They need not exist. Blocks."""
    paths = b"".join(os.fsencode(f"./{name}\0") for name in names)
    try:
        fields = ask_git(folder, "check-attr", "--stdin", "-z", "filter", stdin=paths).split(b"\0")
    except NoAnswerError:
        return set()
    return {name for name, value in zip(names, fields[2::3], strict=False) if value == b"lfs"}


def find_deleted(folder: str) -> set[str]:
    """Return the files of a folder that a commit of the current branch has deleted. Blocks."""
    options = "--diff-filter=D", "--no-renames", "--name-only", "--relative", "--format=", "-z"
    try:
        return _git(folder, "-c", "log.follow=false", "log", "--no-show-signature", *options, ".")
    except NoAnswerError:
        return set()


def find_left_out(folder: str) -> frozenset[str]:
    """Return what a sparse checkout leaves out of a folder, and its empty submodules. Blocks."""
    try:
        entries = [line.split("\t", 1) for line in _git(folder, "ls-files", "-z", "-t", "--stage")]
    except NoAnswerError:
        return frozenset()
    skipped = (name for about, name in entries if about.startswith("S "))
    submodules = (name for about, name in entries if " 160000 " in about)
    return frozenset(
        [name for name in skipped if not os.path.lexists(Path(folder, name))]
        + [name for name in submodules if not any(Path(folder, name).glob("*"))]
    )


def _any_spelling(name: str) -> str:
    """On Windows and macOS, Git may spell a name differently from the disk."""
    return unicodedata.normalize("NFC", name).lower()


def _git(folder: str, *args: str, stdin: bytes = b"") -> set[str]:
    """Return the paths that a command prints. Exit code 1 only means that there are none."""
    output = ask_git(folder, *args, stdin=stdin, max_code=1)
    return {os.fsdecode(path) for path in output.split(b"\0") if path}
