"""Find the files that are executable in the source, but not yet on the target."""

from __future__ import annotations

import posixpath
import stat

from preflight.errors import ModuleError
from preflight.interfaces.module import TaskContext
from preflight.module_support.paths.inspection import PathState
from preflight.transfers.delta.bases import extension
from preflight.transfers.excludes import Excludes
from preflight.transfers.goal import Goal, Items
from preflight.transfers.other_tasks import named_by_others
from preflight.transfers.staging import folders_of
from preflight.transfers.tree import Tree

_SCRIPTS = ("", ".sh", ".py")
_WINDOWS_PROGRAMS = (".exe", ".com", ".bat", ".cmd")  # executable by name on a Windows controller


def not_executable(items: Items, goal: Goal, dest: Tree, ctx: TaskContext) -> list[str]:
    """Return the source's programs that the target has, but cannot run.

    A file that another task changes is left out, since that task may set its mode.
    """
    if dest.naming in ("fat", "windows"):
        return []
    names = [
        name
        for name, (entry, *_) in items.items()
        if entry.mode & stat.S_IXUSR
        and (old := dest.entries.get(name))
        and old.kind == entry.kind == "file"
        and not old.mode & stat.S_IXUSR
        and extension(name) not in _WINDOWS_PROGRAMS
    ]
    if not (names and _has_real_modes(items)):
        return []
    others = named_by_others(goal, names, ctx)
    return [name for name in names if name not in others]


async def may_become_executable(names: list[str], dest: Tree, ctx: TaskContext) -> set[str]:
    """Leave out the files where that would fail or activate setuid."""
    if not (names and dest.writable) or ctx.transfers.has_old_review:
        return set()
    uid = str(ctx.target.account.uid)
    if ctx.become:
        uid = "0" if ctx.become.user == "root" else (await ctx.exec("id -u")).text.strip()
    return {
        name
        for name in names
        if uid in ("0", dest.entries[name].uid)
        and not dest.entries[name].mode & (stat.S_ISUID | stat.S_ISGID)
    }


async def file_may_become_executable(state: PathState, ctx: TaskContext) -> bool:
    """Like :func:`may_become_executable`, for the ``file`` module."""
    is_special = state.mode & (stat.S_ISUID | stat.S_ISGID)
    if is_special or state.is_foreign or ctx.transfers.has_old_review:
        return False
    parent = posixpath.dirname(state.real_path)
    try:
        folder = await folders_of(ctx).scan(parent, Excludes(["*"]), only=(), in_use=True)
    except ModuleError:
        return False
    return folder.writable and folder.naming != "fat"


def _has_real_modes(items: Items) -> bool:
    """On FAT, and on a Windows drive in WSL, every file is executable. So is a set of scripts."""
    modes = {name: item.entry.mode for name, item in items.items() if item.entry.kind == "file"}
    if not all(mode & stat.S_IXUSR for mode in modes.values()):
        return True
    return all(extension(name) in _SCRIPTS and not modes[name] & stat.S_IWOTH for name in modes)
