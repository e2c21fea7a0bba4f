"""What each platform implements to build files from ranges, and to store chunk lists."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple, Protocol

import msgspec

from preflight.transfers.staged_names import untagged

PAYLOAD_PREFIX = "patch-"
"""Starts the names of payloads in a staging folder, after the tag of their checkout."""

STORE_BYTES = 64 * 1024 * 1024
"""The most that an account's chunk lists take on a target."""

BLOCK_BYTES = 4096
"""Even a short list takes a block of the disk."""

HEAD_BYTES = 32
"""How much a target reports of the start of each block of an old file."""

DIGEST_CHARS = 12
"""How much it reports of each block's SHA-256. That of the whole file exposes a collision."""


def is_payload(staged_name: str) -> bool:
    return untagged(staged_name).startswith(PAYLOAD_PREFIX)


class Blocks(msgspec.Struct):
    """The first bytes and the digests of a file's blocks, which all have this ``size``."""

    size: int
    heads: list[bytes] = []
    digests: list[str] = []


class Step(NamedTuple):
    """Write ``size`` bytes at ``offset`` of the staged file ``name``, which may not exist yet.

    They are at ``start`` in the file with the full path ``old``, or without one in the payload.
    """

    name: str
    offset: int
    size: int
    old: str
    start: int


class Survey(NamedTuple):
    """What a target's tools can do, and the requested ``lists`` that it has, joined."""

    can_patch: bool
    can_gunzip: bool
    lists: bytes


class Patcher(Protocol):
    """Runs with a task's privileges. After a ``ModuleError`` or ``TargetError``, files go whole."""

    async def survey(self, names: Sequence[str]) -> Survey:
        """Read these lists from the store. A missing one is no error."""
        ...

    async def blocks(
        self, paths: Sequence[str], count: int, *, with_digests: bool, read_only: bool = False
    ) -> list[Blocks]:
        """Divide each file into ``count`` blocks, and ignore the remainder.

        A file has no blocks if it is unreadable, or if they would be shorter than their heads.
        A target for which digests are costly may make fewer blocks, as they are on POSIX if
        ``read_only`` rules out temporary files.
        """
        ...

    async def patch(self, staging: str, payload: str, steps: Sequence[Step]) -> None:
        """Run the steps in order, without truncating any file, and then remove the payload.

        ``payload`` names a staged file, or is empty if no step needs one. If it ends in ``.gz``, it
        is one gzip member. The steps read its content from front to back, without gaps.
        """
        ...

    async def store(self, lists: Mapping[str, bytes]) -> None:
        """Save lists where only this account can read, and drop the oldest beyond the limit."""
        ...
