"""Build staged files on the target from less data than a plain upload would send.

``staging.py`` calls :meth:`Sender.build` before it uploads anything. That method copies old files
that have the right content, patches old versions, and sends compressed data, as ``planner.py``
finds possible. The package's docstring explains chunk lists, patches and payloads.

All of this is optional: ``staging.py`` uploads whatever is still incomplete, and verifies every
checksum. Errors are therefore only logged, except for a lost connection.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import cast

from preflight.interfaces.module import TaskContext
from preflight.interfaces.transfers import LARGE_BYTES, Part, StagingTarget, current_meter
from preflight.system.cancellation import unwrap_exception_group
from preflight.system.threads import run_in_thread
from preflight.transfers.arrived import Arrived
from preflight.transfers.delta.bases import NewFile, OldFiles
from preflight.transfers.delta.patcher import is_payload
from preflight.transfers.delta.patches import Patch, Recipe, divide
from preflight.transfers.delta.planner import BlockSearch, Planner
from preflight.transfers.folders import Folders

FAST_BYTES_PER_S = 25_000_000
"""A connection of this speed sends data sooner than it can be compressed."""


class Sender:
    """Works on the staging folder ``root``, and records each finished step in ``arrived``.

    It outlasts a lost connection, which is the only error that it raises. After other trouble,
    files remain incomplete.
    """

    def __init__(
        self, files: Mapping[Part, str], old: OldFiles, folders: Folders, ctx: TaskContext
    ) -> None:
        self._planner = Planner(files, old, folders, ctx)
        self._search = BlockSearch(self._planner, coarse=False)
        self._folders = folders
        self._ctx = ctx
        self._is_connection_fast = False  # until the upload of a payload shows it
        self._has_built = False
        self._has_given_up = False

    @property
    def may_compress(self) -> bool:
        return self._planner.can_gunzip and not self._is_connection_fast

    @property
    def duplicates(self) -> set[Part]:
        """The files that :meth:`copy_duplicates` stages, once the others have arrived."""
        return set() if self._has_given_up else {file.part for file in self._planner.duplicates}

    def give_up(self) -> bool:
        """Build no more files, since a checksum was wrong. Return whether any file was built."""
        self._planner.cache.forget()
        has_built = self._has_built
        self._has_built = False
        self._has_given_up = True
        return has_built

    def own_payloads(self, staged: Iterable[str]) -> list[str]:
        """Return the payloads among the staged names, except for those of other checkouts."""
        payloads = set(filter(is_payload, staged))
        return sorted(payloads - self._planner.old.staged_names.of_others(payloads))

    async def build(self, root: str, arrived: Arrived) -> None:
        """Stage what can be copied, patched or compressed."""
        if not self._has_given_up:
            await self._copy_old(root, arrived)
            to_patch = await self._patch(root, arrived)
            if to_patch.intersection(self._planner.incomplete(arrived)):
                await self._compress(root, arrived)  # an old file may be locked or gone
        if self.own_payloads(arrived.lengths):
            present = (await self._folders.scan(root)).entries
            if leftovers := self.own_payloads(present):
                await self._folders.discard(root, leftovers)

    async def copy_duplicates(self, root: str, arrived: Arrived) -> None:
        """Stage each file that has the same content as another new file by copying that file."""
        copies = [
            file.part._replace(source=f"{root}/{first.part.name}")
            for file, first in self._planner.duplicates.items()
            if not arrived.is_complete(file.part)
        ]
        with self._planner.optional("copy new files"):
            await self._copy(copies, root, arrived)

    async def prepare_lists(self) -> None:
        """Do the controller's share of :meth:`store_lists` in advance."""
        with self._planner.optional("list chunks"):
            await run_in_thread(self._planner.lists.prepare)

    async def store_lists(self) -> None:
        """Leave on the target what the next update needs."""
        with self._planner.optional("store chunk lists"):
            batches = self._planner.lists.to_store()
            while batch := await run_in_thread(lambda: next(batches, None)):
                await current_meter().admit(sum(map(len, batch.values())))
                await self._planner.patcher.store(batch)

    async def _copy_old(self, root: str, arrived: Arrived) -> None:
        planner = self._planner
        with planner.optional("copy old files"):
            await planner.find_relatives()
            copies = await planner.find_copies(planner.incomplete(arrived))
            parts = [file.part._replace(source=path) for file, path in copies.items()]
            await self._copy(parts, root, arrived)

    async def _copy(self, parts: Sequence[Part], root: str, arrived: Arrived) -> None:
        if parts:
            self._has_built = True
            meter = current_meter()
            saved = arrived.missing_bytes(parts)
            meter.expect(max(0, meter.total_bytes - meter.done_bytes - saved))
            await self._folders.copy(root, parts)
            arrived.record_complete(parts)

    async def _patch(self, root: str, arrived: Arrived) -> set[NewFile]:
        """Patch and compress files. Return those that were meant to use an old version."""
        planner = self._planner
        with_old: list[Recipe] = []
        with planner.optional("patch files"):
            files = planner.incomplete(arrived)
            draft = await planner.draft(files, await self._worth_compressing(files))
            recipes = draft.recipes(await self._search.ranges(draft.to_search, draft.old_paths))
            with_old = [recipe for recipe in recipes if recipe.old]
            is_finished = await self._send(recipes, root, arrived)
            if not is_finished:  # the connection is too fast for compression, so only patch
                await self._send(with_old, root, arrived)
        return {recipe.file for recipe in with_old}

    async def _compress(self, root: str, arrived: Arrived) -> None:
        planner = self._planner
        with planner.optional("compress files"):
            files = planner.incomplete(arrived)
            draft = await planner.draft_without_old(files, await self._worth_compressing(files))
            await self._send(draft.recipes(searched={}), root, arrived)

    async def _worth_compressing(self, files: Sequence[NewFile]) -> set[NewFile]:
        if not self.may_compress:
            return set()
        compressible = await self._planner.find_compressible(files)
        if sum(file.part.size for file in compressible) < LARGE_BYTES:
            return set()  # the stream of small files takes these in no further round trip
        return compressible

    async def _send(self, recipes: Sequence[Recipe], root: str, arrived: Arrived) -> bool:
        """Apply the recipes' patches, and prepare each payload while the previous one is uploaded.

        Stop early and return ``False`` if the connection proves too fast for compression to pay.
        """
        patches = divide(recipes, arrived.lengths)
        if not patches:
            return True
        missing = arrived.missing_bytes(file.part for file in self._planner.incomplete(arrived))
        reused = sum(step.size for patch in patches for step in patch.steps if step.old)
        current_meter().expect(missing - reused)
        compresses, cache = self.may_compress, self._planner.cache

        async def prepare(patch: Patch) -> Part | None:
            return await run_in_thread(partial(patch.payload, cache, may_compress=compresses))

        with unwrap_exception_group():
            async with asyncio.TaskGroup() as group:
                preparing = group.create_task(prepare(patches[0]))
                for following, patch in enumerate(patches, 1):
                    payload = await preparing
                    if following < len(patches):
                        preparing = group.create_task(prepare(patches[following]))
                    await self._apply(patch, payload, root, arrived)
                    if compresses and not self.may_compress:
                        preparing.cancel()
                        return False
        return True

    async def _apply(self, patch: Patch, payload: Part | None, root: str, arrived: Arrived) -> None:
        self._has_built = True
        if payload is None:
            await self._planner.patcher.patch(root, "", patch.steps)
        else:
            name = self._planner.old.staged_names.choose(payload.name)
            current_meter().total_bytes += payload.size - patch.new_bytes
            bytes_per_s = await self._upload(payload._replace(name=name), root, arrived)
            await self._planner.patcher.patch(root, name, patch.steps)
            arrived.record_removal(name)
            if bytes_per_s > FAST_BYTES_PER_S and not self._ctx.transfers.is_limited:
                self._is_connection_fast = True
        for step in patch.steps:
            arrived.record_length(step.name, step.offset + step.size)

    async def _upload(self, payload: Part, root: str, arrived: Arrived) -> float:
        """Send the rest of a payload, and return the bytes per second."""
        length = arrived.lengths.get(payload.name, 0)
        arrived.record_length(payload.name, length)  # so that build() removes it after a failure
        rest = payload.rest(length)
        current_meter().total_bytes -= rest.offset if rest else payload.size
        if rest is None:
            return 0.0
        target, start = cast("StagingTarget", self._ctx.target), time.perf_counter()
        with current_meter().uploading([rest]):
            await target.put_parts(root, [rest], become=self._ctx.become)
        return (rest.size - rest.offset) / (time.perf_counter() - start)
