"""Hash the files of a listing on the target."""

from __future__ import annotations

from collections.abc import Sequence

from preflight.interfaces.module import TaskContext
from preflight.transfers.digests import known_digests, remember_digests
from preflight.transfers.staging import folders_of
from preflight.transfers.tree import Tree


async def fill_digests(tree: Tree, names: Sequence[str], ctx: TaskContext) -> set[str]:
    """Fill in the digests of files on the target, reading only those that may have changed.

    Returns all digests that are known of the tree's files, including files that are not named.
    """
    known = known_digests(tree.root, ctx)
    current = {
        name: record
        for name, record in known.items()
        if name in tree.entries and tree.entries[name].signature == record[0]
    }
    files = {name: tree.entries[name] for name in names if tree.entries[name].kind == "file"}
    unknown = [name for name, entry in files.items() if not entry.sha256 and name not in current]
    digests = await folders_of(ctx).digests(tree.root, unknown)
    for name, digest in zip(unknown, digests, strict=True):
        files[name].sha256 = digest
    for name, entry in files.items():
        entry.sha256 = entry.sha256 or current[name][1]
        if entry.signature:
            current[name] = entry.signature, entry.sha256
    if current != known:
        remember_digests(tree.root, current, ctx)
    remembered = {sha256 for _, sha256 in current.values()}
    return remembered | {entry.sha256 for entry in files.values()}
