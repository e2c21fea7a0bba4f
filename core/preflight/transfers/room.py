"""Find a way to update a folder whose disk has no room for the new files beside the old ones."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from contextlib import suppress
from copy import copy

from msgspec.structs import replace

from preflight.errors import ModuleError
from preflight.interfaces.module import TaskContext
from preflight.system.listing import first_few
from preflight.transfers.hashing import fill_digests
from preflight.transfers.plan import SyncPlan, files_at_risk
from preflight.transfers.staging import (
    disk_bytes,
    expect_space,
    unfinished_uploads,
)
from preflight.transfers.tree import Tree

_NAMED_FILES = 20


def is_short(dest: Tree, plan: SyncPlan) -> bool:
    return dest.free_bytes is not None and plan.needed_bytes > dest.free_bytes


def with_room(tree: Tree, freed_bytes: int) -> Tree:
    """Return the listing as it will be once so much has been deleted from its disk."""
    free = tree.free_bytes
    return tree if free is None else replace(tree, free_bytes=free + freed_bytes)


async def find_moved(dest: Tree, plan: SyncPlan, ctx: TaskContext) -> dict[str, str]:
    """Map new names to old files that have their content, and would be deleted or replaced."""
    sizes = {part.size for part in plan.files if part.size}
    names = [name for name in files_at_risk(dest, plan.steps) if dest.entries[name].size in sizes]
    # Digests in the listing itself would make a diff depend on the free space.
    hashed = replace(
        dest, entries=dest.entries | {name: copy(dest.entries[name]) for name in names}
    )
    with suppress(ModuleError):  # a file that cannot be read cannot be reused
        await fill_digests(hashed, names, ctx)
    old: defaultdict[str, list[str]] = defaultdict(list)
    for name in names:
        old[hashed.entries[name].sha256].append(name)
    same = {part.name: old[sha256] for part, sha256 in plan.files.items()}
    return {name: same[part].pop() for name, part in plan.steps.moves.items() if same[part]}


def expect_room(
    path: str, dest: Tree, plan: SyncPlan, moved: Mapping[str, str], first_advice: str
) -> None:
    """Raise if the disk is too full. Name the old files if they alone are in the way."""
    if is_short(dest, plan):
        advice = [first_advice, _old_files_advice(dest, plan, moved), unfinished_uploads(dest)]
        expect_space(path, plan.needed_bytes, dest.free_bytes, "; or ".join(filter(None, advice)))


def _old_files_advice(dest: Tree, plan: SyncPlan, moved: Mapping[str, str]) -> str:
    missing_bytes = plan.needed_bytes - (dest.free_bytes or 0)
    sizes = {name: dest.entries[name].size for name in files_at_risk(dest, plan.steps)}
    to_rename = {old: new for new, old in moved.items() if new not in plan.steps.renames}
    to_delete = sorted(sizes.keys() - moved.values(), key=lambda name: (-sizes[name], name))
    if missing_bytes > disk_bytes(sizes[name] for name in (*to_rename, *to_delete)):
        return ""
    verb, names = "delete them", to_delete
    if missing_bytes > disk_bytes(sizes[name] for name in to_delete):
        is_chain = bool(to_rename.keys() & to_rename.values())
        verb = "rename them, by way of temporary names," if is_chain else "rename them"
        names = [f"{old} to {new}" for old, new in to_rename.items()]
    return (
        "the old files are in the way, since they stay until the new ones have arrived: stop the "
        f"player, {verb} with 'preflight exec', and apply again: {first_few(names, _NAMED_FILES)}"
    )
