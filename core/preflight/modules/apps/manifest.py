r"""The list of the entries that an app's build has brought to its folder.

A build owns these, as a Debian package owns its files: an update replaces or removes them, and
leaves the rest of the folder alone. The list is on the target, so it works from any checkout.

Each name has the *versions* that it may have without having been edited. That is normally one.
During a swap, the list holds both the old and the new build, so that whichever build follows an
interruption finds all files of both. Kept files are not listed: they belong to the machine.

The list, or *manifest*, is ``DIGEST.build.json.gz`` (format 2) in ``/etc/preflight`` or
``C:\Program Files\Preflight Apps``, and is named after the folder. Without one, the build owns the
unedited files of a 0.5.0 manifest, or else nothing. A SQLite database is replaced and saved
together with its journals.
"""

from __future__ import annotations

import gzip
import ntpath
import zlib
from itertools import accumulate
from posixpath import join
from shlex import quote
from typing import Literal, NamedTuple

import msgspec

from preflight.interfaces.module import TaskContext
from preflight.modules.apps.records import (
    app_record,
    folder_record,
    read_record,
    short_digest,
)
from preflight.modules.apps.stamps import stamped_files
from preflight.transfers.folders import MAX_LISTING_BYTES
from preflight.transfers.goal import Goal, Items
from preflight.transfers.hashing import fill_digests
from preflight.transfers.names import fold_name
from preflight.transfers.tree import Entry, Tree, without_excluded

Versions = dict[str, list[str]]

_SUFFIX = ".build.json.gz"


class _Stored(msgspec.Struct):
    format: Literal[2]
    entries: Versions


class Manifest(NamedTuple):
    """``label`` names the build for ``preflight-app status``."""

    entries: Versions
    label: str

    @classmethod
    def of(cls, goal: Goal, items: Items) -> Manifest:
        """Return the manifest that a folder has once the build is in place."""
        entries = {name: item.entry for name, item in items.items()}
        content = sorted((name, _version(entry)) for name, entry in entries.items())
        source = " ".join(ntpath.basename(goal.build.rstrip("/\\")).split())
        owned = without_excluded(entries, goal.spared)
        return cls(
            {name: [_version(entry)] for name, entry in owned.items()},
            f"{source} {short_digest(ascii(content))[:8]}".strip(),
        )

    @property
    def is_empty(self) -> bool:
        """Whether no build has been deployed to the folder yet."""
        return not (self.entries or self.label)

    def records(self, wanted: Manifest, goal: Goal) -> bool:
        """Return whether this is ``wanted``, but for Finder files that an older release listed."""
        dropped = self.entries.keys() - wanted.entries.keys()
        litter = {name for name in dropped if goal.is_litter(name, self.entries)}
        if not litter:
            return self == wanted
        # The label's digest covers those files too, so it cannot be compared.
        return wanted.entries == {name: self.entries[name] for name in self.entries.keys() - litter}

    def together_with(self, other: Manifest) -> Versions:
        return {
            name: sorted({*self.entries.get(name, ()), *other.entries.get(name, ())})
            for name in self.entries | other.entries
        }

    def found_in(self, dest: Tree) -> Versions:
        """Return the entries that ``dest`` has, as it spells them."""
        listed = {fold_name(name, dest): versions for name, versions in self.entries.items()}
        return {
            name: versions
            for name in dest.entries
            if (versions := listed.get(fold_name(name, dest)))
        }

    async def unedited_in(self, dest: Tree, ctx: TaskContext) -> set[str]:
        """Return the entries that are as a build has left them. Links must have been read."""
        found = self.found_in(dest)
        same_size = [
            name
            for name, versions in found.items()
            if any(version.startswith(f"{dest.entries[name].size} ") for version in versions)
        ]
        await fill_digests(dest, same_size, ctx)
        return {name for name in found if _version(dest.entries[name]) in found[name]}


async def read_manifest(dest: Tree, app: str, ctx: TaskContext) -> Manifest | None:
    """Return a folder's manifest. Without one, or with a damaged one, the build owns nothing."""
    label, data = await _read_records(dest, app, ctx)
    try:
        stored = msgspec.json.decode(gzip.decompress(data), type=_Stored)
    except (OSError, EOFError, zlib.error, msgspec.DecodeError):
        return None
    return Manifest(stored.entries, label.decode(errors="replace").strip())


async def _read_records(dest: Tree, app: str, ctx: TaskContext) -> tuple[bytes, bytes]:
    """Return the build's label and its entries. Either is empty if it cannot be read."""
    label_path, entries_path = app_record(dest, app, "build"), folder_record(dest, _SUFFIX)
    if dest.naming == "windows":
        return await read_record(label_path, ctx), await read_record(entries_path, ctx)
    script = f"""printf '%s\\000' "$(cat {quote(label_path)})"; exec cat {quote(entries_path)}"""
    result = await ctx.exec(script, short=True, keep_bytes=MAX_LISTING_BYTES)
    label, _, entries = result.stdout.partition(b"\0")
    return label, entries


async def manifest_from_stamps(dest: Tree, items: Items, ctx: TaskContext) -> Manifest:
    """Take over the files that release 0.5.0 or a mirror has copied, if they are of this build."""
    files = sorted(await stamped_files(dest, ctx)) if dest.entries else []
    if items.keys().isdisjoint(files):  # another task's content
        files = []
    await fill_digests(dest, files, ctx)
    names = {name for file in files for name in accumulate(file.split("/"), join)}
    return Manifest({name: [_version(dest.entries[name])] for name in sorted(names)}, "")


async def write_entries(dest: Tree, entries: Versions, ctx: TaskContext) -> None:
    data = gzip.compress(msgspec.json.encode(_Stored(2, entries)), mtime=0)
    mode = None if dest.naming == "windows" else 0o600  # a digest can give away a short secret
    await ctx.put_file(folder_record(dest, _SUFFIX), data, mode=mode)


async def write_manifest(dest: Tree, app: str, manifest: Manifest, ctx: TaskContext) -> None:
    await write_entries(dest, manifest.entries, ctx)
    await ctx.put_file(app_record(dest, app, "build"), f"{manifest.label}\n".encode())


def _version(entry: Entry) -> str:
    if entry.kind == "file":
        return f"{entry.size} {entry.sha256[:16]}"
    return f"link to {entry.link}" if entry.kind == "link" else entry.kind
