"""Refuse a copy of a folder that lacks access, publishes a private file or locks an account out."""

from __future__ import annotations

import stat
from collections.abc import Collection, Iterable, Sequence
from functools import partial
from shlex import quote

from preflight.advice import ParamAdvice
from preflight.builtin_actions import folder_rules
from preflight.errors import TargetError
from preflight.interfaces.module import TaskContext
from preflight.module_support.paths.inspection import (
    PathState,
    parse_path,
    path_script,
    unless_prepared,
)
from preflight.module_support.paths.permissions import Permissions
from preflight.sources.private import is_dotfile, private_among, shared_by_umask
from preflight.sources.private_keys import holds_private_key
from preflight.system.listing import first_few
from preflight.system.threads import run_in_thread
from preflight.transfers.goal import Goal, Item, Items
from preflight.transfers.other_tasks import published_by_others
from preflight.transfers.plan import SyncPlan
from preflight.transfers.tree import Entry, Tree, folders_above, parent_of
from preflight.warnings import NamedWarning, Warn

_PACKAGE_FOLDERS = frozenset({"node_modules", "site-packages"})


async def access_warnings(
    goal: Goal, dest: Tree, plan: SyncPlan, permissions: Permissions, ctx: TaskContext
) -> list[NamedWarning]:
    """Return what speaks against the permissions that the plan's files would get."""
    if dest.naming in ("fat", "windows"):
        return []
    warnings = await _owner_warnings(goal, dest, plan.steps.moves, permissions, ctx)
    is_on_show = folder_rules(goal.path).is_public and ctx.builtin_inputs is not None
    if permissions.decides_reading or is_on_show or not (copies := plan.public_copies):
        return warnings
    items = goal.select(dest)
    # A new key is private already, but one that replaces a public file would keep that mode.
    keys = _unpublished(goal, await private_keys(goal, items, copies, dest, permissions), ctx)
    names = keys or await _private_sources(goal, items, copies, ctx)
    if not names or await _is_in_private_folder(f"{goal.path}/{names[0]}", ctx):
        return warnings
    # Keys are reported on their own, because the advice for the other files would publish them.
    cause, fix = "private in the source", f"{ParamAdvice.PRIVATE}, or if they are not private, "
    if keys:
        cause, fix = "private keys", str(ParamAdvice.PRIVATE)
    elif goal.is_archive:
        fix += "pack them again after chmod -R o+rX"
    else:
        fix += f"{ParamAdvice.SET_MODE}run chmod -R o+rX in the source"
    warning = Warn.PRIVATE_SOURCE.saying(
        f"{cause}, but every account could read the copy in {goal.path}: {first_few(names)}; {fix}"
    )
    return warnings + unless_prepared(warning, goal.path, ctx)


async def expect_writable_folders(dest: Tree, written: Iterable[str], ctx: TaskContext) -> None:
    """Raise before the upload if a subfolder that is to receive a file is closed to this account.

    The target is asked only about the folders for which the listing leaves a doubt.
    """
    if dest.naming in ("fat", "windows") or not dest.writable or _is_root(ctx):
        return
    own_uid = _own_uid(dest, ctx)

    def is_in_doubt(folder: Entry) -> bool:
        bits = stat.S_IWUSR if folder.uid == own_uid else stat.S_IWOTH
        bits |= stat.S_IWGRP if folder.uid != own_uid and folder.gid == dest.own_gid else 0
        return folder.kind == "directory" and not folder.mode & bits

    folders = sorted({dest.nearest(parent_of(name)) for name in written} - {""})
    paths = [dest.path_of(name) for name in folders if is_in_doubt(dest.entries[name])]
    if not paths:
        return
    script = "".join(
        f"[ -w {quote(path)} ] || {{ echo {index}; exit; }}\n" for index, path in enumerate(paths)
    )
    if (index := (await ctx.exec(script, short=True)).text.strip()).isdigit():
        raise TargetError(f"the folder {paths[int(index)]} is not writable: Permission denied")


def _is_root(ctx: TaskContext) -> bool:
    return ctx.become.user == "root" if ctx.become else ctx.target.account.uid <= 0


def _own_uid(dest: Tree, ctx: TaskContext) -> str:
    """Return the ID of the task's account, or nothing if only a request could tell."""
    return dest.own_uid if ctx.become else str(ctx.target.account.uid)


async def _is_in_private_folder(path: str, ctx: TaskContext) -> bool:
    script = path_script(path, ctx, stat=False, private_folder=True)
    return parse_path(path, await ctx.exec(script, short=True)).in_private_folder


def _is_on_controller(goal: Goal, item: Item) -> bool:
    """Only the listing of a target has owners."""
    return not (goal.is_archive or item.entry.uid)


def _unpublished(goal: Goal, names: list[str], ctx: TaskContext) -> list[str]:
    published = published_by_others(goal, names, ctx)
    return [name for name in names if name not in published]


async def private_keys(
    goal: Goal, items: Items, names: Sequence[str], dest: Tree, permissions: Permissions
) -> list[str]:
    """Return the keys whose mode is left to us. Builds and packages hold keys for their tests."""
    if goal.build or permissions.decides_reading or dest.naming in ("fat", "windows"):
        return []

    def is_key(name: str) -> bool:
        item = items[name]
        if not _PACKAGE_FOLDERS.isdisjoint(f"{goal.origin}/{name}".split("/")):
            return False
        if not _is_on_controller(goal, item):
            return item.is_key
        return holds_private_key(item.source, item.entry.size, item.entry.sha256)

    return await run_in_thread(lambda: list(filter(is_key, names)))


async def _private_sources(
    goal: Goal, items: Items, copies: Sequence[str], ctx: TaskContext
) -> list[str]:
    """Return the files to write that other accounts cannot read in the source, on purpose."""
    places = {name: {name, *folders_above(name), ""} for name in copies}
    closed = {name for name in set[str]().union(*places.values()) if _is_closed(name, goal, items)}
    names = [name for name in copies if not closed.isdisjoint(places[name])]
    if names and _is_on_controller(goal, items[names[0]]):
        paths = {name: items[name].source for name in closed & items.keys()}
        if "" in closed:
            paths[""] = items[names[0]].source.rsplit("/", names[0].count("/") + 1)[0]
        shared = await run_in_thread(partial(shared_by_umask, paths.values()))
        closed -= {name for name, path in paths.items() if path in shared}
        names = [name for name in names if is_dotfile(name) or not closed.isdisjoint(places[name])]
    names = _unpublished(goal, names, ctx)
    if goal.is_archive or not names:
        return names
    sources = [items[name].source for name in names]
    private = set(await run_in_thread(partial(private_among, sources, ctx.transfers)))
    return [name for name in names if items[name].source in private]


def _is_closed(name: str, goal: Goal, items: Items) -> bool:
    """Return whether other accounts cannot read a file, or enter a folder. The top is ``""``."""
    if name not in items:
        return not name and goal.is_source_closed
    entry = items[name].entry
    needed = stat.S_IXOTH if entry.kind == "directory" else stat.S_IROTH
    return bool(entry.mode) and not entry.mode & needed  # an archive may store no modes


async def _owner_warnings(
    goal: Goal, dest: Tree, written: Collection[str], permissions: Permissions, ctx: TaskContext
) -> list[NamedWarning]:
    """Refuse the first file to which an account would lose access. The update warns of others.

    The listing rules out most files. Of the rest, one is inspected for all that look alike.
    """
    if _is_root(ctx):
        return []
    own_uid = _own_uid(dest, ctx)
    samples: dict[tuple[object, ...], str] = {}
    for name in written:
        if (old := dest.entries.get(name)) is None or old.kind != "file":
            continue
        folder = dest.entries.get(parent_of(name)) or dest
        is_inherited = folder.mode & stat.S_ISGID and folder.gid == old.gid
        at_worst = PathState(
            mode=old.mode,
            uid=old.uid,
            gid=old.gid,
            is_foreign=old.uid != own_uid,
            in_shared_folder=bool(folder.mode & (stat.S_IWGRP | stat.S_IWOTH)),
            loses_group=old.gid != dest.own_gid and not is_inherited,
            has_acl=True,
            owner_outside_group=True,
        )
        if permissions.locks_out(at_worst):
            samples.setdefault((old.mode, old.uid, old.gid, folder.mode, folder.gid), name)
    for name in samples.values():
        path = f"{goal.path}/{name}"
        state = parse_path(path, await ctx.exec(path_script(path, ctx), short=True))
        found = permissions.owner_warnings(path, state, ctx)
        if any(not warning.is_advisory for warning in found):
            return found
    return []
