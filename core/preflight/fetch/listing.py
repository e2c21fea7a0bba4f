"""Find the files that a path or pattern stands for on a target.

A path is split into a fixed *base* and the *parts* from its first wildcard on, or its last name.
The target matches the parts below the base, and lists each file relative to that base. Only those
relative names come from the target, and each is compared with the parts again.
"""

from __future__ import annotations

import asyncio
import re
import shlex
from importlib.resources import files
from typing import NamedTuple, cast

import msgspec

from preflight.errors import TargetError
from preflight.events.masking.excerpts import excerpt
from preflight.interfaces.target import Become, Script, ScriptTarget, Target

MAX_FILES = 100_000
TIMEOUT_S = 300.0
_MAX_LISTING_BYTES = 300 * MAX_FILES
_BLOCK_BYTES = 512
_MAX_HOLE_BYTES = 1024**3
_WILDCARDS = {"*": ".*", "?": "."}
_HOME = re.compile(r"~[A-Za-z0-9_.-]*/")
_MISSING = "no such file or folder; check the path, for example by running ls with 'preflight exec'"

# A file's permissions if it has any, its size, its blocks if known, its time and its name.
# A name may contain a newline, but not two slashes.
_RECORD = re.compile(
    r"(?:(-\S{9,10}) )?(\d{1,20})(?:\+(\d{1,20}))? (-?\d{1,12}) \./(.+?)//\n", re.DOTALL
)
_READ_BY_ALL = re.compile(r"-r..r..r")

# ls reports the closed folders that a pattern skips in silence. In some shells, .* also matches
# the folder itself and its parent, which find leaves out. OpenWrt's BusyBox has no stat.
# find exits with 1 for a file that it has complained about, and with more if it could not work.
_POSIX_SCRIPT = r"""
LC_ALL=C; export LC_ALL
ls -d -- {base}. >/dev/null && CDPATH= cd -- {base}. || exit 1
if stat -c %s / >/dev/null 2>&1; then describe='exec stat -L -c "%A %s+%b %Y %n//" "$@"'
elif stat -f %z / >/dev/null 2>&1; then describe='exec stat -L -f "%Sp %z+%b %m %N//" "$@"'
else describe='set -f; for f do
  line=$(ls -Lldn "$f") || continue
  set -- $line
  printf "%s %s %s %s//\n" "$1" "$5" "$(date -r "$f" +%s 2>/dev/null || echo 0)" "$f"
done'; fi
printf '%s\0' "$PWD"
ls {searched} >/dev/null
set -- ./{pattern}
if [ $# = 1 ] && [ ! -e "$1" ]; then exit 1; fi
if [ $# = 1 ] && [ ! -f "$1" ] && [ ! -d "$1" ]; then echo 'not a regular file' >&2; exit 1; fi
find -H "$@" \( -path '*/..' -o -path '*/.' \) -prune \
  -o -type f -exec sh -c "$describe" sh {{}} +
code=$?
[ $code -le 1 ] || echo "find ended with exit code $code, so files may be missing" >&2
"""


class RemoteFile(NamedTuple):
    """A file on a target. ``names`` is the path as the user wrote it, with wildcards filled in."""

    path: str
    names: list[str]
    size: int
    modified: int  # 0 if unknown
    is_public: bool = False  # its permissions let every account read it


class Listing(NamedTuple):
    """The files that were found, and errors about what could not be searched."""

    files: list[RemoteFile]
    errors: list[str]
    sparse: list[RemoteFile]
    """Left out, since they were not named and are huge but almost empty, like ``lastlog``."""


class _Reply(msgspec.Struct):
    """A target's answer: the absolute base, and a record for each file below it."""

    base: str
    records: str
    errors: list[str]


async def list_files(target: Target, path: str, become: Become | None) -> Listing:
    """List the files of ``path``. Raises :class:`TargetError` if it matches nothing."""
    is_windows = target.info.runtime_kind == "windows-powershell"
    base, parts = _split(path.replace("\\", "/") if is_windows else path)
    try:
        async with asyncio.timeout(TIMEOUT_S):
            if is_windows:
                reply = await _ask_windows(cast("ScriptTarget", target), base, parts)
            else:
                reply = await _ask_posix(target, base, parts, become)
    except TimeoutError:
        raise TargetError(
            f"not listed within {TIMEOUT_S:g} s: name a smaller folder, or check its mounts"
        ) from None
    records = _RECORD.findall(reply.records)
    if len(records) > MAX_FILES:
        raise _too_many()
    if unread := _RECORD.sub("", reply.records).strip():
        reply.errors.append(f"files may be missing, as the list has {excerpt(unread)!r} in it")

    flags = re.DOTALL | (re.IGNORECASE if is_windows else re.NOFLAG)
    patterns = [re.compile(_regex(part), flags) for part in parts]
    found: list[RemoteFile] = []
    sparse: list[RemoteFile] = []
    for permissions, size, blocks, modified, name in records:
        names = name.split("/")
        if not _was_asked_for(names, patterns):
            raise TargetError(f"the target listed {name!r}, which was not asked for")
        remote = reply.base.rstrip("/\\" if is_windows else "/") + "/" + name
        is_public = _READ_BY_ALL.match(permissions) is not None
        file = RemoteFile(remote, [*_base_names(base), *names], int(size), int(modified), is_public)
        if names != parts and _is_almost_empty(file.size, int(blocks or 0)):
            sparse.append(file)
        else:
            found.append(file)
    return Listing(sorted(found), reply.errors, sparse)


def _is_almost_empty(size: int, blocks: int) -> bool:
    """Some network file systems report no blocks for any file, so 0 says nothing."""
    return size > _MAX_HOLE_BYTES and 0 < blocks * _BLOCK_BYTES < size // 1000


def _split(path: str) -> tuple[str, list[str]]:
    """Return the base, which is empty or ends with a slash, and the parts."""
    names = path.rstrip("/").split("/")
    with_wildcard = [index for index, name in enumerate(names) if _WILDCARDS.keys() & name]
    if with_wildcard:
        start = with_wildcard[0]
    elif re.fullmatch(r"(.*/)?\.\.?|~[^/]*|%[^/]+%|\w:|//[^/]+/[^/]+|", path.rstrip("/")):
        start = len(names)  # a root, a home folder or the like, which has no name to match
    else:
        start = len(names) - 1
    return "".join(f"{name}/" for name in names[:start]), list(filter(None, names[start:]))


def _base_names(base: str) -> list[str]:
    """Return the folders of a base, with ``C:``, ``~visitor`` and ``%TEMP%`` as plain names."""
    first, *others = base.split("/")
    return [name for name in (first.strip("~%:"), *others) if name not in ("", ".", "..")]


def _regex(part: str) -> str:
    """Return a regular expression that both Python and .NET understand."""
    return "".join(_WILDCARDS.get(character) or re.escape(character) for character in part)


def _was_asked_for(names: list[str], patterns: list[re.Pattern[str]]) -> bool:
    if len(names) < len(patterns) or any(name in ("", ".", "..") for name in names):
        return False
    return all(pattern.fullmatch(name) for pattern, name in zip(patterns, names, strict=False))


def _too_many() -> TargetError:
    return TargetError(f"more than {MAX_FILES:,} files: name a smaller folder, or a pattern")


async def _ask_posix(target: Target, base: str, parts: list[str], become: Become | None) -> _Reply:
    home = match[0] if (match := _HOME.match(base)) else ""  # stays unquoted, for the shell
    script = _POSIX_SCRIPT.format(
        base=home + shlex.quote(base.removeprefix(home)),
        pattern=_glob(parts),
        searched=_searched_folders(parts),
    )
    result = await target.exec(script, become=become, keep_bytes=_MAX_LISTING_BYTES)
    # Logs are rotated at any time, so a file that is gone by now is no error.
    errors = [line for line in result.error_text.splitlines() if "No such file" not in line]
    if result.exit_code:
        raise TargetError(errors[0].rpartition(": ")[2] if errors else _MISSING)
    if result.truncated:
        raise _too_many()
    folder, _, records = result.stdout.decode("utf-8", "surrogateescape").partition("\0")
    return _Reply(folder, records, [re.sub(r"^(find|ls): ", "", line) for line in errors])


def _searched_folders(parts: list[str]) -> str:
    """Return the arguments with which ``ls`` opens each folder that a pattern passes through."""
    if not _WILDCARDS.keys() & "".join(parts):
        return "-d ."
    return " ".join(f"./{_glob(parts[:depth])}" for depth in range(len(parts)))


def _glob(parts: list[str]) -> str:
    """Quote all but the wildcards for the shell."""
    pieces = re.split(r"([*?])", "/".join(parts))
    return "".join(piece if piece in _WILDCARDS else shlex.quote(piece) for piece in pieces)


async def _ask_windows(target: ScriptTarget, base: str, parts: list[str]) -> _Reply:
    text = (files("preflight.fetch") / "list-files.ps1").read_text(encoding="ascii")
    params = {"base": base or ".", "patterns": list(map(_regex, parts)), "max_files": MAX_FILES}
    result = await target.call(Script(name="list-files", text=text), params)
    try:
        reply = msgspec.convert(result, _Reply)
    except msgspec.ValidationError as exc:
        raise TargetError(f"the target sent an invalid list of files: {exc}") from exc
    if not result.get("has_match") and not reply.errors:
        raise TargetError(_MISSING)
    return reply
