"""Decide what ``sync`` and ``file`` do about a change that would undo another checkout's work.

The files are left alone, and the rest of the task is done. An older version that is held back then
fails the run at its end, since the operator may have wanted it. If the project has made the name a
mere warning, the change is made.
"""

from __future__ import annotations

from collections.abc import Collection

from preflight.interfaces.module import TaskContext
from preflight.modules.folders.source_in_git import SourceInGit
from preflight.system.listing import first_few
from preflight.system.threads import run_in_thread
from preflight.transfers.goal import Goal
from preflight.transfers.links import fill_links
from preflight.transfers.names import fold_name
from preflight.transfers.tree import Tree, folders_above
from preflight.warnings import NamedWarning, Warn


def holds_back(module: str, what: str, fix: str, ctx: TaskContext) -> bool:
    """Warn that ``module`` would bring back ``what``, and return whether it must not."""
    is_held_back = is_forbidden(Warn.OLDER_VERSION, ctx)
    verb = "does not bring back" if is_held_back else "brings back"
    ctx.warn(Warn.OLDER_VERSION.saying(f"{module} {verb} {what}: {fix}"), stops=False)
    return is_held_back


def holds_back_files(
    module: str, names: Collection[str], folder: str, ctx: TaskContext, *, are_removed: bool
) -> bool:
    """Like :func:`holds_back`, for files that another checkout has removed or replaced."""
    # Removing a replaced copy is no fix: it would delete the film where it is not yet replaced.
    what = f"a version of {named(names)} that another checkout has replaced in {folder}"
    fix = "back up yours, and get theirs, as with preflight fetch"
    if are_removed:
        what = f"{named(names)}, which another checkout has removed from {folder}"
        fix = "move your copy out of the source" if module == "sync" else "remove this task"
    return bool(names) and holds_back(module, what, f"if that was meant, {fix}", ctx)


def is_forbidden(warning: Warn, ctx: TaskContext) -> bool:
    return ctx.run.warning_gate.policy.is_error(warning) and warning not in ctx.ignored_warnings


def pronoun(names: Collection[str]) -> str:
    return "them" if len(names) > 1 else "it"


async def keep_from_deletion(
    names: Collection[str], cause: str, goal: Goal, dest: Tree, ctx: TaskContext, *, stops: bool
) -> frozenset[str]:
    """Report and return the surplus files that stay, and the links to them.

    A file that is in the way is an error instead.
    """
    items = goal.select(dest)
    files = {name for name, item in items.items() if item.entry.kind != "directory"}
    blocking = {name for name in names if name in items or files.intersection(folders_above(name))}
    if blocking:
        ctx.warn(
            Warn.OTHERS_FILES_DELETED.saying(
                f"{goal.origin} has a folder where {goal.path} has a file, or the reverse, so "
                f"delete would remove {named(blocking)}, which may be another checkout's: "
                f"use another name in {goal.origin}, or move {pronoun(blocking)} away on the target"
            )
        )
    if kept := frozenset(names) - blocking:
        remark = f"delete leaves {named(kept)} in {goal.path}, because {cause}"
        ctx.mention(Warn.IGNORED_FILES_KEPT.saying(remark), stops=stops)
        if ctx.transfers.estimates:
            for name in sorted(kept):
                ctx.report_progress(f"kept: {name}")
    links = [n for n, entry in dest.entries.items() if entry.kind == "link" and n not in items]
    await fill_links(dest, links, ctx)
    staying = kept.union(*map(folders_above, kept))
    return kept.union(n for n in links if dest.follow(n, dest.entries[n].link) in staying)


async def keep_left_out(
    git: SourceInGit, goal: Goal, dest: Tree, ctx: TaskContext
) -> frozenset[str]:
    """Report and return the folder's files that the commit has, but a partial checkout has not."""
    surplus, spared = dest.entries.keys() - goal.select(dest).keys(), goal.spared
    if not (surplus and (names := await run_in_thread(git.left_out))):
        return frozenset()
    left_out = {fold_name(name, dest) for name in names}
    kept = [
        name
        for name in surplus
        if dest.entries[name].kind != "directory" and not spared.covers(name)
        if any(fold_name(path, dest) in left_out for path in (name, *folders_above(name)))
    ]
    cause = f"the commit has {pronoun(kept)}, although this checkout does not"
    return await keep_from_deletion(kept, cause, goal, dest, ctx, stops=False)


def not_noted_warning(folder: str) -> NamedWarning:
    problem = f"cannot record on the target which files were applied to {folder}"
    risk = "another checkout could delete or replace them"
    fix = "check the free space in the home folder of the account that logs in"
    return Warn.STATE_NOT_KEPT.saying(f"{problem}, so {risk}: {fix}")


def named(names: Collection[str]) -> str:
    return first_few(sorted(names))
