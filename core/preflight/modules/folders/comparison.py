"""Compare a folder on the target with the goal of a ``sync`` or ``archive``. Writes nothing.

A task calls :func:`scan_dest` to list the folder, and :func:`inspect_folder` for the first
comparison and its warnings. ``update.py`` calls :func:`compare` again whenever the folder may have
changed, and to verify the result. The *goal* is what the task wants (``transfers/goal.py``), and
the *plan* is the steps that get there (``transfers/plan.py``).

A task treats the entries that are not in its source in one of three ways:

- A plain copy leaves them.
- A *mirror* (``delete``) removes them.
- An app's *build* removes only those that an earlier build has brought. The *manifest* on the
  target lists these; see ``apps/manifest.py``.

For example, the source has only ``new.mp4``. The folder has ``old.mp4`` from the previous apply,
and ``scores.txt``, which the app wrote. All three ways copy ``new.mp4``. A plain copy deletes
nothing, a mirror deletes both other files, and a build deletes only ``old.mp4``.
``_plan_removals`` has the whole rule for deletions.

Four attributes of the goal make a task leave something alone:

- ``keep`` has the user's *patterns*. A matching entry that the target has is neither replaced nor
  deleted, but one that the target is missing is still copied from the source.
- ``kept`` has exact *names* that preflight has chosen during the task, such as Git-ignored files
  that this checkout may not change, or rejected files. They are not written, even if missing, and
  they are not deleted unless they are in the way.
- ``spared`` is derived: the patterns of ``exclude`` and ``keep`` together. Here it protects entries
  from deletion.
- ``postponed`` has names in the *staging folder*, and not in the destination. They are uploads that
  stay there for a later update, so they do not count as leftovers to clean up.
"""

from __future__ import annotations

import stat
from typing import NamedTuple

from preflight.errors import TargetError
from preflight.interfaces.effects import containers
from preflight.interfaces.module import TaskContext
from preflight.interfaces.resources import path_resource
from preflight.interfaces.transfers import Part, Savings
from preflight.module_support.base import Diff
from preflight.module_support.by_runtime import is_windows
from preflight.module_support.paths.inspection import link_warnings
from preflight.module_support.paths.permissions import Permissions
from preflight.modules.apps.manifest import Manifest, manifest_from_stamps, read_manifest
from preflight.modules.apps.stamps import stamped_files
from preflight.modules.apps.warnings import first_deploy_warnings, saving_warning
from preflight.modules.folders.action_checks import check_content_remains, judge_names
from preflight.modules.folders.lfs import allow_pointers, lacking_content
from preflight.modules.folders.saving import BackupCleanup, plan_savings
from preflight.system.listing import first_few
from preflight.transfers.deletion import check_emptying
from preflight.transfers.delta.bases import (
    PATCHED_BYTES,
    OldFiles,
    new_files,
    old_versions,
)
from preflight.transfers.excludes import SQLITE_JOURNALS, Excludes
from preflight.transfers.folders import Commit
from preflight.transfers.goal import Goal, Items
from preflight.transfers.hashing import fill_digests
from preflight.transfers.links import fill_links
from preflight.transfers.other_tasks import (
    managed_by_others,
    overwrite_warnings,
    set_by_others,
    shared_folder_warnings,
)
from preflight.transfers.plan import SyncPlan, files_at_risk
from preflight.transfers.posix import PosixFolders
from preflight.transfers.programs import may_become_executable, not_executable
from preflight.transfers.room import expect_room, find_moved, is_short, with_room
from preflight.transfers.staging import estimate, folders_of
from preflight.transfers.tree import Tree, kept_names, stays_inside
from preflight.warnings import NamedWarning, Warn


class BuildState(NamedTuple):
    """The manifests before and after the update, and the entries that still match ``installed``."""

    installed: Manifest
    wanted: Manifest
    unedited: set[str]


class Comparison(NamedTuple):
    """The ``plan`` that takes ``dest`` to the ``goal``. ``permissions`` has numeric IDs."""

    goal: Goal
    dest: Tree
    permissions: Permissions
    plan: SyncPlan
    build: BuildState | None
    moved: dict[str, str]  # see find_moved; filled in only if space or content is lacking
    old_digests: set[str]  # of the files in dest, as far as they are known
    not_executable: list[str]  # the programs that the plan has to leave so
    pointers: Items  # the files to copy for which the source has only a Git LFS pointer
    saved: BackupCleanup = BackupCleanup()  # filled in only by the first comparison

    @property
    def installed(self) -> Manifest | None:
        return self.build.installed if self.build else None

    @property
    def old_files(self) -> OldFiles:
        return self.plan.old_files

    def diff(self, message: str, *, reusable: bool, uploads: bool) -> Diff:
        """Return the plan's changes; raise if the folder is read-only or the disk is full."""
        path, plan = self.goal.path, self.plan
        if not (changes := plan.changes()):
            return Diff()
        if not self.dest.writable:
            raise TargetError(f"cannot write {path!r}: Read-only file system, or Permission denied")
        dest = with_room(self.dest, self.saved.freed_bytes)
        expect_room(path, dest, plan, self.moved, self.saved.advice_to_empty)
        sizes = plan.bytes_to_send(self.old_digests) if uploads else {}
        updates = {part for name, part in plan.steps.moves.items() if name in self.dest.entries}
        return Diff(
            changes=changes,
            implied=[
                *plan.implied_owner(),
                *plan.implied_mode(),
                *plan.implied_saves(),
                *self.saved.changes,
            ],
            essential=plan.essential_changes(),
            stamps=plan.stamps,
            message=message,
            reusable=reusable,
            to_send_bytes=sum(sizes.values()),
            to_update_bytes=sum(size for part, size in sizes.items() if part.name in updates),
        )

    @property
    def is_worth_estimating(self) -> bool:
        """Whether the upload is large, and can reuse an old file."""
        if sum(self.plan.bytes_to_send(self.old_digests).values()) < PATCHED_BYTES:
            return False
        old = self.old_files
        return bool(old_versions(new_files(self.plan.files, old), old))

    async def savings(self, files: dict[Part, str], ctx: TaskContext) -> Savings | None:
        """Estimate the upload of the plan's ``files``, whose sources are on the controller."""
        sizes = {part.name: n for part, n in self.plan.bytes_to_send(self.old_digests).items()}
        lengths = {part.name: part.size - sizes.get(part.name, 0) for part in files}
        return await estimate(files, self.old_files, lengths, ctx)

    async def edits_at_risk(self, steps: Commit, ctx: TaskContext) -> list[str]:
        """Return the entries edited on the target that ``steps`` would replace or delete."""
        dest = self.dest
        names = [
            name
            for name in files_at_risk(dest, steps)
            if name in steps.moves or not self.goal.is_litter(name, dest.entries)
        ]
        if self.build is None:
            if not names:
                return []
            return sorted(set(names) - await stamped_files(dest, ctx))

        if dest.has_links:
            gone = {*steps.obstacles, *steps.removals, *self.plan.links} & dest.entries.keys()
            names += [name for name in gone if dest.entries[name].kind == "link"]
        edits = set(names) - self.build.unedited
        # A SQLite database is saved together with its journals, so an edited journal counts for
        # both.
        databases = (name for name in names if any(name + end in edits for end in SQLITE_JOURNALS))
        return sorted({*edits, *databases})


async def scan_dest(goal: Goal, ctx: TaskContext, installed: Manifest | None = None) -> Tree:
    """List the folder, but skip the subfolders that cannot matter, since they may be huge.

    The listing skips what ``goal.exclude`` matches, and each ``goal.keep`` pattern that matches
    nothing in the source. For a build, ``installed`` also selects which top-level folders are
    entered. The top level itself is always listed.

    - ``None`` (the manifest is not known, or not needed): the folders that the new build has.
    - A manifest of an earlier build: those, and the folders of that build, which may have to go.
    - An empty manifest (a first deploy): all folders, since any may have files to take over.

    A plain copy and a mirror ignore ``installed``. If ``goal.lists_by_source``, the source must
    have been read before this call.
    """
    excludes, only = scan_limits(goal, ctx, installed)
    return await folders_of(ctx).scan(goal.path, excludes, only=only, in_use=True)


def scan_limits(
    goal: Goal, ctx: TaskContext, installed: Manifest | None = None
) -> tuple[Excludes, set[str] | None]:
    """Return what :func:`scan_dest` skips, and the top-level folders that it enters if not all."""
    items: Items = {}
    if goal.lists_by_source:
        items = goal.select(Tree(root=goal.path, naming="windows" if is_windows(ctx) else "posix"))
    # If a pattern matches part of the source, the listing must show what the target already has.
    unlisted = [pattern for pattern in goal.keep if not _matches_any(pattern, items)]

    # A later build touches only the top-level entries that it or the installed build has.
    only = None
    is_first_deploy = installed is not None and installed.is_empty
    if goal.build and not is_first_deploy:
        names = [*items, *(installed.entries if installed else ())]
        only = {name for name in names if "/" not in name}

    return Excludes([*goal.exclude, *unlisted]), only


def _matches_any(pattern: str, items: Items) -> bool:
    patterns = Excludes([pattern])
    return any(patterns.match(name, is_folder=items[name].entry.kind != "file") for name in items)


async def inspect_folder(
    goal: Goal, dest: Tree, permissions: Permissions, ctx: TaskContext
) -> Comparison:
    """Make the first comparison of a task, with its warnings, given :func:`scan_dest`'s listing."""
    permissions = await PosixFolders(ctx).numeric(permissions)
    installed = None
    if goal.app and goal.build:
        dest, installed = await _find_installed(goal, goal.app, dest, ctx)
    dest.writable = dest.writable or _is_yet_to_be_prepared(goal, dest, ctx)
    found = await compare(goal, dest, permissions, installed, ctx)
    check_emptying(goal, dest, found.plan.steps, ctx)
    check_content_remains(goal, dest, found.plan.steps.removals, ctx)
    # The source has only Git LFS pointers for these files. If that is allowed, copy the pointers.
    if found.pointers:
        await allow_pointers(goal, found.pointers, dest, found.plan.steps, ctx)
        goal = goal._replace(copied_pointers=frozenset(found.pointers))
        found = await compare(goal, dest, permissions, installed, ctx)
    _warn_of_other_writers(found, ctx)
    judge_names(goal, dest, ctx)
    # This comes before an apply too, so that as an error it stops the change.
    saved = await plan_saving(found, found.plan, ctx)
    _warn_of_steps(found, ctx)
    if found.plan.steps.moves:
        from preflight.modules.folders.access_guards import access_warnings, expect_writable_folders

        await expect_writable_folders(dest, found.plan.steps.moves, ctx)
        for warning in await access_warnings(goal, dest, found.plan, permissions, ctx):
            ctx.warn(warning)
    return found._replace(saved=saved)


def _warn_of_other_writers(found: Comparison, ctx: TaskContext) -> None:
    """Warn if the plan gets in the way of another task, or of the app that uses the folder."""
    goal, dest, installed = found.goal, found.dest, found.installed
    for warning in overwrite_warnings(goal, found.plan.steps.moves.keys() & dest.entries, ctx):
        ctx.warn(warning)
    owner = found.permissions.owner
    if installed and installed.is_empty:
        items = goal.select(dest)
        of_others = managed_by_others(goal, items, dest, ctx)
        for warning in first_deploy_warnings(goal, dest, items, owner, of_others):
            ctx.warn(warning)
    elif not installed and goal.app and owner and _is_closed_to(owner, dest):
        fix = "give it to the app's account with chown -R"
        ctx.warn(Warn.APP_CANNOT_WRITE.saying(f"the app cannot write to {dest.root}: {fix}"))


def _warn_of_steps(found: Comparison, ctx: TaskContext) -> None:
    """Warn about the plan's removals, and about the permissions of what it writes."""
    goal, dest, permissions = found.goal, found.dest, found.permissions
    if goal.delete:
        for warning in shared_folder_warnings(goal, found.plan.steps.removals, ctx):
            ctx.warn(warning)
    written = found.plan.steps.moves
    if written:
        heir = dest.heir if written.keys() - dest.entries.keys() else ""
        warnings = permissions.heir_warnings(goal.path, heir) + link_warnings(
            goal.path, dest.root, ctx
        )
        for warning in warnings:
            ctx.warn(warning)
    if found.not_executable:
        ctx.warn(not_executable_warning(goal.path, found.not_executable))


async def plan_saving(now: Comparison, plan: SyncPlan, ctx: TaskContext) -> BackupCleanup:
    """Make ``plan`` save what it must of the folder as it is ``now``. Warns of an app's edits."""
    edits = await now.edits_at_risk(plan.steps, ctx) if now.goal.app else []
    saved = await plan_savings(now.goal, now.dest, plan, edits, ctx)
    if edits:
        is_stopped = ctx.dry_run or ctx.run.warning_gate.policy.is_error(Warn.APP_EDITS_SAVED)
        verb = "would move" if is_stopped else "move"
        can_keep = ctx.builtin_inputs is None or "keep" in ctx.builtin_inputs
        is_first = now.installed is not None and now.installed.is_empty
        replaces = bool(saved.older_copies)
        ctx.warn(
            saving_warning(
                verb, edits, saved.root, replaces=replaces, can_keep=can_keep, is_first=is_first
            )
        )
    return saved


def _is_yet_to_be_prepared(goal: Goal, dest: Tree, ctx: TaskContext) -> bool:
    """Return whether an earlier task of a dry run would create the folder, or set its access."""
    folder = path_resource(goal.path)
    places = [folder] if dest.exists else [folder, *containers(folder)]
    is_prepared = any(change.path and change.resource in places for change in ctx.unapplied)
    return is_prepared and not ctx.transfers.has_old_review


def not_executable_warning(path: str, names: list[str]) -> NamedWarning:
    return Warn.NOT_EXECUTABLE.saying(
        f"executable in the source, but this task cannot make it so in {path}: "
        f"{first_few(names)}; run chmod +x there, or chmod -x in the source"
    )


def _is_closed_to(uid: str, dest: Tree) -> bool:
    """Return whether the folder exists, and its owner and mode keep an account from writing."""
    return dest.exists and dest.uid != uid and not dest.mode & (stat.S_IWGRP | stat.S_IWOTH)


async def _find_installed(
    goal: Goal, app: str, dest: Tree, ctx: TaskContext
) -> tuple[Tree, Manifest]:
    """Return a listing that covers the installed build, and the manifest of that build.

    ``dest`` was listed before the manifest was read, so it covers only the new build's top-level
    folders. Unless the folder is empty, it is listed again in two cases:

    - The manifest is missing or damaged. The whole folder is listed, so that a manifest can be made
      from the files that an older release or a mirror has copied. It is empty if there are none.
    - The installed build has a top-level entry that the new build does not have. If that is a
      folder, its content has not been listed yet, and could not be removed.
    """
    installed = await read_manifest(dest, app, ctx)
    if installed is None:
        if dest.entries:
            dest = await scan_dest(goal, ctx, Manifest({}, ""))
        return dest, await manifest_from_stamps(dest, goal.select(dest), ctx)
    dropped = installed.entries.keys() - goal.select(dest).keys()
    if dest.entries and any("/" not in name for name in dropped):
        dest = await scan_dest(goal, ctx, installed)
    return dest, installed


async def compare(
    goal: Goal,
    dest: Tree,
    permissions: Permissions,
    installed: Manifest | None,
    ctx: TaskContext,
    *,
    verifies: bool = False,
) -> Comparison:
    """Plan the update. ``installed`` is the manifest of the folder if the goal is a build.

    A comparison that ``verifies`` an update makes nothing executable, which a disk may refuse.

    The plan is built in five steps, and each step reads what the earlier ones have put in it. The
    most important rule is that **every entry of the source is planned before the removals**,
    because the plan regards an entry that it has not been told about as unwanted.
    """
    # A kept entry is in `source_items` but not in `to_write`. The task does not write it, but it
    # still belongs to the source and to a build's manifest.
    source_items = goal.select(dest)
    to_write = _without_kept(source_items, goal, dest)
    from_old_build = installed.found_in(dest) if installed else {}

    # 1. Complete the listing, since the plan compares digests and links but cannot read the target.
    # Only a file of the same size can have the same content.
    old_digests = await fill_digests(dest, _same_size(to_write, dest), ctx)
    links = [name for name, old in dest.entries.items() if old.kind == "link" and name in to_write]
    await fill_links(dest, dict.fromkeys([*links, *from_old_build]), ctx)

    # 2. For a build, limit the removals to the old build's entries. This comes before step 3, which
    # must already know the setuid programs whose permissions stay.
    plan = SyncPlan(goal.path, dest, permissions, goal.checkout)
    build = None
    if installed:
        unedited = await installed.unedited_in(dest, ctx)
        build = BuildState(installed, Manifest.of(goal, source_items), unedited)
        dropped = from_old_build.keys() - source_items.keys()
        owned = from_old_build.keys() - _taken_over(dropped, goal, ctx)
        plan.treat_as_build(owned, unedited, is_recorded=installed.records(build.wanted, goal))

    # 3. Plan the source's entries. `make_executable` amends the permissions that `add` has planned,
    # so it comes second.
    overridden = set_by_others(goal, to_write, dest, permissions, ctx)
    for name, item in to_write.items():
        if name in overridden:
            plan.leave_content(name, overridden[name])
        else:
            plan.add(name, item.entry, item.source, item.new_mode)
    programs = [] if permissions.has_mode else not_executable(to_write, goal, dest, ctx)
    made_executable = set[str]() if verifies else await may_become_executable(programs, dest, ctx)
    for name in sorted(made_executable):
        plan.make_executable(name)
    is_first_deploy = installed and installed.is_empty
    if is_first_deploy:
        for name in sorted(_to_hand_over(source_items, dest) - to_write.keys()):
            plan.correct_access(name, dest.entries[name])

    if not goal.is_archive:
        plan.allow_replacing(_swapped_for_links(goal, links, to_write, dest))

    # 4. Plan the removals. Nothing after this step adds a removal.
    _plan_removals(plan, goal, source_items, dest, ctx, is_build=build is not None)

    # 5. Refine the complete plan. Only now is it known which digests the diff shows, and which old
    # files are to be removed and may therefore be renamed instead.
    plan.mark_private(await folders_of(ctx).private(dest, plan.names_with_digests))
    # Without disk space or the real content of a file, look for that content under an old name.
    cannot_copy = is_short(dest, plan) or lacking_content(to_write, plan.steps)
    moved = await find_moved(dest, plan, ctx) if cannot_copy else {}
    if moved and not goal.app:  # an app's old file may have to be saved, or change until it closes
        plan.rename_in_place(moved)
    if new_files := plan.steps.moves.keys() - dest.entries.keys() - plan.steps.renames.keys():
        from preflight.modules.folders.access_guards import private_keys

        for name in await private_keys(goal, to_write, sorted(new_files), dest, permissions):
            plan.protect_key(name)

    return Comparison(
        goal,
        dest,
        permissions,
        plan,
        build,
        moved,
        old_digests,
        not_executable=[name for name in programs if name not in made_executable],
        pointers=lacking_content(to_write, plan.steps),  # a renamed file no longer lacks content
    )


def _swapped_for_links(goal: Goal, links: list[str], items: Items, dest: Tree) -> list[str]:
    """Return the files that become links, and those of the folder's ``links`` that become files.

    A link that leaves the folder cannot be from a ``sync``, so it takes ``delete`` to replace it.
    """
    names = goal.links.keys() & dest.entries.keys()
    return [name for name in names if dest.entries[name].kind == "file"] + [
        name
        for name in links
        if items[name].entry.kind == "file" and stays_inside(name, dest.entries[name].link)
    ]


def _plan_removals(
    plan: SyncPlan, goal: Goal, source_items: Items, dest: Tree, ctx: TaskContext, *, is_build: bool
) -> None:
    """Decide what the task deletes. ``plan`` must already have the source's entries.

    An entry of ``dest`` is deleted if the task is a mirror or a build, the plan does not want the
    entry, and nothing protects it. These are the protections:

    - In both modes, the patterns of ``goal.spared`` protect what they match.
    - Both leave ``goal.kept``, and a mirror what other tasks manage, unless it is in the way.
    - A build leaves what no earlier build has brought, unless it is in the way or is the journal
      of a database that goes. ``compare`` has told the plan so with ``treat_as_build``.
    - Finder's litter goes only together with its folder, or with the file that it describes.
    - A folder stays as long as anything in it stays.

    ``finish`` computes the removals, so **a new protection must be declared before that call**.
    Afterwards it would silently have no effect.
    """
    plan.keep_unless_in_the_way(goal.kept)
    if goal.delete:
        plan.keep_unless_in_the_way(managed_by_others(goal, source_items, dest, ctx))
    not_in_source = dest.entries.keys() - source_items
    surplus_files = (name for name in not_in_source if dest.entries[name].kind == "file")
    plan.tolerate([name for name in surplus_files if goal.is_litter(name, dest.entries)])
    plan.finish(goal.spared, delete=goal.delete or is_build, postponed=goal.postponed)


async def find_differing(goal: Goal, dest: Tree, ctx: TaskContext) -> dict[str, str]:
    """Return the digests of the files that ``dest`` lacks, or has with other content.

    :func:`compare` needs the same checksums, so this adds no work on the target.
    """
    items = _without_kept(goal.select(dest), goal, dest)
    await fill_digests(dest, _same_size(items, dest), ctx)
    return {
        name: entry.sha256
        for name, (entry, *_) in items.items()
        if entry.kind == "file"
        if name not in dest.entries or dest.entries[name].sha256 != entry.sha256
    }


def _same_size(items: Items, dest: Tree) -> list[str]:
    return [
        name
        for name, item in items.items()
        if item.entry.kind == "file"
        and (old := dest.entries.get(name))
        and old.size == item.entry.size
    ]


def _taken_over(dropped: set[str], goal: Goal, ctx: TaskContext) -> set[str]:
    """Return those of the old build's entries that another task now writes or mirrors."""
    if not dropped:
        return set()
    changes = [change for effects in ctx.run.planned_effects() for change in effects.changes]
    written = {change.resource for change in changes if change.verb in ("writes", "replaces")}
    mirrored = {change.resource for change in changes if change.verb == "replaces"}
    mirrored -= {*containers(path_resource(goal.path)), path_resource(goal.path)}
    paths = {name: path_resource(f"{goal.path}/{name}") for name in dropped}
    return {
        name
        for name, path in paths.items()
        if path in written or mirrored.intersection(containers(path))
    }


def _to_hand_over(items: Items, dest: Tree) -> set[str]:
    """Return what a first deploy gives to the app's account, since root may have come first.

    That is the build's entries, even if kept, and the folders that root made with the usual mode.
    """
    usual_folder = "directory", "0", 0o755, dest.device
    return {
        name
        for name, entry in dest.entries.items()
        if name in items or (entry.kind, entry.uid, entry.mode, entry.device) == usual_folder
    }


def _without_kept(items: Items, goal: Goal, dest: Tree) -> Items:
    """Return the items without those that the task must leave as they are on the target.

    A build's kept folders remain, so that they get their owner and the app can write there.
    """
    kept = kept_names(items, dest, goal.keep) | goal.kept
    if goal.build:
        kept -= {
            name
            for name in kept & dest.entries.keys()
            if items[name].entry.kind == dest.entries[name].kind == "directory"
        }
    return {name: item for name, item in items.items() if name not in kept}
