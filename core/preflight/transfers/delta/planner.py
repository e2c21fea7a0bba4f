"""Find out how new files can be built from old ones. This stages nothing on the target.

``sender.py`` carries out the result, and ``estimate.py`` only measures it. Both take these steps:

1. :meth:`Planner.find_copies` finds the files whose content the target already has.
2. :meth:`Planner.draft` compares the chunk lists of the other files with those of old versions.
3. :class:`BlockSearch` compares fixed blocks where no list has helped.
4. :meth:`Draft.recipes` joins the findings. A *recipe* lists the ranges of one new file, each
   either new or taken from an old file.
"""

from __future__ import annotations

import logging
import posixpath
from collections.abc import Collection, Generator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial

import msgspec

from preflight.errors import ModuleError, TargetError
from preflight.interfaces.module import TaskContext
from preflight.interfaces.transfers import CONNECTION_LOST, Part
from preflight.module_support.by_runtime import is_windows
from preflight.system.threads import run_in_thread
from preflight.transfers.arrived import Arrived
from preflight.transfers.delta import bases, blocks
from preflight.transfers.delta.bases import NewFile, OldFiles
from preflight.transfers.delta.cache import Cache
from preflight.transfers.delta.chunks import Range
from preflight.transfers.delta.compression import compressible_files
from preflight.transfers.delta.lists import Lists
from preflight.transfers.delta.patcher import Patcher
from preflight.transfers.delta.patches import Recipe
from preflight.transfers.delta.posix import PosixPatcher
from preflight.transfers.digests import known_digests
from preflight.transfers.excludes import Excludes
from preflight.transfers.folders import Folders, batches

_MAX_SINGLE_HASHES = 20

_log = logging.getLogger(__name__)


class Draft(msgspec.Struct, frozen=True, kw_only=True):
    """What is known about ``files`` before a search of their blocks."""

    files: Sequence[NewFile] = ()
    to_compress: Collection[NewFile] = ()
    old_paths: Mapping[NewFile, str] = {}  # of the old versions on the target
    ranges: Mapping[NewFile, list[Range]] = {}  # from the chunk lists
    to_search: Sequence[NewFile] = ()  # these have an old version, but no list has helped

    def recipes(self, searched: Mapping[NewFile, list[Range]]) -> list[Recipe]:
        """Return recipes for the files that can be patched or compressed. The rest go as they are.

        ``searched`` has the ranges that a :class:`BlockSearch` has found.
        """
        found = {**self.ranges, **searched}
        recipes: list[Recipe] = []
        for file in self.files:
            ranges = found.get(file, [])
            if any(old_start is not None for _, old_start in ranges):
                recipes.append(Recipe(file, ranges, self.old_paths[file]))
            elif file in self.to_compress:
                recipes.append(Recipe(file, [Range(file.part.size, None)]))
        return recipes


class Planner:
    """The new ``files`` of one update, and what has been learnt about the target's old ones."""

    def __init__(
        self, files: Mapping[Part, str], old: OldFiles, folders: Folders, ctx: TaskContext
    ) -> None:
        self.files = bases.new_files(files, old)
        self.duplicates = bases.duplicates(self.files)
        self.patcher = _patcher_of(ctx)
        self.cache = Cache()
        self.lists = Lists(self.files, self.cache)
        self._folders = folders
        self._ctx = ctx
        self.old = old  # find_relatives() replaces it
        self.can_gunzip = True  # until a survey of the target shows otherwise
        self._old_digests: dict[str, str] = {}

    @contextmanager
    def optional(self, what: str) -> Generator[None]:
        """Abandon a step that fails, with a debug message. Only a lost connection is raised."""
        try:
            yield
        except (ModuleError, TargetError) as exc:
            if exc.reason in CONNECTION_LOST:
                raise
            _log.debug("%s: cannot %s: %s", self._ctx.target.name, what, exc)
        except (OSError, ImportError) as exc:
            _log.debug("cannot %s: %s", what, exc)
            self.cache.forget()

    def incomplete(self, arrived: Arrived) -> list[NewFile]:
        """Return the files that are still to be staged, except for the duplicates."""
        return [
            file
            for file in self.files
            if not arrived.is_complete(file.part) and file not in self.duplicates
        ]

    async def find_relatives(self) -> None:
        """For a single file with a new name, use the files with similar names as old versions."""
        if self.old.may_have_relatives:
            (file,), root = self.files, self.old.dest.root
            folder = await self._folders.scan(root, Excludes([]), only=[file.name], in_use=True)
            self.old = bases.relatives(file, folder)

    async def find_copies(self, files: Sequence[NewFile]) -> dict[NewFile, str]:
        """Map the new files whose content the target already has to the path of that content."""
        digests = await self._hash_old(bases.possible_copies(files, self.old))
        paths = {sha256: self._old_path(name) for name, sha256 in digests.items()}
        return {file: paths[file.sha256] for file in files if file.sha256 in paths}

    async def find_compressible(self, files: Sequence[NewFile]) -> set[NewFile]:
        return await run_in_thread(partial(compressible_files, files))

    async def draft(self, files: Sequence[NewFile], compressible: set[NewFile]) -> Draft:
        """Fetch the chunk lists of the old versions, and compare them with those of ``files``."""
        listed = await run_in_thread(partial(self.lists.with_list, files))
        large = bases.worth_searching(files)
        versions = bases.old_versions(list({*listed, *large}), self.old)
        if not (versions or compressible):
            return Draft()
        digests = await self._hash_old([versions[file] for file in listed if file in versions])
        if not await self._survey(digests.values()):
            return Draft()
        ranges: dict[NewFile, list[Range]] = {}
        for file in listed:
            if versions.get(file) in digests:
                old_digest = digests[versions[file]]
                ranges[file] = await run_in_thread(partial(self.lists.ranges, file, old_digest))
        return Draft(
            files=files,
            to_compress=compressible if self.can_gunzip else (),
            old_paths={file: self._old_path(name) for file, name in versions.items()},
            ranges=ranges,
            to_search=[file for file in large if file in versions and not ranges.get(file)],
        )

    async def draft_without_old(
        self, files: Sequence[NewFile], compressible: set[NewFile]
    ) -> Draft:
        """Return a draft that only compresses, and so reads no old file."""
        if compressible and await self._survey([]) and self.can_gunzip:
            return Draft(files=files, to_compress=compressible)
        return Draft()

    async def _survey(self, old_digests: Collection[str]) -> bool:
        """Learn the target's tools and its lists of these files. Return whether it can patch."""
        survey = await self.patcher.survey(self.lists.unknown(old_digests))
        if survey.can_patch:
            self.can_gunzip &= survey.can_gunzip
            await run_in_thread(partial(self.lists.learn, survey.lists))
        return survey.can_patch

    def _old_path(self, name: str) -> str:
        return posixpath.join(self.old.dest.root, name)

    async def _hash_old(self, names: Sequence[str]) -> dict[str, str]:
        """Return the digests of the readable old files, and read none of them twice."""
        dest, digests = self.old.dest, self._old_digests
        known = known_digests(dest.root, self._ctx) if names else {}
        for name in names:
            entry = dest.entries[name]
            if entry.sha256:
                digests[name] = entry.sha256
            elif name in known and known[name][0] == entry.signature:
                digests[name] = known[name][1]
        unknown = sorted(set(names) - digests.keys())
        largest = sorted(unknown, key=lambda name: -dest.entries[name].size)[:_MAX_SINGLE_HASHES]
        for batch in (unknown, *([name] for name in largest)):  # one locked file fails its batch
            if set(batch) - digests.keys():
                with self.optional("read old files"):
                    found = await self._folders.digests(dest.root, batch)
                    digests.update(zip(batch, found, strict=True))
        return {name: digests[name] for name in names if name in digests}


class BlockSearch:
    """Compares new files with old versions that have no chunk list, and each of them only once.

    A ``coarse`` search needs no temporary files on the target, but may use fewer blocks.
    """

    def __init__(self, planner: Planner, *, coarse: bool) -> None:
        self._planner = planner
        self._is_coarse = coarse
        self._ranges: dict[NewFile, list[Range]] = {}
        self.unrelated: set[NewFile] = set()  # a sample shows no likeness to the old version

    async def ranges(
        self, files: Sequence[NewFile], old_paths: Mapping[NewFile, str]
    ) -> dict[NewFile, list[Range]]:
        """Return the ranges of each file, or nothing if the search fails."""
        with self._planner.optional("search old files"):
            for batch in batches([file for file in files if file not in self._ranges]):
                await self._search(batch, [old_paths[file] for file in batch])
            return {file: self._ranges[file] for file in files}
        return {}

    async def _search(self, files: Sequence[NewFile], old_paths: Sequence[str]) -> None:
        patcher, lists = self._planner.patcher, self._planner.lists
        samples = await patcher.blocks(old_paths, blocks.SAMPLE_BLOCKS, with_digests=False)
        for file, path, sample in zip(files, old_paths, samples, strict=True):
            if await run_in_thread(partial(blocks.resembles, file.part, sample)):
                count = blocks.block_count(sample.size * blocks.SAMPLE_BLOCKS)
                (old,) = await patcher.blocks(
                    [path], count, with_digests=True, read_only=self._is_coarse
                )
                ranges = await run_in_thread(partial(lists.ranges_from_blocks, file, old))
                self._ranges[file] = ranges
            else:
                self._ranges[file] = []
                self.unrelated.add(file)


def _patcher_of(ctx: TaskContext) -> Patcher:
    if not is_windows(ctx):
        return PosixPatcher(ctx)
    from preflight.transfers.delta.windows import WindowsPatcher

    return WindowsPatcher(ctx)
