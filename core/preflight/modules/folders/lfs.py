"""What an update does if the target needs a file for which the source has only a Git LFS pointer.

A pointer in a source folder is compared as the file that it stands for, so nothing is to do if the
target has that file. Otherwise the task fails. If the user allows ``lfs_pointer``, the pointer
itself is copied, but only where no real file would be lost.
"""

from __future__ import annotations

from collections.abc import Collection
from io import BytesIO

from preflight.errors import SourceError
from preflight.interfaces.module import TaskContext
from preflight.sources.lfs import POINTER_SIZES, pull_advice, read_pointer
from preflight.system.listing import first_few
from preflight.transfers.delta.bases import extension
from preflight.transfers.folders import Commit
from preflight.transfers.goal import Goal, Items
from preflight.transfers.tree import Tree
from preflight.warnings import Warn


def lacking_content(items: Items, steps: Commit) -> Items:
    """Return the files that ``steps`` would have to take from a pointer."""
    copied = (name for name in steps.moves if name not in steps.renames)
    return {name: items[name] for name in copied if items[name].entry.pointer}


async def allow_pointers(
    goal: Goal, pointers: Items, dest: Tree, steps: Commit, ctx: TaskContext
) -> None:
    """Raise if ``steps`` put a pointer in place of a real file, or else warn of the pointers."""
    error = lacking_error(goal, pointers)
    for name in _replaced(pointers, dest, steps):
        if await _is_real(name, dest, ctx):
            raise error
    ctx.warn(Warn.LFS_POINTER.saying(error.message))


def lacking_error(goal: Goal, pointers: Items) -> SourceError:
    names = first_few(list(pointers))
    problem = f"{goal.path} needs {names}, for which {goal.origin} has only Git LFS pointers"
    fix = "run git lfs pull, and pack the archive again"
    if not goal.is_archive:
        fix = pull_advice([item.source for item in pointers.values()])
    return SourceError(f"{problem}: {fix}", goal.origin)


def _replaced(pointers: Collection[str], dest: Tree, steps: Commit) -> list[str]:
    """Return what the pointers replace. A new film also replaces a deleted one of another name."""
    new_types = {extension(name) for name in pointers if name not in dest.entries}
    deleted = [name for name in steps.removals if extension(name) in new_types]
    return [name for name in pointers if name in dest.entries] + deleted


async def _is_real(name: str, dest: Tree, ctx: TaskContext) -> bool:
    entry = dest.entries[name]
    if entry.kind != "file" or not entry.size:
        return False
    if entry.size not in POINTER_SIZES:
        return True
    data = BytesIO()
    await ctx.get_file(f"{dest.root}/{name}", into=data)
    return read_pointer(data.getvalue()) is None
