"""Keep a ``sync`` from one checkout from undoing another checkout's changes to Git-ignored files.

Videos are often too large for Git, so each colleague's checkout may have different ones. Without
these guards, an apply with ``delete`` would remove the videos that only a colleague has. The guards
are frozen: close a gap in them with Git LFS or ``backup``, and not with another special case.

The rule: a checkout deletes only a version of a file that it has applied itself. Where an exception
deletes another checkout's file, or an upload replaces it, that file is saved first. If a checkout
has a version that another has replaced or removed on this target, ``undoing.py`` decides.

Two records supply the facts. Only an apply adds to them, even an apply that changes nothing:

- The *note* is a tracking file on the target, with the history of each ignored file. A log that the
  player wrote is not in the note, and is deleted. A video that was copied there by hand is not in
  it either, so a checkout that is missing videos moves such files to ``FOLDER.saved``. Where there
  is no note yet, any ignored file may be somebody's video, and its history is *doubtful*.
- The checkout's *memory* is on the controller. It has the version of each ignored file that the
  source and the folder shared at an apply. A colleague who has the same videos can therefore remove
  one without having uploaded it.

If the source, the folder and the memory agree, the note is neither read nor written. Both records
use *folded* names, in which spellings that the target takes for the same file are equal.

``sync.py`` calls ``recall`` and ``find_kept`` during the check, ``announce`` before the change, and
``record`` after it. A source that Git ignores as a whole has a rule of its own, in
``ignored_folder.py``. The module ``file`` shares both records, through ``single_files.py``.
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Iterator
from copy import copy
from functools import partial

from msgspec.structs import replace

from preflight.interfaces.module import TaskContext
from preflight.module_support.paths.permissions import Permissions
from preflight.modules.folders.comparison import Comparison, find_differing
from preflight.modules.folders.ignored_folder import RECORDING, IgnoredFolder
from preflight.modules.folders.saving import can_save
from preflight.modules.folders.source_in_git import SourceInGit
from preflight.modules.folders.undoing import (
    holds_back_files,
    keep_from_deletion,
    named,
    not_noted_warning,
    pronoun,
)
from preflight.notes.folders import (
    REMOVED,
    UNKNOWN,
    FileHistories,
    FileHistory,
    FolderNote,
    Group,
    name_key,
    note_key,
    read_folder_note,
    version_of,
    write_folder_note,
)
from preflight.sources.digests import DIGESTS
from preflight.sources.git_ignored import ANY_NAME, Ignored
from preflight.sources.sync_memory import SyncedFolder, bundled_origin
from preflight.system.threads import run_in_thread
from preflight.transfers.deletion import folder_emptied, is_content, is_placeholder
from preflight.transfers.digests import digests_known_since
from preflight.transfers.goal import Goal
from preflight.transfers.hashing import fill_digests
from preflight.transfers.names import fold_name
from preflight.transfers.other_tasks import managed_by_others, set_by_others
from preflight.transfers.tree import Tree
from preflight.warnings import Warn

_DOUBTFUL = FileHistory(is_doubtful=True)
_MIRRORING = {Warn.FOLDER_EMPTIED, Warn.OTHERS_FILES_DELETED}
"""A run that ignores both deletes everybody's films that it lacks. A setting never does."""


class IgnoredFiles:
    """Applies the rule to a task whose ``source`` is on the controller. Call ``recall`` first."""

    def __init__(self, goal: Goal, source: Tree, dest: Tree, ctx: TaskContext) -> None:
        self._goal = goal
        self._source = source
        self._dest = dest
        self._target_name = ctx.target.name
        self._memory = ctx.transfers.memory
        self._git = SourceInGit(source, self._memory)
        self._folder = self._fold(dest.root)
        self._synced = SyncedFolder()
        self._ignored: Ignored | None = None  # of the source, folded; None if Git does not have it
        self._whole: IgnoredFolder | None = None  # if Git ignores all of the source
        self._changes_content = False
        self._note: FolderNote | None = None  # until it is read
        self._removable: dict[str, str] = {}  # the versions that delete may remove, by name
        self._superseded: set[str] = set()  # by another checkout, so our memory of them is void
        self.set_aside = frozenset[str]()
        """The files to save before they are deleted. :meth:`find_kept` fills it in."""

    async def recall(self, ctx: TaskContext) -> None:
        """Load what this checkout has applied, and ask Git about its files."""
        self._ignored = await run_in_thread(self._ignored_in_source)
        stored = await run_in_thread(partial(self._memory.load, self._target_name, self._folder))
        if stored is None or not stored.is_synced:
            earlier = await run_in_thread(partial(self._applied_before_memory, ctx))
            stored = stored or SyncedFolder()
            applied = earlier | stored.applied
            await self._save(replace(stored, applied=applied, is_synced=True))
        else:
            self._synced = stored
        is_whole = self._ignored is None
        if self._goal.build and self._ignored:  # a build is never held back file by file
            is_whole, self._ignored = bool(self._ignored.names), None
        if is_whole and not self._source.joined and await run_in_thread(self._comes_from_git):
            own = await self._checkout_id(create=True)
            origin = await run_in_thread(self._git.bundled_origin)
            untouched = bool(origin and origin.is_untouched_for(self._target_name, self._folder))
            self._whole = IgnoredFolder(
                self._source, self._dest, own, self._synced, was_untouched=untouched
            )

    async def find_kept(self, ctx: TaskContext) -> frozenset[str]:
        """Return the files that the task must leave alone, and warn of what it leaves or undoes."""
        if ctx.transfers.has_old_review:
            return frozenset()
        surplus = self._surplus(ctx) if self._goal.delete else set[str]()
        if self._whole:
            self.set_aside = frozenset(others := await self._whole.of_others(surplus, ctx))
            kept = await self._whole.find_kept(self._goal, surplus, others, ctx)
        else:
            kept = await self._kept_from_upload(ctx) | await self._kept_from_deletion(surplus, ctx)
        kept |= await self._kept_if_unsaved(self.set_aside - kept, ctx)
        self.set_aside -= kept
        self._superseded = set[str]() if self._whole else set(map(self._fold, kept))
        return kept

    async def find_replaced(self, ctx: TaskContext) -> frozenset[str]:
        """Return the files whose upload replaces a version that only other checkouts applied."""
        has_ignored = self._whole or (self._ignored and self._ignored.names)
        if not has_ignored or self._goal.build or ctx.transfers.has_old_review:
            return frozenset()
        names = self._dest.entries.keys() & await find_differing(self._goal, self._dest, ctx)
        if self._whole or "index.html" in self._source.entries:  # the rest may be a build
            names = set(filter(RECORDING.fullmatch, names))
        if self._whole:
            return frozenset(await self._whole.last_set_by_others(names, ctx))
        replaced = set[str]()
        for name in filter(self._is_ignored, names):
            history = (await self._read_note(ctx)).histories.get(self._key(name), _DOUBTFUL)
            is_foreign = history.checkout not in ("", await self._checkout_id(create=False))
            if is_foreign and history.version not in (REMOVED, self._applied.get(self._fold(name))):
                replaced.add(name)
        return frozenset(replaced)

    async def _kept_if_unsaved(self, names: frozenset[str], ctx: TaskContext) -> frozenset[str]:
        """Return the files that must stay because they cannot be saved, unless the user insists."""
        if not names or await can_save(names, self._goal, self._dest, ctx):
            return frozenset()
        self.set_aside = frozenset[str]()
        if Warn.OTHERS_FILES_DELETED in ctx.run.warning_gate.policy.ignored_by_run:
            return frozenset()
        cause = f"{self._goal.path}.saved cannot take {pronoun(names)}: free some disk space"
        return await keep_from_deletion(names, cause, self._goal, self._dest, ctx, stops=False)

    async def holds_back_build(self, found: Comparison, ctx: TaskContext) -> bool:
        """Like :meth:`find_kept` for a build, of which only the plan tells what it would remove."""
        if not (self._whole and found.goal.build and found.dest.exists):
            return False
        return found.plan.changes_content and await self._whole.is_held_back(found.goal, ctx)

    async def _kept_from_upload(self, ctx: TaskContext) -> frozenset[str]:
        """Return the files whose upload would undo another checkout's change, and is held back."""
        older = await self._older_versions(ctx)
        removed = {name for name, history in older.items() if history.version == REMOVED}
        kept = frozenset[str]()
        for names in older.keys() - removed, removed:
            if holds_back_files("sync", names, self._goal.path, ctx, are_removed=names is removed):
                kept |= names
        return kept

    async def _older_versions(self, ctx: TaskContext) -> dict[str, FileHistory]:
        """Return the uploads whose version another checkout has replaced or removed."""
        if not (self._ignored and self._ignored.names):
            return {}
        differing = await find_differing(self._goal, self._dest, ctx)
        uploads = [name for name in differing if self._is_ignored(name)]
        if not uploads or not (note := (await self._read_note(ctx)).histories):
            return {}
        own = await self._checkout_id(create=False)
        older: dict[str, FileHistory] = {}
        for name in uploads:
            history, version = note.get(self._key(name)), version_of(differing[name])
            if history and history.is_undone_by(version, own, self._applied.get(self._fold(name))):
                older[name] = history
        if older:  # a default that a later task overwrites is not uploaded
            items = self._goal.select(self._dest)
            for name in set_by_others(self._goal, items, self._dest, Permissions(), ctx):
                older.pop(name, None)
        return older

    async def _kept_from_deletion(self, surplus: set[str], ctx: TaskContext) -> frozenset[str]:
        """Return those of the ``surplus`` files that may be another checkout's, and so must stay.

        This also fills in ``_removable`` and ``set_aside``.
        """
        if not surplus:
            return frozenset()
        note = await self._read_note(ctx)
        if_unlisted = None if note.is_complete else _DOUBTFUL
        histories: dict[str, FileHistory] = {}
        for name in surplus:
            history = note.histories.get(self._key(name), if_unlisted)
            if history:
                histories[name] = history
        self._removable = await self._applied_among(histories, ctx)
        kept = histories.keys() - self._removable.keys()
        if ctx.run.warning_gate.policy.ignored_by_run >= _MIRRORING:
            self._removable = await self._versions_on_target(histories, ctx)
            self.set_aside = frozenset(kept)
            return frozenset()

        # A file with a doubtful history stays only if Git would ignore it.
        problem = ""
        doubtful = {name for name in kept if histories[name].is_doubtful}
        if doubtful:
            ignored = await self._ask_git(doubtful)
            if ignored:
                kept -= doubtful - ignored.names
                problem = ignored.problem
            elif not note.is_complete:  # there is no repository to ask, as in a bundle
                kept -= doubtful
        self.set_aside = await self._moved_to_lfs(kept)
        kept -= self.set_aside
        if kept:
            # This checkout is missing videos, so the files without a history may be videos too.
            unknown = surplus - histories.keys()  # the swap for an app saves all such files
            if unknown and not self._goal.app and (ignored := await self._ask_git(unknown)):
                self.set_aside |= ignored.names
            them = pronoun(kept)
            cause = f"another checkout has applied {them}"
            if problem:
                cause = f"Git could not say ({problem}) whether it ignores such files"
            elif not kept.isdisjoint(doubtful):
                cause = f"Git ignores such files, and another checkout may have applied {them}"
            kept = await keep_from_deletion(kept, cause, self._goal, self._dest, ctx, stops=True)
        lost = [name for name in self._removable if not histories[name].is_single]
        if lost and await self._has_only_exceptions():
            source_has, loss = "none of its Git-ignored files left", f"remove {named(lost)} from"
            ctx.warn(folder_emptied(self._goal, source_has, loss, "put them back"))
        return frozenset(kept)

    async def _has_only_exceptions(self) -> bool:
        """Return whether a rule such as ``/films/*`` covers the source, and matches none of it.

        With a placeholder, a checkout may remove its own files: see ``deletion.py``.
        """
        if any(map(is_placeholder, _files(self._source))):
            return False
        remaining = list(filter(_is_real_file, _files(self._source)))
        if not remaining or any(map(self._is_ignored, remaining)):
            return False
        ignored = await self._ask_git({ANY_NAME})
        return bool(ignored and ignored.names)

    async def _moved_to_lfs(self, names: Collection[str]) -> frozenset[str]:
        """Return those that Git would now store in LFS, so that the commit decides about them."""
        if not names:
            return frozenset()
        in_lfs = await run_in_thread(partial(self._git.in_lfs, names))
        ignored = await self._ask_git(in_lfs) if in_lfs else None
        return frozenset(in_lfs - ignored.names if ignored else ())

    async def own_files(self, ctx: TaskContext) -> frozenset[str]:
        """Return the files that this checkout has applied, if its source has none of them left.

        Call :meth:`find_kept` first. Only ignored files are remembered one by one. The others count
        if the folder has exactly the files that the last apply has left there, or if a commit has
        deleted them, so that every clone agrees.
        """
        if any(map(_is_real_file, _files(self._source))):
            return frozenset()
        surplus = self._surplus(ctx)
        if not surplus or _stamp_of(surplus, self._dest) == self._synced.own_files:
            return frozenset(surplus)
        deleted = surplus & await run_in_thread(partial(self._memory.deleted, self._source.root))
        # A commit also deletes a file that Git is to ignore from then on.
        ignored = await self._ask_git(deleted) if deleted else None
        return frozenset(self._removable).union(deleted - ignored.names if ignored else ())

    async def announce(self, found: Comparison, ctx: TaskContext) -> None:
        """Enter the plan's uploads in the note beforehand, since the apply may fail halfway."""
        self._changes_content = found.plan.changes_content
        if self._ignored is None or (self._synced.has_note and not self._ignored.names):
            return
        uploads = [name for name in found.plan.steps.moves if self._is_ignored(name)]
        matching = self._matching(found)
        if self._synced.has_note and not uploads and matching.items() <= self._applied.items():
            return
        note = await self._note_with(matching, ctx)
        unknown = [name for name in uploads if self._history(note, name).version == UNKNOWN]
        replaced = await self._versions_on_target(unknown, ctx)
        for name in uploads:
            history = self._history(note, name)
            if history.version in (UNKNOWN, REMOVED):  # the new version has not arrived yet
                note[self._key(name)] = replace(history, version=replaced.get(name, UNKNOWN))
        await self._write_note(note, ctx)

    async def record(self, now: Comparison, ctx: TaskContext) -> None:
        """Record what an apply has left in the folder, whether or not it has changed anything."""
        matching = self._matching(now)

        # The memory keeps an earlier version while the file is in the folder, unless another
        # checkout has superseded it, or Git now tracks it.
        remaining: dict[str, str] = {}
        if self._applied:
            for name in map(self._fold, _files(now.dest)):
                if name in self._applied and name not in self._superseded:
                    remaining[name] = self._applied[name]
        tracked = remaining.keys() & self._tracked() if remaining else set[str]()
        applied = {name: remaining[name] for name in remaining.keys() - tracked} | matching
        is_noted = applied == self._applied and (self._synced.has_note or not applied)
        if self._ignored and (self._note is not None or not is_noted):
            note = await self._note_with(matching, ctx)
            await self._note_departures(note, now, tracked)
            await self._write_note(note, ctx)
        own_files = _stamp_of(now.plan.matching_files, now.dest)
        synced = self._synced
        if self._whole:
            synced = await self._whole.record(now, ctx, has_changed=self._changes_content)
        if synced is None:
            ctx.warn(not_noted_warning(self._goal.path))
        synced = replace(synced or self._synced, applied=applied, own_files=own_files)
        if synced != self._synced:
            await self._save(synced)

    async def _note_with(self, matching: dict[str, str], ctx: TaskContext) -> FileHistories:
        """Return a copy of the note's histories in which these versions are the current ones."""
        before = await self._read_note(ctx)
        note = before.histories.copy()
        if not before.is_complete:  # nobody knows who brought the files that the source lacks
            note = {self._key(name): _DOUBTFUL for name in self._not_in_source()} | note
        if before.groups:
            self._note_owners(note, before.groups)
        own = await self._checkout_id(create=True) if matching else ""
        for name, version in matching.items():
            note[self._key(name)] = self._history(note, name).then(version, own)
        return note

    def _note_owners(self, note: FileHistories, groups: list[Group]) -> None:
        """Copy who applied each doubtful file, as 0.7.0 skips the groups of a complete note."""
        owners = {key: owner for each in groups for owner in each.checkouts for key in each.files}
        for name in map(self._fold, self._not_in_source()):
            if note.get(note_key(name)) == _DOUBTFUL and (owner := owners.get(name_key(name))):
                note[note_key(name)] = replace(_DOUBTFUL, checkout=owner)

    async def _note_departures(
        self, note: FileHistories, now: Comparison, tracked: Collection[str]
    ) -> None:
        """Note the files that were deleted, and drop those that Git has taken over."""
        for name in tracked:
            note.pop(self._key(name), None)
        for name in now.plan.matching_files:
            old = self._dest.entries.get(name)
            is_uploaded = old is None or old.sha256 != now.dest.entries[name].sha256
            if note and is_uploaded and not self._is_ignored(name):
                note.pop(self._key(name), None)
        own = await self._checkout_id(create=True) if self._removable else ""
        for name in self._dest.entries.keys() - now.dest.entries.keys():
            history = note.pop(self._key(name), _DOUBTFUL)
            if version := self._removable.get(name):
                note[self._key(name)] = history.then(version, own).then(REMOVED, own)

    def _history(self, note: FileHistories, name: str) -> FileHistory:
        """Return the history of an ignored file of the source. Git's answer settles any doubt."""
        history = replace(note.get(self._key(name), _DOUBTFUL), is_single=False)
        is_settled = self._ignored and not self._ignored.problem
        return replace(history, is_doubtful=False) if is_settled else history

    def _matching(self, found: Comparison) -> dict[str, str]:
        """Return the versions of the ignored files that the source and the folder share."""
        return {
            self._fold(name): version_of(found.dest.entries[name].sha256)
            for name in found.plan.matching_files
            if self._is_ignored(name)
        }

    def _surplus(self, ctx: TaskContext) -> set[str]:
        """Return the files that ``delete`` would remove if it were not for the rule."""
        goal, dest, spared = self._goal, self._dest, self._goal.spared
        names = {
            name
            for name in self._not_in_source()
            if is_content(name, "file") and not goal.is_litter(name, dest.entries)
            if not spared.covers(name) and name not in goal.kept
        }
        return names and names - managed_by_others(goal, goal.select(dest), dest, ctx)

    async def _applied_among(
        self, histories: dict[str, FileHistory], ctx: TaskContext
    ) -> dict[str, str]:
        """Return the versions of those files whose content this checkout has applied."""
        own = await self._checkout_id(create=False)
        applied: dict[str, set[str]] = {}
        for name, history in histories.items():
            if version := self._applied.get(self._fold(name)):
                applied[name] = {version}
            if own and history.checkout == own:  # perhaps with a bundle, which has no memory
                applied.setdefault(name, set()).add(history.version)
        found = await self._versions_on_target(applied, ctx)
        return {name: version for name, version in found.items() if version in applied[name]}

    async def _versions_on_target(self, names: Collection[str], ctx: TaskContext) -> dict[str, str]:
        """Return the versions of those of the files that the folder has.

        They are hashed in a copy of the listing. The diff shows every digest that the listing has,
        and a review binds the diff.
        """
        entries = self._dest.entries
        files = {
            name: copy(entries[name])
            for name in names
            if name in entries and entries[name].kind == "file"
        }
        if files:
            await fill_digests(replace(self._dest, entries=entries | files), list(files), ctx)
        return {name: version_of(entry.sha256) for name, entry in files.items()}

    async def _read_note(self, ctx: TaskContext) -> FolderNote:
        if self._note is None:
            self._note = await read_folder_note(ctx.target, self._folder)
        return self._note

    async def _write_note(self, histories: FileHistories, ctx: TaskContext) -> None:
        before = await self._read_note(ctx)
        note = replace(before, histories=histories, is_complete=True, needs_rewrite=False)
        is_written = note == before or await write_folder_note(ctx.target, self._folder, note)
        if is_written:
            self._note = note
        elif before.is_complete:
            ctx.warn(not_noted_warning(self._goal.path))
        if is_written != self._synced.has_note:
            await self._save(replace(self._synced, has_note=is_written))

    def _applied_before_memory(self, ctx: TaskContext) -> dict[str, str]:
        """Return the large files that releases up to 0.6.0 have synced from this checkout.

        The digest cache knows that a file was at this path, and on the target. If it learned that
        before this checkout's first run, then the file was in an earlier clone at the same path.
        """
        known = digests_known_since(self._dest.root, self._memory.first_run_at(), ctx)
        return {
            self._fold(name): version_of(sha256)
            for name, (_, sha256) in known.items()
            if name not in self._source.entries or self._is_ignored(name)
            if DIGESTS.last_stored(self._source.path_of(name)) == sha256
        }

    def _ignored_in_source(self) -> Ignored | None:
        found = self._git.ignored(list(_files(self._source)), as_staged=True)
        return found and found._replace(names=frozenset(map(self._fold, found.names)))

    def _comes_from_git(self) -> bool:
        root = self._source.root
        return bundled_origin(root) is not None or self._memory.is_in_git(root)

    def _is_ignored(self, name: str) -> bool:
        return self._ignored is not None and self._fold(name) in self._ignored.names

    def _tracked(self) -> Iterator[str]:
        """Yield the folded names of the source's files that Git does not ignore."""
        names = _files(self._source) if self._ignored else ()
        return (self._fold(name) for name in names if not self._is_ignored(name))

    def _not_in_source(self) -> Iterator[str]:
        in_source = set(map(self._fold, _files(self._source)))
        return (name for name in _files(self._dest) if self._fold(name) not in in_source)

    async def _checkout_id(self, *, create: bool) -> str:
        if origin := await run_in_thread(self._git.bundled_origin):
            return origin.checkout
        return await run_in_thread(partial(self._memory.checkout_id, create=create))

    async def _ask_git(self, names: Collection[str]) -> Ignored | None:
        return await run_in_thread(partial(self._git.ignored, names))

    async def _save(self, synced: SyncedFolder) -> None:
        self._synced = synced
        await run_in_thread(partial(self._memory.save, self._target_name, self._folder, synced))

    @property
    def _applied(self) -> dict[str, str]:
        return self._synced.applied

    def _fold(self, name: str) -> str:
        return fold_name(name, self._dest)

    def _key(self, name: str) -> str:
        return note_key(self._fold(name))


def _files(tree: Tree) -> Iterator[str]:
    return (name for name, entry in tree.entries.items() if entry.kind == "file")


def _is_real_file(name: str) -> bool:
    return is_content(name, "file") and not is_placeholder(name)


def _stamp_of(names: Collection[str], tree: Tree) -> str:
    """Return a digest that changes if one of these files is written, or if the names differ."""
    stamps = sorted((name, tree.entries[name].stamp) for name in names if _is_real_file(name))
    return hashlib.sha256(ascii(stamps).encode()).hexdigest()[:16] if stamps else ""
