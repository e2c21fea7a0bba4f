"""Find a colleague's work that ``delete`` would undo in a folder that Git ignores as a whole.

Such a source may hold films, or the output of a build, and nothing tells the two apart. So it is
mirrored, except that ``undoing.py`` decides in two cases:

- A file would be deleted that only other checkouts have applied. A log that the player wrote, or a
  file from before the note, was applied by nobody.
- The source is untouched since its last apply, although another checkout has applied other content
  since. This needs ``delete``, because without it several checkouts may each fill a part of the
  folder.
"""

from __future__ import annotations

import hashlib
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence

from msgspec.structs import replace

from preflight.interfaces.module import TaskContext
from preflight.modules.folders.comparison import Comparison, find_differing
from preflight.modules.folders.undoing import is_forbidden, of_update, of_upload
from preflight.modules.transfers.deletion import is_content
from preflight.modules.transfers.excludes import Excludes
from preflight.modules.transfers.goal import Goal
from preflight.modules.transfers.names import fold_name
from preflight.modules.transfers.tree import Tree
from preflight.notes.ignored_files import REMOVED, FolderNote, note_key
from preflight.notes.ignored_folder import (
    Group,
    Keys,
    Latest,
    Stored,
    after_apply,
    name_key,
    read_stored,
    write_stored,
)
from preflight.sources.sync_memory import SyncedFolder
from preflight.warnings import Warn


class IgnoredFolder:
    """Applies the rule for ``checkout``, which remembers the folder ``dest`` as ``synced``."""

    def __init__(self, source: Tree, dest: Tree, checkout: str, synced: SyncedFolder) -> None:
        self._source = source
        self._dest = dest
        self._folder = fold_name(dest.root, dest)
        self._checkout = checkout
        self._synced = synced
        self._stamp = _digest(source, with_times=True)
        self._stored: Stored | None = None
        self._is_left_alone = False

    async def find_kept(self, goal: Goal, surplus: set[str], ctx: TaskContext) -> frozenset[str]:
        """Return the files to leave alone, and warn. ``delete`` would remove the ``surplus``."""
        if outdated := await self._outdated(goal, surplus, ctx):
            # Half of an old build would fit nothing, so it is all or none.
            kept = of_update(goal, outdated | surplus).settle(ctx)
            self._is_left_alone = bool(kept)
            if kept:
                return kept
        return of_upload(goal, await self._of_others(surplus, ctx)).settle(ctx)

    async def _outdated(self, goal: Goal, surplus: set[str], ctx: TaskContext) -> set[str]:
        """Return what an untouched source would change after another checkout's update."""
        if not goal.delete or self._stamp != self._synced.source_stamp:
            return set()
        changes = set(await find_differing(goal, self._dest, ctx))
        if not is_forbidden(Warn.OTHERS_FILES_DELETED, ctx):
            changes |= surplus
        latest = (await self._read(ctx)).latest if changes else None
        if latest is None or latest.checkout == self._checkout:
            return set()
        return changes if latest.content != _digest(self._source, keep=goal.keep) else set()

    async def _of_others(self, names: Collection[str], ctx: TaskContext) -> list[str]:
        """Return those of the files that only other checkouts have applied."""
        if not (names and _notes_names(ctx)):
            return []
        stored = await self._read(ctx)
        groups = [each for each in stored.groups if self._checkout not in each.checkouts]
        keys = Keys.of(key for group in groups for key in group.files)
        single = self._single_files_of_others(names, stored)
        return [name for name in names if self._key(name) in keys or name in single]

    def _single_files_of_others(self, names: Collection[str], stored: Stored) -> set[str]:
        """Return those of the files that only the ``file`` task of another checkout has applied."""
        if not stored.single_files:
            return set()
        own = [group.files for group in stored.groups if self._checkout in group.checkouts]
        return {
            name
            for name in names
            if (history := stored.single_files.get(note_key(fold_name(name, self._dest))))
            if history.checkout != self._checkout
            if fold_name(name, self._dest) not in self._synced.applied
            if not any(self._key(name) in files for files in own)
        }

    async def record(
        self, now: Comparison, ctx: TaskContext, *, has_changed: bool
    ) -> SyncedFolder | None:
        """Note an apply. Return what the checkout is to remember, or ``None`` if that has failed.

        The note is not even read if the apply has changed nothing, and has no new names to note.
        """
        if self._is_left_alone:
            return self._synced
        synced = replace(self._synced, source_stamp=self._stamp)
        source = Keys.of(self._keys(self._source)) if _notes_names(ctx) else None
        names = synced.noted_names
        if source:  # a copied project has the original's memory, but is not in the note yet
            names = hashlib.sha256(self._checkout.encode() + source.packed).hexdigest()[:16]
        if not self._checkout or (names == synced.noted_names and not has_changed):
            return synced
        before = await self._read(ctx)
        groups, latest = before.groups, before.latest
        if source:
            others = Keys.of(key for key in self._keys(now.dest) if groups and key not in source)
            groups = after_apply(groups, self._checkout, source, others)
        content = _digest(self._source, keep=now.goal.keep)
        if latest is None or latest.content != content:
            latest = Latest(self._checkout, content)
        after = Stored(version=1, groups=groups, latest=latest, single_files=before.single_files)
        if after != before and not await write_stored(ctx.target, self._folder, after):
            return None if before.groups or before.latest else self._synced
        return replace(synced, noted_names=names, has_note=False)

    async def _read(self, ctx: TaskContext) -> Stored:
        if self._stored is None:
            self._stored = await read_stored(ctx.target, self._folder)
            if self._stored.files:
                self._stored = Stored(version=1, groups=self._as_groups(self._stored.files))
        return self._stored

    def _as_groups(self, note: FolderNote) -> list[Group]:
        """Convert the note of a checkout in which Git has some file of the folder."""
        files = defaultdict[tuple[str, ...], list[int]](list)
        for name in (fold_name(name, self._dest) for name in self._dest.entries):
            history = note.get(note_key(name))
            if history and history.checkout and history.version != REMOVED:
                checkout = self._checkout if name in self._synced.applied else history.checkout
                files[tuple(sorted({history.checkout, checkout}))].append(name_key(name))
        return [Group(checkouts, Keys.of(keys)) for checkouts, keys in files.items()]

    def _keys(self, tree: Tree) -> Iterator[int]:
        return (self._key(name) for name, entry in tree.entries.items() if entry.kind == "file")

    def _key(self, name: str) -> int:
        return name_key(fold_name(name, self._dest))


def _notes_names(ctx: TaskContext) -> bool:
    return Warn.OTHERS_FILES_DELETED not in ctx.ignored_warnings


def _digest(source: Tree, *, with_times: bool = False, keep: Sequence[str] = ()) -> str:
    """Return a digest of the files' names and contents, except for those that match ``keep``."""
    digest, kept = hashlib.sha256(), Excludes(keep)
    for name in sorted(source.entries):
        entry = source.entries[name]
        if is_content(name, entry.kind) and not (keep and kept.covers(name)):
            digest.update(ascii((name, entry.sha256, entry.stamp if with_times else "")).encode())
    return digest.hexdigest()[:16]
