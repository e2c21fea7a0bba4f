"""Find a colleague's work that ``delete`` would undo in a folder that Git ignores as a whole.

Such a source may hold videos, or the output of a build. It is mirrored, except that ``undoing.py``
decides in two cases:

- A file would be deleted that only other checkouts have applied. A log that the player wrote, or a
  file from before the note, was applied by nobody. A source with an ``index.html`` at its top is
  the build of a site, whose withdrawn pages must go, so only video, audio and subtitles count.
  Any other file that only other checkouts have applied is saved before it is deleted.
- The source is untouched since its last apply, although another checkout has applied other content
  since. This needs ``delete``, because without it several checkouts may each fill a part of the
  folder.

A kiosk's site is known to be a build, so only the second case applies to it.
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Iterator, Sequence

from msgspec.structs import replace

from preflight.interfaces.module import TaskContext
from preflight.modules.folders.comparison import Comparison, find_differing
from preflight.modules.folders.undoing import (
    holds_back,
    is_forbidden,
    keep_from_deletion,
    named,
    pronoun,
)
from preflight.notes.folders import (
    REMOVED,
    FolderNote,
    Keys,
    Latest,
    after_apply,
    name_key,
    note_key,
    read_folder_note,
    write_folder_note,
)
from preflight.sources.sync_memory import SyncedFolder
from preflight.system.patterns import lazy_pattern
from preflight.transfers.deletion import is_content
from preflight.transfers.excludes import Excludes
from preflight.transfers.goal import Goal
from preflight.transfers.links import fill_links
from preflight.transfers.names import fold_name
from preflight.transfers.tree import Tree
from preflight.warnings import Warn

RECORDING = lazy_pattern(
    r"""(?isx).*\.(
    3g[2p]|asf|avi|dv|f4v|flv|h26[45]|hevc|m2ts|m2v|m3u8|m4s|m4v|mkv|mov|mp4|mpd|mpe?g|mts|mxf|ogv
    |qt|ts|vob|webm|wmv
    |aac|ac3|aif[cf]?|amr|caf|dts|eac3|flac|m4[ab]|midi?|mka|mp[23]|oga|ogg|opus|wav|weba|wma
    |ass|dfxp|idx|lrc|sbv|scc|smi|srt|ssa|stl|sub|sup|ttml|vtt
    )"""
)
"""Video, audio and subtitles, which people add to a site without building them."""


class IgnoredFolder:
    """Applies the rule for ``checkout``, which remembers the folder ``dest`` as ``synced``.

    A bundle remembers nothing, so ``stage`` has found out whether its source ``was_untouched``.
    """

    def __init__(
        self, source: Tree, dest: Tree, checkout: str, synced: SyncedFolder, *, was_untouched: bool
    ) -> None:
        self._source = source
        self._dest = dest
        self._folder = fold_name(dest.root, dest)
        self._checkout = checkout
        self._synced = synced
        self._stamp = source_stamp(source)
        self._is_untouched = was_untouched or self._stamp == synced.source_stamp
        self._note: FolderNote | None = None
        self._is_left_alone = False

    async def find_kept(
        self, goal: Goal, surplus: set[str], others: set[str], ctx: TaskContext
    ) -> frozenset[str]:
        """Return the files to leave alone, and warn. ``others`` are :meth:`of_others`' surplus."""
        withdrawn = set[str]()
        if is_site := "index.html" in self._source.entries:
            withdrawn = {name for name in others if not RECORDING.fullmatch(name)}
            others = others - withdrawn
        if goal.delete and self._is_untouched:
            deleted = withdrawn if is_forbidden(Warn.OTHERS_FILES_DELETED, ctx) else surplus
            differs = deleted or await self._would_write(goal, ctx)
            if differs and await self.is_held_back(goal, ctx):
                # Half of an old build would fit nothing.
                return frozenset({*goal.select(self._dest), *self._dest.entries})
        if not others:
            return frozenset()
        if is_forbidden(Warn.OTHERS_FILES_DELETED, ctx):
            purpose = "to delete such files" if is_site else "for a build's output"
            cause = (
                f"another checkout has applied {pronoun(others)}; {purpose}, "
                f"see 'preflight help {Warn.OTHERS_FILES_DELETED}'"
            )
            return await keep_from_deletion(others, cause, goal, self._dest, ctx, stops=False)
        ctx.warn(
            Warn.OTHERS_FILES_DELETED.saying(
                f"delete removes {named(others)} from {goal.path}, which only another checkout has "
                f"applied: that is right if {goal.origin} is the output of a build; for videos, "
                "use Git LFS or backup: true"
            )
        )
        return frozenset()

    async def _would_write(self, goal: Goal, ctx: TaskContext) -> bool:
        dest = self._dest
        if await find_differing(goal, dest, ctx):
            return True
        await fill_links(dest, goal.links, ctx)
        links = goal.links.items()
        return any(name not in dest.entries or dest.entries[name].link != to for name, to in links)

    async def is_held_back(self, goal: Goal, ctx: TaskContext) -> bool:
        """Warn if a source that differs from the folder is stale. Return whether it must wait."""
        latest = (await self._read(ctx)).latest if self._is_untouched else None
        if latest is None or latest.checkout == self._checkout:
            return False
        if latest.content != _digest(self._source, keep=goal.keep):
            what = f"an earlier state of {goal.path}, which another checkout has updated"
            fix = f"{goal.origin} has not changed since, so build it again, or get the new files"
            self._is_left_alone = holds_back("sync", what, fix, ctx)
        return self._is_left_alone

    async def of_others(self, names: Collection[str], ctx: TaskContext) -> set[str]:
        """Return those of the files that only other checkouts have applied."""
        if not (names and _notes_names(ctx)):
            return set()
        note = await self._read(ctx)
        own, others = (
            Keys.of(
                key
                for group in note.groups
                if (self._checkout in group.checkouts) == is_own
                for key in group.files
            )
            for is_own in (True, False)
        )

        def is_foreign(name: str) -> bool:
            history = note.histories.get(note_key(name))
            if history is None or history.version == REMOVED or name in self._synced.applied:
                return name_key(name) in others
            return name_key(name) in others or history.checkout not in ("", self._checkout)

        return {
            name
            for name in names
            if self._key(name) not in own and is_foreign(fold_name(name, self._dest))
        }

    async def last_set_by_others(self, names: set[str], ctx: TaskContext) -> set[str]:
        """Return those of the files whose version may be another checkout's. None is noted."""
        latest = (await self._read(ctx)).latest if names and _notes_names(ctx) else None
        if latest and latest.checkout != self._checkout:
            return names
        return await self.of_others(names, ctx)

    async def record(
        self, now: Comparison, ctx: TaskContext, *, has_changed: bool
    ) -> SyncedFolder | None:
        """Note an apply. Return what the checkout is to remember, or ``None`` if that has failed.

        The note is not even read if the apply has changed nothing, and has no new names to note.
        """
        if self._is_left_alone:
            return self._synced
        synced = replace(self._synced, source_stamp=self._stamp)
        notes_names = _notes_names(ctx) and not now.goal.build
        source = Keys.of(self._keys(self._source)) if notes_names else None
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
        after = replace(before, groups=groups, latest=latest, is_complete=False)
        if after != before and not await write_folder_note(ctx.target, self._folder, after):
            return None if before.groups or before.latest else self._synced
        return replace(synced, noted_names=names, has_note=False)

    async def _read(self, ctx: TaskContext) -> FolderNote:
        if self._note is None:
            self._note = await read_folder_note(ctx.target, self._folder)
        return self._note

    def _keys(self, tree: Tree) -> Iterator[int]:
        return (self._key(name) for name, entry in tree.entries.items() if entry.kind == "file")

    def _key(self, name: str) -> int:
        return name_key(fold_name(name, self._dest))


def _notes_names(ctx: TaskContext) -> bool:
    return Warn.OTHERS_FILES_DELETED not in ctx.ignored_warnings


def source_stamp(source: Tree) -> str:
    """Return a digest that changes whenever a file of the source is written."""
    return _digest(source, with_times=True)


def _digest(source: Tree, *, with_times: bool = False, keep: Sequence[str] = ()) -> str:
    """Return a digest of the files' names and contents, except for those that match ``keep``."""
    digest, kept = hashlib.sha256(), Excludes(keep)
    for name in sorted(source.entries):
        entry = source.entries[name]
        if is_content(name, entry.kind) and not (keep and kept.covers(name)):
            digest.update(ascii((name, entry.sha256, entry.stamp if with_times else "")).encode())
    return digest.hexdigest()[:16]
