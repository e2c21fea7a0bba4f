"""Recognise the files that a ``sync`` or ``archive`` with ``app`` has copied, by size and time.

The record has one digest of name, size and time for each file. If it is lost or outdated, more
files count as written on the target, never fewer. Release 0.5.0 kept it for builds too.
"""

from __future__ import annotations

from collections.abc import Iterable

from preflight.interfaces.module import TaskContext
from preflight.modules.apps.records import folder_record, read_record, short_digest
from preflight.transfers.tree import Tree

_SUFFIX = ".manifest"


async def write_stamps(dest: Tree, names: Iterable[str], ctx: TaskContext) -> None:
    lines = [_line(name, dest) for name in names]
    await ctx.put_file(folder_record(dest, _SUFFIX), b"\n".join(lines))


async def stamped_files(dest: Tree, ctx: TaskContext) -> set[str]:
    """Return the files that were copied to ``dest``, and not written since."""
    lines = set((await read_record(folder_record(dest, _SUFFIX), ctx)).split())
    return {name for name in dest.entries if _line(name, dest) in lines}


def _line(name: str, dest: Tree) -> bytes:
    return short_digest(f"{dest.entries[name].stamp} {name}").encode()
