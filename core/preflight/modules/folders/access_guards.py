"""Refuse a copy of a folder that would publish a private file, or lock a file's owner out."""

from __future__ import annotations

import stat
from collections.abc import Collection
from functools import partial

from preflight.advice import ParamAdvice
from preflight.builtin_actions import folder_rules
from preflight.interfaces.module import TaskContext
from preflight.module_support.paths.inspection import parse_path, path_script, unless_prepared
from preflight.module_support.paths.permissions import Permissions, foreign_file_warnings
from preflight.module_support.script_output import expect
from preflight.scripting.posix import mode_for_other_group
from preflight.sources.private import private_among
from preflight.system.listing import first_few
from preflight.system.threads import run_in_thread
from preflight.transfers.goal import Goal
from preflight.transfers.other_tasks import published_by_others
from preflight.transfers.plan import SyncPlan
from preflight.transfers.tree import Tree, parent_of
from preflight.warnings import NamedWarning, Warn


async def access_warnings(
    goal: Goal, dest: Tree, plan: SyncPlan, permissions: Permissions, ctx: TaskContext
) -> list[NamedWarning]:
    """Return what speaks against the permissions that the plan's files would get."""
    if dest.naming in ("fat", "windows"):
        return []
    warnings = await _owner_warnings(goal, dest, plan.steps.moves, permissions, ctx)
    is_on_show = folder_rules(goal.path).is_public and ctx.builtin_inputs is not None
    if permissions.mode is not None or is_on_show or not (copies := plan.public_copies):
        return warnings
    names = await _private_sources(goal, dest, copies, ctx)
    if not names or await _is_in_private_folder(f"{goal.path}/{names[0]}", ctx):
        return warnings
    if goal.is_archive:
        publish = "pack them again after chmod -R o+rX"
    else:
        publish = f"{ParamAdvice.SET_MODE}run chmod -R o+rX in the source"
    warning = Warn.PRIVATE_SOURCE.saying(
        f"private in the source, but every account could read the copy in {goal.path}: "
        f"{first_few(names)}; {ParamAdvice.PRIVATE}, or if they are not private, {publish}"
    )
    return warnings + unless_prepared(warning, goal.path, ctx)


async def _is_in_private_folder(path: str, ctx: TaskContext) -> bool:
    script = path_script(path, ctx, stat=False, private_folder=True)
    return parse_path(path, await ctx.exec(script, short=True)).in_private_folder


async def _private_sources(
    goal: Goal, dest: Tree, copies: Collection[str], ctx: TaskContext
) -> list[str]:
    items = goal.select(dest)
    closed = set[str]()
    for name, (entry, _, _) in items.items():
        needed = stat.S_IXOTH if entry.kind == "directory" else stat.S_IROTH
        is_closed = entry.mode and not entry.mode & needed  # an archive may store no modes
        if is_closed or goal.is_source_closed or parent_of(name) in closed:
            closed.add(name)
    names = [name for name in copies if name in closed]
    published = published_by_others(goal, names, ctx)
    names = [name for name in names if name not in published]
    if goal.is_archive or not names:
        return names
    sources = [items[name].source for name in names]
    private = set(await run_in_thread(partial(private_among, sources, ctx.transfers)))
    return [name for name in names if items[name].source in private]


async def _owner_warnings(
    goal: Goal, dest: Tree, written: Collection[str], permissions: Permissions, ctx: TaskContext
) -> list[NamedWarning]:
    """Refuse the first file whose owner would lose access. The update warns of the others."""
    login = ctx.target.account.uid
    if permissions.owner or (ctx.become.user == "root" if ctx.become else login <= 0):
        return []
    own = None if ctx.become else str(login)
    replaced = {
        name: old
        for name in written
        if (old := dest.entries.get(name)) and old.kind == "file" and old.uid != own
    }
    if not replaced:
        return []
    result = await ctx.exec("id -u && id -G", short=True)
    expect(result, "cannot look up the account that the task runs as")
    uid, *groups = result.text.split()
    for name, old in replaced.items():
        if uid in ("0", old.uid):
            continue
        folder = dest.entries.get(parent_of(name)) or dest
        keeps_group = permissions.group or old.gid in groups or folder.mode & stat.S_ISGID
        kept_mode = old.mode if keeps_group else mode_for_other_group(old.mode)
        modes = old.mode, kept_mode if permissions.mode is None else permissions.mode
        is_shared = bool(folder.mode & (stat.S_IWGRP | stat.S_IWOTH))
        path = f"{goal.path}/{name}"
        found = foreign_file_warnings(path, old.uid, modes, ctx, in_shared_folder=is_shared)
        if any(not warning.is_advisory for warning in found):
            return found
    return []
