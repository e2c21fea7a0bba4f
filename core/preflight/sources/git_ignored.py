"""Ask Git which files of a source folder a clone would lack."""

from __future__ import annotations

import os
import subprocess
import unicodedata
from collections.abc import Collection
from pathlib import Path
from typing import NamedTuple

_TIMEOUT_S = 30.0
# A Git hook that starts us sets these for its own repository.
_HOOK_VARIABLES = ("GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_OBJECT_DIRECTORY")
_LIST_FILES = ("ls-files", "-z", "--cached", "--others", "--exclude-standard")
ANY_NAME = "preflight-any-name"
"""Only a pattern for everything in a folder matches this name."""


class Ignored(NamedTuple):
    """The ``names`` that Git ignores. If it gave no answer, ``problem`` says why, and all count."""

    names: frozenset[str]
    problem: str = ""


class _GitError(Exception):
    """Git is missing, or has refused to answer."""


def find_ignored(folder: str, names: Collection[str]) -> Ignored | None:
    """Return those of the files that Git ignores. They need not exist. Blocks.

    Returns ``None`` if a clone would not have the folder at all: it is outside Git, or Git ignores
    all of it, like the output of a build.
    """
    if not is_in_repository(folder):
        return None
    try:
        in_git = _git(folder, *_LIST_FILES)
        if not in_git:
            return None
        # With the index, check-ignore is slow for many names, and fails for those in a submodule.
        paths = b"".join(os.fsencode(f"./{name}\0") for name in names if name not in in_git)
        found = _git(folder, "check-ignore", "--no-index", "--stdin", "-z", stdin=paths)
    except _GitError as exc:
        return Ignored(frozenset(names), str(exc))
    return Ignored(frozenset(path.removeprefix("./") for path in found))


class IgnoredIn(NamedTuple):
    """The ignored files that lie directly in a folder, and whether Git would ignore any name."""

    names: frozenset[str] = frozenset()
    is_whole: bool = False


def find_ignored_in(folder: str) -> IgnoredIn:
    """Return what Git ignores in a folder, or nothing if it cannot say. Blocks."""
    if not is_in_repository(folder):
        return IgnoredIn()
    try:
        names = os.listdir(folder)
        in_git = set(map(_any_spelling, _git(folder, *_LIST_FILES)))
    except (OSError, _GitError):
        return IgnoredIn()
    ignored = frozenset(name for name in names if _any_spelling(name) not in in_git)
    return IgnoredIn(ignored, is_whole=not in_git and would_ignore(Path(folder, ANY_NAME)))


def would_ignore(path: Path) -> bool:
    """Return whether Git ignores an absolute path, which need not exist. Blocks."""
    folder = next(filter(os.path.isdir, path.parents), None)
    if folder is None or not is_in_repository(str(folder)):
        return False
    name = os.fsencode(f"./{path.relative_to(folder).as_posix()}\0")
    try:
        return bool(_git(str(folder), "check-ignore", "--stdin", "-z", stdin=name))
    except (OSError, _GitError):
        return False


def _any_spelling(name: str) -> str:
    """On Windows and macOS, Git may spell a name differently from the disk."""
    return unicodedata.normalize("NFC", name).lower()


def is_in_repository(folder: str) -> bool:
    return any(map(_has_repository, (Path(folder), *Path(folder).parents)))


def _has_repository(folder: Path) -> bool:
    """In a submodule or a second work tree, ``.git`` is a file."""
    return os.path.isfile(folder / ".git") or os.path.exists(folder / ".git" / "HEAD")


def _git(folder: str, *args: str, stdin: bytes = b"") -> set[str]:
    """Return the paths that a command prints. Exit code 1 only means that there are none."""
    try:
        result = subprocess.run(
            ["git", "--no-optional-locks", "-C", folder, *args],
            env={name: value for name, value in os.environ.items() if name not in _HOOK_VARIABLES},
            input=stdin,
            capture_output=True,
            timeout=_TIMEOUT_S,
            check=False,
        )
    except OSError as exc:
        raise _GitError(f"cannot run git: {exc.strerror}") from exc
    except subprocess.TimeoutExpired as exc:
        raise _GitError(f"no answer in {_TIMEOUT_S:.0f} seconds") from exc
    if result.returncode not in (0, 1):
        first_line = result.stderr.decode(errors="replace").strip().partition("\n")[0]
        raise _GitError(first_line.removeprefix("fatal: ") or f"exit code {result.returncode}")
    return {os.fsdecode(path) for path in result.stdout.split(b"\0") if path}
