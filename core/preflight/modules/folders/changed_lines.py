"""Add the changed lines of the small text files that a ``sync`` replaces to its diff.

The lines are only for display. A review binds the sizes and checksums, which stay as they are.

Nobody has chosen these files one by one, so the rules are stricter than those of ``file``: there
are no context lines, and no lines at all of a dotfile or a Git-ignored file. Somebody may have
typed a password into a file on the target, so its version must also be known: Git has it, or the
project's last apply has left it there. Checksums decide that, so other text stays on the target.
"""

from __future__ import annotations

import asyncio
import hashlib
import os
import posixpath
import secrets
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from difflib import unified_diff
from functools import partial
from shlex import quote
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.events import Change
from preflight.interfaces.module import TaskContext
from preflight.module_support.by_runtime import is_windows
from preflight.module_support.paths.inspection import MAX_SHOWN_BYTES
from preflight.modules.folders.comparison import Comparison
from preflight.redaction import is_private_mode, is_sensitive
from preflight.sources.git_ignored import Ignored
from preflight.sources.sync_memory import FileVersion, SyncMemory
from preflight.system import packed
from preflight.system.threads import run_in_thread
from preflight.transfers.content import display_content
from preflight.transfers.goal import Item
from preflight.transfers.posix import PROLOGUE
from preflight.transfers.staging import folders_of
from preflight.transfers.tree import Entry, Tree

_MAX_FILES = 20
_MAX_FETCHED_BYTES = 256 * 1024
_MAX_LINES_CHARS = 16 * 1024  # of one file, since the record has them once for each target
_FETCH_S = 60.0
_PEEK_BYTES = 1024  # enough to find a NUL in a video or an image

_TOO_LARGE = f"the file is larger than {MAX_SHOWN_BYTES // 1024} KiB"
_TOO_MANY = f"a task compares only {_MAX_FILES} files, or {_MAX_FETCHED_BYTES // 1024} KiB"
_SENSITIVE = "the file may contain a secret"
_UNREADABLE = "the file could not be read, or has just changed"
_UNKNOWN = (
    "neither Git nor your last apply has this version, so the file may have been changed on the "
    "machine: get it with preflight fetch"
)
_IN_BUNDLE = "a bundle cannot tell whether the file was changed on the machine"

# The listing has found a regular file that everyone may read, so a link is not followed.
_READ = r"""
read_file() { (
  enter "$1"; [ -f "$2" ] && [ ! -L "$2" ] && exec dd if="$2" bs="$3" count=1
) 2>/dev/null && printf +%s "$separator" || printf x%s "$separator"; }
"""


class _Replaced(NamedTuple):
    """A file that the task replaces. ``name`` is relative to the folder on the target."""

    name: str
    old: Entry
    new: Item


class _Contents(msgspec.Struct):
    contents: list[bytes | None]


async def with_changed_lines(
    changes: Sequence[Change], source: Tree, found: Comparison, ctx: TaskContext
) -> list[Change]:
    """Return the redacted ``changes`` with the lines of each file, or the reason for having none.

    This takes at most two round trips, and their failure does not fail the check.
    """
    public = found.plan.public_replacements
    plain = {change.path: change for change in found.plan.changes() if not change.attribute}
    names = {path: public[path] for path in plain if path in public}
    if not names:
        return list(changes)
    items, dest = found.goal.select(found.dest), found.dest
    files = {path: _Replaced(name, dest.entries[name], items[name]) for path, name in names.items()}
    has_mode = found.permissions.decides_reading
    new_texts, reasons = await run_in_thread(partial(_choose, files, source, has_mode, ctx))
    chosen = [files[path] for path in new_texts]
    old_contents, unknown = await _fetch_known(dest.root, chosen, source, ctx)
    reasons |= {path: _UNKNOWN for path in new_texts if files[path].name in unknown}

    def amended(change: Change) -> Change:
        path = change.path
        if change.attribute or not (path in reasons or path in new_texts):
            return change
        if path in reasons:
            return replace(change, why_no_lines=reasons[path])
        compared = _compared(plain[path], old_contents.get(files[path].name), new_texts[path], ctx)
        return compared if compared.lines else replace(change, why_no_lines=compared.why_no_lines)

    return await run_in_thread(lambda: list(map(amended, changes)))


def _choose(
    files: Mapping[str, _Replaced], source: Tree, has_mode: bool, ctx: TaskContext
) -> tuple[dict[str, str], dict[str, str]]:
    """Return the new text of each file to fetch, and the reasons against the other text files.

    Both have the keys of ``files``. A binary file is in neither. Blocks.
    """
    texts: dict[str, str] = {}
    reasons: dict[str, str] = {}
    withheld = _withheld_sources(source, ctx.transfers.memory)
    bytes_left = _MAX_FETCHED_BYTES
    for path, (name, old, new) in files.items():
        is_large = max(old.size, new.entry.size) > MAX_SHOWN_BYTES
        data = b""
        with suppress(OSError), packed.open_file(new.source) as file:
            data = file.read(_PEEK_BYTES if is_large else new.entry.size)
        text = _as_text(data)
        if b"\0" in data or (text is None and not is_large):
            continue
        if not ctx.transfers.memory.has_checkout:
            reasons[path] = _IN_BUNDLE
        elif _is_dotted(name):
            reasons[path] = "a dotfile, or a file in a dot folder"
        elif new.source in withheld:
            reasons[path] = withheld[new.source]
        elif os.path.islink(new.source):  # it may lead to a dotfile, or out of the project
            reasons[path] = "the source is a link"
        elif is_private_mode(new.entry.mode) and not has_mode:
            reasons[path] = "the source is private"
        elif is_large:
            reasons[path] = _TOO_LARGE
        elif text is None or hashlib.sha256(data).hexdigest() != new.entry.sha256:
            reasons[path] = _UNREADABLE
        elif ctx.used_secrets or is_sensitive(text, ctx):
            reasons[path] = _SENSITIVE
        elif len(texts) == _MAX_FILES or old.size > bytes_left:
            reasons[path] = _TOO_MANY
        else:
            texts[path] = text
            bytes_left -= old.size
    return texts, reasons


def _withheld_sources(source: Tree, memory: SyncMemory) -> dict[str, str]:
    """Return a reason for each file that is dotted or Git-ignored, by its path. Blocks.

    A name on the target can differ from that in the source, as for the copy of a link.
    """
    reasons: dict[str, str] = {}
    paths = [source.path_of(name) for name, entry in source.entries.items() if entry.kind == "file"]
    for root in source.roots:
        names = [path[len(root) + 1 :] for path in paths if path.startswith(f"{root}/")]
        ignored = _ignored(root, names, memory)
        reason = "Git may ignore it" if ignored.problem else "Git ignores it"
        reasons |= {f"{root}/{name}": reason for name in ignored.names}
        reasons |= {f"{root}/{name}": "a copy of a dotfile" for name in filter(_is_dotted, names)}
    return reasons


def _ignored(root: str, names: Collection[str], memory: SyncMemory) -> Ignored:
    """Unlike for the protection of videos, every file counts if Git ignores the whole folder."""
    if not memory.is_in_git(root):
        return Ignored(frozenset())
    return memory.ignored(root, names) or Ignored(frozenset(names))


def _is_dotted(name: str) -> bool:
    return any(part.startswith(".") for part in name.split("/"))


def _as_text(data: bytes) -> str | None:
    side = display_content(data)
    return None if side.kind == "digest" else side.text


async def _fetch_known(
    root: str, files: Sequence[_Replaced], source: Tree, ctx: TaskContext
) -> tuple[dict[str, bytes], set[str]]:
    """Return the old contents of the known versions by name, and the names of the unknown ones."""
    contents: dict[str, bytes] = {}
    unknown: set[str] = set()
    if not files:
        return contents, unknown
    with suppress(TimeoutError, PreflightError):
        async with asyncio.timeout(min(_FETCH_S, ctx.pipeline.seconds_left() / 2)):
            versions = await _old_versions(root, files, ctx)
            find_known = ctx.transfers.memory.known_versions
            known = await run_in_thread(
                partial(find_known, ctx.target.name, root, source.roots, versions)
            )
            unknown = {version.name for version in versions if version not in known}
            contents = await _fetch(root, sorted(known), ctx)
    return contents, unknown


async def _old_versions(
    root: str, files: Sequence[_Replaced], ctx: TaskContext
) -> list[FileVersion]:
    """The listing must not get these digests: the diff would show them, and a review binds it."""
    names = [name for name, old, _ in files if not old.sha256]
    digests = dict(zip(names, await folders_of(ctx).digests(root, names), strict=True))
    return [FileVersion(name, old.size, old.sha256 or digests[name]) for name, old, _ in files]


async def _fetch(root: str, files: Sequence[FileVersion], ctx: TaskContext) -> dict[str, bytes]:
    """Return the contents that still have these versions. An extra byte reveals a grown file."""
    if not files:
        return {}
    read = _read_on_windows if is_windows(ctx) else _read_on_posix
    contents = await read(root, {file.name: file.size + 1 for file in files}, ctx)
    return {
        file.name: content
        for file, content in zip(files, contents, strict=False)
        if content is not None and hashlib.sha256(content).hexdigest() == file.sha256
    }


async def _read_on_posix(
    root: str, limits: Mapping[str, int], ctx: TaskContext
) -> Sequence[bytes | None]:
    """The script prints each content, then ``+`` if it could be read, and then the separator."""
    separator = secrets.token_hex(16)
    script = f"{PROLOGUE}{_READ}separator={separator}\n"
    for name, limit in limits.items():
        folder, base = posixpath.split(posixpath.join(root, name))
        script += f"read_file {quote(folder)} {quote(f'./{base}')} {limit}\n"
    result = await ctx.exec(script, short=True, keep_bytes=2 * _MAX_FETCHED_BYTES)
    if result.truncated:
        return []
    parts = result.stdout.split(separator.encode())[:-1]
    return [part[:-1] if part.endswith(b"+") else None for part in parts]


async def _read_on_windows(
    root: str, limits: Mapping[str, int], ctx: TaskContext
) -> Sequence[bytes | None]:
    from preflight.transfers.windows.scripted import run_check

    files = [{"name": name, "limit": limit} for name, limit in limits.items()]
    return (await run_check("contents", {"root": root, "files": files}, _Contents, ctx)).contents


def _compared(change: Change, old_data: bytes | None, new: str, ctx: TaskContext) -> Change:
    """Add the lines to a change, unless the old content speaks against that."""
    if old_data is None:
        return replace(change, why_no_lines=_UNREADABLE)
    if (old := _as_text(old_data)) is None:
        return replace(change, why_no_lines="the old file is not text")
    if is_sensitive(old, ctx):
        return replace(change, why_no_lines=_SENSITIVE)
    lines = _hunks(old, new)
    if len(lines) > _MAX_LINES_CHARS:
        return replace(change, why_no_lines=f"more than {_MAX_LINES_CHARS // 1024} KiB differ")
    return replace(change, lines=lines)


def _hunks(old: str, new: str) -> str:
    """Return what ``diff -U0`` prints below its header, without the last line break."""

    def lines_of(text: str) -> list[str]:
        *lines, last = text.split("\n")
        return [*lines, f"{last}\n\\ No newline at end of file"] if last else lines

    return "\n".join(list(unified_diff(lines_of(old), lines_of(new), n=0, lineterm=""))[2:])
