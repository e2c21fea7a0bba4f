"""Build staged files on the target from less data than a plain upload would send.

``staging.py`` calls :meth:`Sender.build` before it uploads anything. That method copies old files
that have the right content, patches old versions, and sends compressed data. A check calls
:meth:`Sender.estimate` instead. The package's docstring explains chunk lists, patches and payloads.
A *recipe* lists the ranges of one new file, each either new or taken from an old file.

All of this is optional: ``staging.py`` uploads whatever is still incomplete, and verifies every
checksum. Errors are therefore only logged, except for a lost connection.

``lengths`` maps each name in the staging folder to the number of bytes that have arrived.
"""

from __future__ import annotations

import asyncio
import logging
import posixpath
import time
from collections.abc import Generator, Iterable, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from typing import cast

from preflight.errors import ModuleError, TargetError
from preflight.interfaces.module import TaskContext
from preflight.interfaces.transfers import (
    CONNECTION_LOST,
    LARGE_BYTES,
    Part,
    Savings,
    StagingTarget,
    current_meter,
)
from preflight.module_support.by_runtime import is_windows
from preflight.system.cancellation import unwrap_exception_group
from preflight.system.threads import run_in_thread
from preflight.transfers.delta import bases, blocks
from preflight.transfers.delta.bases import NewFile, OldFiles
from preflight.transfers.delta.cache import Cache
from preflight.transfers.delta.chunks import Range
from preflight.transfers.delta.compression import compressed_ratio, compressible_files
from preflight.transfers.delta.lists import Lists
from preflight.transfers.delta.patcher import Patcher, is_payload
from preflight.transfers.delta.patches import Patch, Recipe, divide
from preflight.transfers.delta.posix import PosixPatcher
from preflight.transfers.digests import known_digests
from preflight.transfers.excludes import Excludes
from preflight.transfers.folders import Folders, batches

FAST_BYTES_PER_S = 25_000_000
"""A connection of this speed sends data sooner than it can be compressed."""

_MAX_SINGLE_HASHES = 20

_log = logging.getLogger(__name__)


class Sender:
    """Works on the staging folder ``root``, whose files' ``lengths`` it keeps up to date.

    It raises only if the connection is lost. After other trouble, files remain incomplete.
    """

    def __init__(
        self, files: Mapping[Part, str], old: OldFiles, folders: Folders, ctx: TaskContext
    ) -> None:
        self._files = bases.new_files(files, old)
        self._duplicates = bases.duplicates(self._files)
        self._old = old
        self._folders = folders
        self._ctx = ctx
        self._patcher = _patcher_of(ctx)
        self._cache = Cache()
        self._lists = Lists(self._files, self._cache)
        self._old_digests: dict[str, str] = {}
        self._searched: dict[NewFile, list[Range]] = {}  # outlasts a lost connection
        self._rough: set[NewFile] = set()  # an apply compares these more closely than a check
        self.may_compress = True  # until the line proves fast, or the target lacks gzip
        self._has_given_up = False
        self._has_built = False

    def give_up(self) -> bool:
        """Build no more files, since a checksum was wrong. Return whether any file was built."""
        self._cache.forget()
        has_built, self._has_built, self._has_given_up = self._has_built, False, True
        return has_built

    @property
    def duplicates(self) -> set[Part]:
        """The files that :meth:`copy_duplicates` stages, once the others have arrived."""
        return set() if self._has_given_up else {file.part for file in self._duplicates}

    async def build(self, root: str, lengths: dict[str, int]) -> None:
        """Stage what can be copied, patched or compressed."""
        if not self._has_given_up:
            with self._optional("copy old files"):
                await self._find_relatives()
                await self._copy_old(root, lengths)
            recipes: list[Recipe] = []
            with self._optional("patch files"):
                recipes = await self._recipes(self._incomplete(lengths), uses_old=True)
                is_finished = await self._send(divide(recipes, lengths), root, lengths)
                if not is_finished:  # the connection is too fast for compression, so only patch
                    with_old = [recipe for recipe in recipes if recipe.old]
                    await self._send(divide(with_old, lengths), root, lengths)
            rest = self._incomplete(lengths)
            if {recipe.file for recipe in recipes if recipe.old}.intersection(rest):
                with self._optional("compress files"):  # an old file may be locked or gone
                    recipes = await self._recipes(rest, uses_old=False)
                    await self._send(divide(recipes, lengths), root, lengths)
        if self.own_payloads(lengths):
            present = (await self._folders.scan(root)).entries
            if leftovers := self.own_payloads(present):
                await self._folders.discard(root, leftovers)

    def own_payloads(self, staged: Iterable[str]) -> list[str]:
        """Return the payloads among the staged names, except for those of other checkouts."""
        payloads = set(filter(is_payload, staged))
        return sorted(payloads - self._old.staged_names.of_others(payloads))

    async def estimate(self, lengths: Mapping[str, int]) -> Savings | None:
        """Return what :meth:`build` would save on a slow line. Writes nothing on the target."""

        def unsent(files: Iterable[NewFile]) -> int:
            return sum(file.part.size - lengths.get(file.part.name, 0) for file in files)

        with self._optional("estimate the upload"):
            await self._find_relatives()
            if not self._old.dest.entries:
                return None
            files = self._incomplete(lengths)
            copies = await self._find_copies(files)
            files = [file for file in files if file not in copies]
            recipes = await self._recipes(files, uses_old=True, read_only=True)
            whole = set(files) - {recipe.file for recipe in recipes}
            rough = [recipe for recipe in recipes if recipe.file in self._rough]
            exact = [recipe for recipe in recipes if recipe.file not in self._rough]
            uncertain = unsent(whole & self._rough) + await self._payload_bytes(rough, lengths)
            certain = unsent(whole - self._rough) + await self._payload_bytes(exact, lengths)
            small = [file.part for file in whole if file.part.size < bases.SMALL_BYTES]
            if small and self.may_compress:
                ratio = await run_in_thread(partial(compressed_ratio, sorted(small)))
                certain -= round(sum(part.size for part in small) * (1 - ratio))
            return Savings(unsent(self._files) - certain - uncertain, uncertain)
        return None

    async def _payload_bytes(self, recipes: Sequence[Recipe], lengths: Mapping[str, int]) -> int:
        sizes = (
            patch.estimate(self._cache) if self.may_compress else patch.new_bytes
            for patch in divide(recipes, lengths)
        )
        return await run_in_thread(lambda: sum(sizes))

    async def copy_duplicates(self, root: str, lengths: dict[str, int]) -> None:
        """Stage each file that has the same content as another new file by copying that file."""
        copies = [
            file.part._replace(source=f"{root}/{first.part.name}")
            for file, first in self._duplicates.items()
            if lengths.get(file.part.name) != file.part.size
        ]
        with self._optional("copy new files"):
            await self._copy(copies, root, lengths)

    async def prepare_lists(self) -> None:
        """Do the controller's share of :meth:`store_lists` in advance."""
        with self._optional("list chunks"):
            await run_in_thread(self._lists.prepare)

    async def store_lists(self) -> None:
        """Leave on the target what the next update needs."""
        with self._optional("store chunk lists"):
            batches = self._lists.to_store()
            while batch := await run_in_thread(lambda: next(batches, None)):
                await current_meter().admit(sum(map(len, batch.values())))
                await self._patcher.store(batch)

    @contextmanager
    def _optional(self, what: str) -> Generator[None]:
        """Abandon a step that fails, with a debug message. Only a lost connection is raised."""
        try:
            yield
        except (ModuleError, TargetError) as exc:
            if exc.reason in CONNECTION_LOST:
                raise
            _log.debug("%s: cannot %s: %s", self._ctx.target.name, what, exc)
        except (OSError, ImportError) as exc:
            _log.debug("cannot %s: %s", what, exc)
            self._cache.forget()

    def _incomplete(self, lengths: Mapping[str, int]) -> list[NewFile]:
        return [
            file
            for file in self._files
            if lengths.get(file.part.name) != file.part.size and file not in self._duplicates
        ]

    def _old_path(self, name: str) -> str:
        return posixpath.join(self._old.dest.root, name)

    async def _find_relatives(self) -> None:
        """For a single file with a new name, use the files with similar names as old versions."""
        if self._old.may_have_relatives:
            (file,), root = self._files, self._old.dest.root
            folder = await self._folders.scan(root, Excludes([]), only=[file.name], in_use=True)
            self._old = bases.relatives(file, folder)

    async def _hash_old(self, names: Sequence[str]) -> dict[str, str]:
        """Return the digests of the readable old files, and read none of them twice."""
        dest, digests = self._old.dest, self._old_digests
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
                with self._optional("read old files"):
                    found = await self._folders.digests(dest.root, batch)
                    digests.update(zip(batch, found, strict=True))
        return {name: digests[name] for name in names if name in digests}

    async def _find_copies(self, files: Sequence[NewFile]) -> dict[NewFile, str]:
        """Map the new files whose content the target already has to the path of that content."""
        digests = await self._hash_old(bases.possible_copies(files, self._old))
        paths = {sha256: self._old_path(name) for name, sha256 in digests.items()}
        return {file: paths[file.sha256] for file in files if file.sha256 in paths}

    async def _copy_old(self, root: str, lengths: dict[str, int]) -> None:
        copies = await self._find_copies(self._incomplete(lengths))
        parts = [file.part._replace(source=path) for file, path in copies.items()]
        await self._copy(parts, root, lengths)

    async def _copy(self, parts: Sequence[Part], root: str, lengths: dict[str, int]) -> None:
        if parts:
            self._has_built = True
            meter = current_meter()
            saved = sum(part.size - lengths.get(part.name, 0) for part in parts)
            meter.expect(max(0, meter.total_bytes - meter.done_bytes - saved))
            await self._folders.copy(root, parts)
            lengths.update({part.name: part.size for part in parts})

    async def _recipes(
        self, files: Sequence[NewFile], *, uses_old: bool, read_only: bool = False
    ) -> list[Recipe]:
        """Return recipes for the files that can be patched or compressed. The rest go as they are.

        Without ``uses_old``, files are only compressed. ``read_only`` is for a check's estimate.
        """
        # Choose the files that may have parts of an old version, and those that compress.
        listed: Sequence[NewFile] = []
        large: Sequence[NewFile] = []
        if uses_old:
            listed = await run_in_thread(partial(self._lists.with_list, files))
            large = bases.worth_searching(files)
        versions = bases.old_versions(list({*listed, *large}), self._old)
        compressible = set[NewFile]()
        if self.may_compress:
            compressible = await run_in_thread(partial(compressible_files, files))
        if not read_only and sum(file.part.size for file in compressible) < LARGE_BYTES:
            compressible.clear()  # the stream of small files takes these in no further round trip
        if not (versions or compressible):
            return []
        # Fetch the chunk lists of the old versions, and compare them with those of the new files.
        digests = await self._hash_old([versions[file] for file in listed if file in versions])
        survey = await self._patcher.survey(self._lists.unknown(digests.values()))
        if not survey.can_patch:
            return []
        self.may_compress &= survey.can_gunzip
        await run_in_thread(partial(self._lists.learn, survey.lists))
        found: dict[NewFile, list[Range]] = {}
        for file in listed:
            if versions.get(file) in digests:
                old_digest = digests[versions[file]]
                found[file] = await run_in_thread(partial(self._lists.ranges, file, old_digest))

        # Where no list has helped, compare fixed blocks of the old version instead.
        unlisted = [file for file in large if file in versions and not found.get(file)]
        if read_only:  # coarse blocks find a film's new tags, but little in a program
            self._rough = set(unlisted)
            unlisted = [file for file in unlisted if bases.is_media(file.name)]
        with self._optional("search old files"):
            paths = {file: self._old_path(versions[file]) for file in unlisted}
            found |= await self._search(paths, read_only=read_only)
        recipes: list[Recipe] = []
        for file in files:
            ranges = found.get(file, [])
            if any(old_start is not None for _, old_start in ranges):
                recipes.append(Recipe(file, ranges, self._old_path(versions[file])))
            elif self.may_compress and file in compressible:
                recipes.append(Recipe(file, [Range(file.part.size, None)]))
        return recipes

    async def _search(
        self, old_paths: Mapping[NewFile, str], *, read_only: bool
    ) -> dict[NewFile, list[Range]]:
        """Compare files with old ones that have no list, unless a sample shows no likeness."""
        for batch in batches([file for file in old_paths if file not in self._searched]):
            paths = [old_paths[file] for file in batch]
            samples = await self._patcher.blocks(paths, blocks.SAMPLE_BLOCKS, with_digests=False)
            for file, path, sample in zip(batch, paths, samples, strict=True):
                ranges: list[Range] = []
                if await run_in_thread(partial(blocks.resembles, file.part, sample)):
                    count = blocks.block_count(sample.size * blocks.SAMPLE_BLOCKS)
                    (old,) = await self._patcher.blocks(
                        [path], count, with_digests=True, read_only=read_only
                    )
                    ranges = await run_in_thread(partial(self._lists.ranges_from_blocks, file, old))
                else:
                    self._rough.discard(file)
                self._searched[file] = ranges
        return {file: self._searched[file] for file in old_paths}

    async def _send(self, patches: Sequence[Patch], root: str, lengths: dict[str, int]) -> bool:
        """Apply the patches, and prepare each payload while the previous one is uploaded.

        Stop early and return ``False`` if the connection proves too fast for compression to pay.
        """
        if not patches:
            return True
        compresses, meter = self.may_compress, current_meter()
        missing = sum(
            file.part.size - lengths.get(file.part.name, 0) for file in self._incomplete(lengths)
        )
        reused = sum(step.size for patch in patches for step in patch.steps if step.old)
        meter.expect(missing - reused)

        async def prepare(patch: Patch) -> Part | None:
            return await run_in_thread(partial(patch.payload, self._cache, may_compress=compresses))

        with unwrap_exception_group():
            async with asyncio.TaskGroup() as group:
                preparing = group.create_task(prepare(patches[0]))
                for following, patch in enumerate(patches, 1):
                    payload = await preparing
                    if following < len(patches):
                        preparing = group.create_task(prepare(patches[following]))
                    await self._apply(patch, payload, root, lengths)
                    if compresses and not self.may_compress:
                        preparing.cancel()
                        return False
        return True

    async def _apply(
        self, patch: Patch, payload: Part | None, root: str, lengths: dict[str, int]
    ) -> None:
        self._has_built = True
        name, rate = "", 0.0
        if payload:
            payload = payload._replace(name=self._old.staged_names.choose(payload.name))
            current_meter().total_bytes += payload.size - patch.new_bytes
            name, rate = payload.name, await self._upload(payload, root, lengths)
        await self._patcher.patch(root, name, patch.steps)
        if rate > FAST_BYTES_PER_S and not self._ctx.transfers.is_limited:
            self.may_compress = False
        lengths.pop(name, None)
        lengths.update({step.name: step.offset + step.size for step in patch.steps})

    async def _upload(self, payload: Part, root: str, lengths: dict[str, int]) -> float:
        """Send the rest of a payload, and return the bytes per second."""
        rest = payload.rest(lengths.setdefault(payload.name, 0))
        current_meter().total_bytes -= rest.offset if rest else payload.size
        if rest is None:
            return 0.0
        target, start = cast("StagingTarget", self._ctx.target), time.perf_counter()
        with current_meter().uploading([rest]):
            await target.put_parts(root, [rest], become=self._ctx.become)
        return (rest.size - rest.offset) / (time.perf_counter() - start)


def _patcher_of(ctx: TaskContext) -> Patcher:
    if not is_windows(ctx):
        return PosixPatcher(ctx)
    from preflight.transfers.delta.windows import WindowsPatcher

    return WindowsPatcher(ctx)
