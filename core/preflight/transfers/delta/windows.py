"""Build files from ranges, and store chunk lists, on Windows targets."""

from __future__ import annotations

import base64
from collections.abc import Mapping, Sequence
from itertools import groupby

import msgspec

from preflight.interfaces.module import TaskContext
from preflight.transfers.delta.patcher import (
    DIGEST_CHARS,
    HEAD_BYTES,
    STORE_BYTES,
    Blocks,
    Step,
    Survey,
)
from preflight.transfers.folders import batches
from preflight.transfers.windows.scripted import run_check, script

_PIECE_BYTES = 1024 * 1024  # of a chunk list, so that a request stays within PowerShell's limit


class _Stored(msgspec.Struct):
    lists: list[bytes]


class _Divided(msgspec.Struct):
    files: list[Blocks]


class WindowsPatcher:
    """Implements :class:`Patcher` with PowerShell."""

    def __init__(self, ctx: TaskContext) -> None:
        self._ctx = ctx

    async def survey(self, names: Sequence[str]) -> Survey:
        lists: list[bytes] = []
        for batch in batches(names):
            lists += (await run_check("chunk-lists", {"names": batch}, _Stored, self._ctx)).lists
        return Survey(can_patch=True, can_gunzip=True, lists=b"".join(lists))

    async def blocks(
        self, paths: Sequence[str], count: int, *, with_digests: bool, read_only: bool = False
    ) -> list[Blocks]:
        query = {
            "paths": paths,
            "blocks": count,
            "head_bytes": HEAD_BYTES,
            "digest_bytes": DIGEST_CHARS // 2,
            "with_digests": with_digests,
        }
        return (await run_check("blocks", query, _Divided, self._ctx)).files

    async def patch(self, staging: str, payload: str, steps: Sequence[Step]) -> None:
        """Send each path once, since thousands of steps may use it."""
        paths = dict.fromkeys(step.old for step in steps)
        sources = {path: index for index, path in enumerate(paths)}
        files: list[dict[str, object]] = []
        for name, group in groupby(steps, key=lambda step: step.name):
            ranges = [f"{s.offset} {s.size} {sources[s.old]} {s.start}" for s in group]
            files.append({"name": name, "ranges": ranges})
        params = {"staging": staging, "payload": payload, "sources": list(sources), "files": files}
        await self._ctx.call(script("patch"), params)

    async def store(self, lists: Mapping[str, bytes]) -> None:
        pieces = [
            {
                "name": name,
                "offset": offset,
                "data": base64.b64encode(data[offset : offset + _PIECE_BYTES]).decode(),
                "is_last": offset + _PIECE_BYTES >= len(data),
            }
            for name, data in lists.items()
            for offset in range(0, len(data), _PIECE_BYTES)
        ]
        for batch in batches(pieces):
            params = {"pieces": batch, "max_bytes": STORE_BYTES}
            await self._ctx.call(script("chunk-lists-apply"), params)
