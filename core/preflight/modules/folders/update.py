"""Carry out the plan of a ``sync`` or ``archive``: stage the files, swap them, and compare again.

An app runs during the upload, and is closed only for the swap.

The *swap* is the short step that moves the staged files into place and deletes. The upload before
it can take hours, so the plan may be out of date by then: a trial may have rejected a file, or the
app may have written files. :func:`update_folder` then compares again, and continues with the
*revised* plan. A reviewed apply may make only the changes that its review has shown, so it drops
removals instead of planning again.

``saving.py`` decides which old files are saved, and which expired backups are removed.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from functools import partial
from typing import NamedTuple

from msgspec.structs import replace

from preflight.builtin_actions import folder_rules
from preflight.events import Change
from preflight.interfaces.module import TaskContext
from preflight.modules.apps.launcher import (
    app_closed,
    expect_program,
    expect_script,
    expect_startable,
)
from preflight.modules.apps.manifest import write_entries, write_manifest
from preflight.modules.apps.stamps import write_stamps
from preflight.modules.folders.action_checks import try_new_files
from preflight.modules.folders.comparison import (
    Comparison,
    compare,
    not_executable_warning,
    plan_saving,
    scan_dest,
    scan_limits,
)
from preflight.modules.folders.saving import BackupCleanup
from preflight.system.listing import first_few
from preflight.transfers.posix import PosixFolders
from preflight.transfers.reconnecting import reconnecting
from preflight.transfers.small_files import whole_folders
from preflight.transfers.staged_names import is_trace, new_trace
from preflight.transfers.staging import folders_of, for_later, with_sent
from preflight.transfers.tree import STAGING_NAME, Tree

Stage = Callable[[Comparison], Awaitable[Tree]]
"""Brings the plan's files into the staging folder, verifies them, and returns its listing."""


class Updated(NamedTuple):
    after: Comparison
    summary: str
    revised: Comparison | None
    """What was carried out, if the folder has changed since the check, or a file was rejected."""
    has_closed_app: bool


async def update_folder(found: Comparison, stage: Stage, ctx: TaskContext) -> Updated:
    """Carry out the plan of ``found``, which is replaced whenever a newer comparison takes over."""
    goal, build = found.goal, found.build
    saved = BackupCleanup()
    revised = None

    # 1. Upload, and leave out the files that a built-in action rejects.
    removed = await _make_room(found.saved, ctx)
    staged = await _upload(found, stage, ctx)
    sent_bytes = staged.sent_bytes
    goal = await try_new_files(goal, found.dest, found.plan.steps.moves, staged, ctx)
    if goal.kept != found.goal.kept:
        revised = await compare(goal, found.dest, found.permissions, found.installed, ctx)
        # A file with the same content as a rejected one now has that one's name in the staging.
        if not revised.plan.files.keys() <= found.plan.files.keys():
            staged = await stage(revised)
            if sent_bytes:
                sent_bytes += staged.sent_bytes or 0
        found = revised
    # 2. Prepare the swap. An app is closed only for new content, and not for new permissions.
    app = goal.app if found.plan.changes_content else None
    if ctx.review.is_enforced and not app and found.plan.can_lose_edits:
        found.plan.expect_unedited(await scan_dest(goal, ctx))
    await ctx.pipeline.after_upload()
    # List both builds in the manifest, so that an interrupted swap leaves no file unowned.
    if app and build:
        await write_entries(found.dest, build.installed.together_with(build.wanted), ctx)

    # 3. Decide what to save from the folder as it is now, and swap.
    async with app_closed(app, ctx):
        if app and found.dest.exists:  # it may have written files since the check
            dest = await scan_dest(goal, ctx, found.installed)
            now = await compare(goal, dest, found.permissions, found.installed, ctx)
            if ctx.review.is_enforced:  # which allows only the changes that it has shown
                found.plan.limit_removals(now.plan)
            else:
                if now.plan.files != found.plan.files:
                    staged = await stage(now)
                    revised = now
                    if staged.sent_bytes:
                        sent_bytes = (sent_bytes or 0) + staged.sent_bytes
                found = now
                if revised:  # the report needs the plan that learns of the backups
                    revised = now
            saved = await plan_saving(now, found.plan, ctx)
            if error := ctx.run.warning_gate.item_error(ctx.target.name, ctx.task, ctx.item_index):
                raise error  # nothing is swapped yet, so the old build starts again with its data
        elif goal.backup or goal.set_aside or goal.replaced:
            # Somebody may have copied a file to the name of a new one during the upload.
            dest = found.dest
            if goal.backup and found.plan.files:
                dest = await scan_dest(goal, ctx)
            saved = await plan_saving(found._replace(dest=dest), found.plan, ctx)
        if not found.plan.steps.saves:  # the upload has fitted, so nothing more needs room
            saved = BackupCleanup()
        await _make_room(saved, ctx)
        dest = await _commit(found, staged, ctx)

    # 4. Remove outdated backups, verify the folder, and report.
    for warning in found.plan.owner_warnings(dest):
        ctx.warn(warning)
    outdated = list(saved.older_copies)
    if not saved.needs_room:  # otherwise _make_room has already removed the expired backups
        outdated += saved.expired
    if outdated:
        await folders_of(ctx).discard(saved.root, outdated)
    _carry_over_digests(found, staged, dest)
    after = await _record(found, dest, ctx)

    # Files that were written on the target since the check stay until the next apply. A reviewed
    # apply fails instead, and says that the review has not shown their deletion.
    left = ""
    if goal.delete and not ctx.review.is_enforced and (written := _written_since(found, after)):
        goal = goal._replace(kept=goal.kept | written)
        after = await compare(goal, dest, found.permissions, None, ctx, verifies=True)
        found.plan.drop_remaining_folders(dest)
        revised = found
        names = first_few(sorted(written))
        left = f"; written on the target meanwhile, and left: {names}"
    left += "".join(f"; removed {change.path}" for change in removed or saved.changes)
    summary = with_sent(found.plan.summary(), sent_bytes) + left
    return Updated(after, summary, revised, has_closed_app=bool(app))


async def _make_room(saved: BackupCleanup, ctx: TaskContext) -> list[Change]:
    """Remove the expired backups early if their space is needed, and return those changes."""
    if not (saved.needs_room and saved.expired):
        return []
    await folders_of(ctx).discard(saved.root, saved.expired)
    return saved.changes


def _written_since(before: Comparison, after: Comparison) -> set[str]:
    """Return what is left to delete because it is new, such as a log of the running player."""
    old, new = before.dest.entries, after.dest.entries
    return {
        name
        for name in after.plan.steps.removals
        if name not in old or (new[name].kind == "file" and new[name].stamp != old[name].stamp)
    }


async def _upload(found: Comparison, stage: Stage, ctx: TaskContext) -> Tree:
    """Stage the files. Raise if the app could not start from them."""
    dest, plan = found.dest, found.plan
    app = found.goal.app if folder_rules(found.goal.path).may_hold_program else None
    program = ""
    if app:
        program = await reconnecting(
            partial(expect_program, app, dest, plan.steps, plan.links), ctx
        )
    if app and found.build:
        await reconnecting(partial(expect_script, app, dest, plan.steps), ctx)
    if not dest.exists:
        await found.permissions.create_parents(dest.root, ctx)
        # The owner cannot wait for the swap: after an interruption, the folder is no longer new.
        if access := plan.steps.access.get(""):
            await reconnecting(
                lambda each: PosixFolders(each).create_for(access.owner, dest.root), ctx
            )
    staged = await stage(found)
    if part := plan.steps.moves.get(program):
        await expect_startable(program, f"{staged.root}/{staged.place_of(part)}", ctx)
    return staged


async def _commit(found: Comparison, staged: Tree, ctx: TaskContext) -> Tree:
    """Change the folder, remove the staged files that no later update needs, and list it."""
    goal, plan, folders = found.goal, found.plan, folders_of(ctx)
    # New files come first, so that a page never names a script that is not there yet.
    in_order = sorted(plan.steps.moves, key=lambda name: name in found.dest.entries)
    moves = {name: staged.place_of(plan.steps.moves[name]) for name in in_order}
    staying = for_later(staged, plan.staged_names, found.goal.postponed, moves.values())
    traces = set(filter(is_trace, staged.entries))
    steps = replace(plan.steps, moves=moves, keep_staging=bool(staying or traces))
    steps.whole_folders = whole_folders(steps, staged, found.dest)
    # Another checkout has an upload here. A new trace tells its run that the folder has changed.
    if plan.staged_names.of_others(staying):
        if plan.changes_content:
            steps.directories = [f"{STAGING_NAME}/{new_trace()}", *steps.directories]
        else:
            staying |= traces
    if isinstance(folders, PosixFolders) and ctx.is_remote and not steps.keep_staging:
        return await folders.commit_and_scan(found.dest, steps, goal.path, *scan_limits(goal, ctx))
    await folders.commit(found.dest, steps)
    rest = staged.entries.keys() - staying - set(moves.values())
    if rest and steps.keep_staging:
        await folders.discard(staged.root, sorted(rest))
    if steps.keep_staging and not staying:
        await folders.discard(found.dest.root, [STAGING_NAME])
    return await scan_dest(goal, ctx)


def _carry_over_digests(before: Comparison, staged: Tree, dest: Tree) -> None:
    """Avoid reading a second time the files that were just verified, or have not changed."""
    verified = {part.name: sha256 for part, sha256 in before.plan.files.items()}
    for name, entry in dest.entries.items():
        part, old = before.plan.steps.moves.get(name), before.dest.entries.get(name)
        if part in verified and entry.identity == staged.entries[staged.place_of(part)].identity:
            entry.sha256 = verified[part]
        elif old is not None and old.signature and old.signature == entry.signature:
            entry.sha256 = old.sha256


async def _record(before: Comparison, dest: Tree, ctx: TaskContext) -> Comparison:
    """Note on the target which files an app has received, and return the new comparison."""
    goal, wanted = before.goal, before.build.wanted if before.build else None
    after = await compare(goal, dest, before.permissions, wanted, ctx, verifies=True)
    if refused := sorted(set(after.not_executable) - set(before.not_executable)):
        ctx.warn(not_executable_warning(goal.path, refused))
    if goal.app and wanted:
        await write_manifest(dest, goal.app, wanted, ctx)
    elif goal.app and before.plan.changes_content:
        await write_stamps(dest, after.plan.matching_files, ctx)
    return after
