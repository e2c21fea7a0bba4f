"""The ``exclude`` patterns of ``sync`` and ``archive``.

A listing does not enter an excluded folder, so that folder need not be readable. Without
``delete``, a folder that exists only on the target need not be readable either.
"""

from __future__ import annotations

import posixpath
import re
import string
from collections.abc import Iterator, Sequence
from fnmatch import translate
from itertools import accumulate
from typing import NamedTuple

from preflight.sources.digests import IGNORED_FOLDERS

SQLITE_JOURNALS = ("-wal", "-shm", "-journal")
"""The suffixes of the files that are part of a database, and would damage any other."""

_NEVER_SYNCED = (
    *sorted(IGNORED_FOLDERS),
    *(".preflight-*", "lost+found", "System Volume Information", "$RECYCLE.BIN"),
)
_ONE_CHARACTER = re.compile(r"\?|\[([!^]?+)(\]?+(?>\[:\w+:\]|[^]])*+)\]")
_CLASSES = {
    "[:alnum:]": "a-z0-9",
    "[:alpha:]": "a-z",
    "[:blank:]": " \t",
    "[:digit:]": "0-9",
    "[:lower:]": "a-z",
    "[:space:]": string.whitespace,
    "[:upper:]": "a-z",
    "[:xdigit:]": "a-f0-9",
}
_PORTABLE = string.ascii_lowercase + string.digits + " ._"


class Glob(NamedTuple):
    """A wildcard for an entry's own name, or if ``anchored`` for its path from the root."""

    text: str
    anchored: bool
    folders_only: bool


class Excludes:
    """Wildcard patterns, which ignore case so that they mean the same on every platform.

    A pattern with a slash starts at the root. A final slash matches only folders.
    """

    def __init__(self, patterns: Sequence[str]) -> None:
        self._globs = [glob for text in (*_NEVER_SYNCED, *patterns) for glob in _parse(text)]

        def combine(*, folder: bool, anchored: bool) -> re.Pattern[str]:
            choices = [
                translate(_ONE_CHARACTER.sub(_for_fnmatch, glob.text))
                for glob in self._globs
                if glob.anchored == anchored and (folder or not glob.folders_only)
            ]
            return re.compile("|".join(choices) or "(?!)", re.IGNORECASE)

        self._names = [combine(folder=folder, anchored=False) for folder in (False, True)]
        self._paths = [combine(folder=folder, anchored=True) for folder in (False, True)]

    def match(self, name: str, *, is_folder: bool) -> bool:
        """Return whether a pattern matches the entry itself, regardless of its parents."""
        base = name.rpartition("/")[2]
        return self.match_name(base, is_folder=is_folder) or bool(
            self._paths[is_folder].match(name)
        )

    def covers(self, name: str) -> bool:
        """Return whether a pattern matches a file, or a folder above it."""
        paths = accumulate(name.split("/"), posixpath.join)
        return any(self.match(path, is_folder=path != name) for path in paths)

    def match_name(self, base: str, *, is_folder: bool) -> bool:
        """Return whether a pattern matches this name at any depth."""
        return bool(self._names[is_folder].match(base))

    def portable(self) -> list[Glob]:
        """Return globs that mean the same to ``find`` and PowerShell, for skipping entries.

        They may match less than the patterns do, but never more.
        """
        return [
            glob._replace(text=text)
            for glob in self._globs
            if "[" not in _ONE_CHARACTER.sub("", glob.text)
            and "[]" not in (text := _ONE_CHARACTER.sub(_spell_out, glob.text))
        ]


def keep_patterns(keep: Sequence[str], dest: str) -> list[str]:
    """Add what ``keep`` implies.

    That is each part of "a, b", a full path also from ``dest`` on, and the journals of SQLite.
    """
    root = dest.replace("\\", "/").rstrip("/")
    patterns = [pattern.replace("\\", "/") for pattern in keep]
    patterns += [part.strip() for p in patterns if "," in p for part in p.split(",")]
    patterns += [p[len(root) :] for p in patterns if p.lower().startswith(f"{root.lower()}/")]
    files = [pattern for pattern in patterns if not pattern.endswith(("/", "*"))]
    return patterns + [file + suffix for file in files for suffix in SQLITE_JOURNALS]


def _parse(pattern: str) -> Iterator[Glob]:
    pattern = pattern.replace("\\", "/")
    anchored, folders_only = "/" in pattern.rstrip("/"), pattern.endswith(("/", "/***"))
    text = pattern.removesuffix("/***").removeprefix("./").strip("/")
    if not text:
        text, folders_only = "*" if pattern.endswith("*") else "", False
    yield Glob(text, anchored, folders_only)
    if pattern.startswith("**/") and text != "**":
        yield Glob(text.removeprefix("**/"), anchored=True, folders_only=folders_only)
    elif "**" in text and not anchored:
        yield Glob(text, anchored=True, folders_only=folders_only)
        yield Glob(f"*/{text}", anchored=True, folders_only=folders_only)


def _for_fnmatch(wildcard: re.Match[str]) -> str:
    """Rewrite ``?`` or ``[…]``, since fnmatch lacks ``^`` and classes, and would match a slash."""
    if wildcard[0] == "?":
        return "[!/]"
    members = re.sub(r"\[:\w+:\]", lambda name: _CLASSES.get(name[0], name[0]), wildcard[2])
    if not wildcard[1]:
        return f"[{members}]"
    return f"[!{members[:-1]}/-]" if members.endswith("-") else f"[!{members}/]"


def _spell_out(wildcard: re.Match[str]) -> str:
    pattern = re.compile(translate(_for_fnmatch(wildcard)), re.IGNORECASE)
    return f"[{''.join(filter(pattern.match, _PORTABLE))}]"
