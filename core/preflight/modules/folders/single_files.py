"""The rule of ``ignored_files.py`` for a ``file`` task whose ``src`` Git ignores.

It uses the note on the destination's folder, and the checkout's memory of that folder. So a
``sync`` to the same folder knows these files too.

A loop may copy a hundred pictures. So the checks of a task share one reading of each note, and
what the task has applied is written once, at its end. If a cancel comes first, the next apply
finds the files in place and notes them.

A folder that Git ignores as a whole may be the output of a build, where an earlier version comes
back by right after a ``git revert``. So a file in it can be older only if it is untouched since
this checkout applied it, as in ``ignored_folder.py``.
"""

from __future__ import annotations

import asyncio
import ntpath
import posixpath
from collections import defaultdict
from functools import partial
from typing import NamedTuple, cast

from msgspec.structs import replace

from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import Target
from preflight.module_support.by_runtime import is_windows
from preflight.module_support.paths.inspection import PathState
from preflight.modules.folders.undoing import holds_back_files, not_noted_warning
from preflight.notes.folders import (
    REMOVED,
    UNKNOWN,
    FileHistory,
    FolderNote,
    note_key,
    read_folder_note,
    version_of,
    write_folder_note,
)
from preflight.sources.sync_memory import SyncedFolder, SyncMemory
from preflight.system.threads import run_in_thread
from preflight.transfers.listed_files import ListedFile
from preflight.transfers.names import fold_name
from preflight.transfers.tree import Tree
from preflight.warnings import NamedWarning


class Copy(NamedTuple):
    """The ``version`` of a file on the controller, and its place as ``sync`` would name it."""

    version: str
    folder: str
    name: str
    found: str  # the version that the target had, if any
    stamp: str  # changes with each write, but is empty unless Git ignores all of the source folder

    @classmethod
    def of(cls, source: ListedFile, sha256: str, state: PathState, ctx: TaskContext) -> Copy:
        if is_windows(ctx):
            folder, name = ntpath.split(state.real_path)
            dest = Tree(root=folder, naming="windows")
        else:
            folder, name = posixpath.split(posixpath.normpath("/" + state.real_path.lstrip("/")))
            is_mac = ctx.target.info.family == "darwin"
            dest = Tree(root=folder, naming="caseless" if is_mac else "posix")
        return cls(
            version=version_of(sha256),
            folder=fold_name(folder, dest),
            name=fold_name(name, dest),
            found=version_of(state.sha256),
            stamp=source.identity if ctx.transfers.memory.is_in_ignored_folder(source.path) else "",
        )


class SingleFiles:
    """The notes that one task reads on a target, and the copies that it has yet to add to them."""

    def __init__(self, memory: SyncMemory) -> None:
        self._memory = memory
        self._notes: dict[str, FolderNote] = {}  # by folder
        self._reading = asyncio.Lock()
        self._copies = defaultdict[str, dict[str, Copy]](dict)  # by folder and name

    @classmethod
    def of(cls, ctx: TaskContext) -> SingleFiles:
        new = cls(ctx.transfers.memory)
        return cast("SingleFiles", ctx.transfers.pending_notes.setdefault(ctx.target.name, new))

    async def holds_back(self, copy: Copy, ctx: TaskContext) -> bool:
        """Warn if an upload is an older version, and return whether it must be left out."""
        synced = await run_in_thread(partial(self._recall, ctx.target.name, copy.folder))
        if copy.stamp and copy.stamp != synced.file_stamps.get(copy.name):
            return False
        async with self._reading:
            if copy.folder not in self._notes:
                self._notes[copy.folder] = await read_folder_note(ctx.target, copy.folder)
        history = self._notes[copy.folder].histories.get(note_key(copy.name), FileHistory())
        own = await run_in_thread(partial(self._memory.checkout_id, create=False))
        if not history.is_undone_by(copy.version, own, synced.applied.get(copy.name)):
            return False
        is_removed = history.version == REMOVED
        return holds_back_files("file", [copy.name], copy.folder, ctx, are_removed=is_removed)

    def add(self, copy: Copy) -> None:
        """Count a copy as applied. An upload's verification finds it again, which adds nothing."""
        copies = self._copies[copy.folder]
        if copy.found != copy.version or copy.name not in copies:
            copies[copy.name] = copy

    async def write(self, target: Target) -> list[NamedWarning]:
        """Add the copies to the notes and the memory. Return a warning for each note that fails."""
        warnings: list[NamedWarning] = []
        for folder, copies in self._copies.items():
            synced = await run_in_thread(partial(self._recall, target.name, folder))
            stamps = {copy.name: copy.stamp for copy in copies.values() if copy.stamp}
            if not stamps.items() <= synced.file_stamps.items():
                synced = replace(synced, file_stamps=synced.file_stamps | stamps)
                await run_in_thread(partial(self._memory.save, target.name, folder, synced))
            news = [
                copy
                for copy in copies.values()
                if not copy.version == copy.found == synced.applied.get(copy.name)
            ]
            if not news:
                continue
            before = await read_folder_note(target, folder)  # an upload may have taken hours
            after = await run_in_thread(partial(self._note_with, news, before))
            if after == before or await write_folder_note(target, folder, after):
                applied = synced.applied | {copy.name: copy.version for copy in news}
                synced = replace(synced, applied=applied)
                await run_in_thread(partial(self._memory.save, target.name, folder, synced))
            elif before.histories:
                warnings.append(not_noted_warning(folder))
        return warnings

    def _note_with(self, copies: list[Copy], note: FolderNote) -> FolderNote:
        """Return a note in which these copies are the current versions. Blocks."""
        own, histories = self._memory.checkout_id(create=True), note.histories.copy()
        for copy in copies:
            history = histories.get(note_key(copy.name), FileHistory())
            if history.version == UNKNOWN:
                history = history.then(copy.found, own)
            history = history.then(copy.version, own)
            histories[note_key(copy.name)] = replace(history, is_doubtful=False, is_single=True)
        return replace(note, histories=histories)

    def _recall(self, target: str, folder: str) -> SyncedFolder:
        return self._memory.load(target, folder) or SyncedFolder(is_synced=False)
