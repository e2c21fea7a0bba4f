"""Copies a folder to the target, and sends only the files that differ.

```yaml
- name: Videos
  sync:
    src: films
    dest: /srv/kiosk/films
    exclude: ["*.psd", drafts/]
    delete: true
```

`dest` receives the contents of the source, not the folder itself. [Folders and large
files](../../guides/transfers.md) explains deletion, excludes and resuming. Relative
[links](../../guides/transfers.md#links-hidden-macos-files-and-network-shares-as-sources) that stay
inside `src` arrive as links.

## Permissions of synced files

Each file gets the [permissions](file.md#set-a-files-permissions-and-owner) that the module `file`
would give it. A new file inherits its folder's default ACL and setgid group.

If you run `chmod +x` on a source file, the next apply makes its copy executable too. The copy keeps
its mode in these three cases:

- The task has a `mode`.
- Another task of the playbook changes that file, and might therefore set its mode.
- The source's disk shows every file as executable, as a FAT-formatted USB drive does.

Without `mode`, a new copy of a [private key](../warnings.md#private_source) from `src` gets the
mode 0600, and the result lists that file. If another account must read the key, set `owner`.
"""

from __future__ import annotations

import asyncio
import posixpath
import socket
import stat
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import NamedTuple, cast

import msgspec

from preflight.builtin_actions import folder_rules
from preflight.errors import ModuleError, PreflightError, Reason
from preflight.events import Change
from preflight.interfaces.declarations import FolderSource, SourceParams
from preflight.interfaces.effects import Effects, on_path
from preflight.interfaces.module import Args, CheckResult, Requirements, TaskContext
from preflight.interfaces.resources import Resource, path_resource
from preflight.interfaces.transfers import Savings
from preflight.module_support.base import Applied, Diff, StateModule
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime, is_windows
from preflight.module_support.effects import excludes, with_permissions
from preflight.module_support.elevation import in_protected_folder
from preflight.module_support.params import (
    Account,
    ControllerPath,
    Mode,
    Path_,
    bind,
    invalid,
    refuse_windows_path,
)
from preflight.module_support.paths.permissions import Permissions
from preflight.module_support.trial import Machine, Trial
from preflight.modules.apps.launcher import AppName
from preflight.modules.folders.action_checks import reject_known_files, without_litter
from preflight.modules.folders.comparison import Comparison, compare, inspect_folder, scan_dest
from preflight.modules.folders.ignored_files import IgnoredFiles
from preflight.modules.folders.lfs import lacking_error
from preflight.modules.folders.saved_files import FilesSavedError, read_again, with_new_files
from preflight.modules.folders.source_in_git import SourceInGit
from preflight.modules.folders.undoing import keep_left_out
from preflight.modules.folders.update import Updated, update_folder
from preflight.parsing.modes import parse_mode
from preflight.parsing.nested import as_list
from preflight.sources.finder import FINDER_NAMES, has_finder_name, is_finder_file
from preflight.system import packed
from preflight.system.threads import run_in_thread
from preflight.transfers.deletion import (
    build_folder,
    deletion_claims,
    expect_absolute,
    expect_deletable,
    expect_valid_build,
    is_content,
    is_placeholder,
    mirrored_source,
)
from preflight.transfers.excludes import Excludes, keep_patterns
from preflight.transfers.goal import Goal, Item, Items
from preflight.transfers.hashing import fill_digests
from preflight.transfers.listed_files import expect_unwritten
from preflight.transfers.names import match_names
from preflight.transfers.other_tasks import named_by_others
from preflight.transfers.postponed import find_postponed
from preflight.transfers.reconnecting import reconnecting
from preflight.transfers.saved_source import REREADS
from preflight.transfers.source_folder import (
    as_listed,
    join_sources,
    linked_file,
    scan_source,
    unsupported_entry,
    walk_source,
)
from preflight.transfers.staging import OvertakenError, Staging, folders_of
from preflight.transfers.tree import (
    STAGING_NAME,
    Tree,
    without_excluded,
)

# This file reads the source and builds the Goal. The rest is shared with archive:
# folders/comparison.py compares the folder with the goal, and folders/update.py changes it.
# folders/ignored_files.py protects the Git-ignored files of colleagues.


class SyncParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    dest: Path_
    """The folder on the target. It is created if it is missing."""
    src: ControllerPath | None = None
    """A folder on the controller. It is looked up like the `src` of [file](file.md)."""
    remote_src: Path_ | None = None
    r"""A folder on the target, or a share such as `\\nas\films`, instead of `src`."""
    exclude: list[str] = []
    """[Patterns](../../guides/transfers.md#exclude-files-with-patterns) for files that the task
    neither copies nor deletes."""
    delete: bool = False
    """Removes the files and folders in `dest` that are not in the source. The exception is [files
    that Git ignores and that only a colleague has
    applied](../../guides/transfers.md#protect-git-ignored-videos-when-several-people-apply)."""
    backup: bool = False
    """[Moves](../../guides/transfers.md#back-up-deleted-and-replaced-files) each deleted or
    replaced file to the folder `DEST.saved`, where it is kept for 30 days."""
    keep: list[str] = []
    """Patterns for files that are copied only if missing, and never replaced or deleted."""
    app: AppName | None = None
    """An [app](../../guides/own-app.md) to close after the upload, and to start once the files are
    in place."""
    build: bool = False
    """Treats the source as the [build](../../guides/own-app.md#update-an-app-to-a-new-build) of
    `app`, as the app actions do."""
    mode: Mode | int | None = None
    """POSIX only: the mode of all files,
    [in octal or symbolic](file.md#write-symbolic-modes-as-for-chmod), but not of the folders. With
    `"u=rwX,go=rX"`, a file is executable if its source or its old copy is."""
    owner: Account | None = None
    """POSIX only: the owner of all files and subfolders, and of `dest` if it is created."""
    group: Account | None = None
    """POSIX only: the group of all files and subfolders, and of `dest` if it is created."""

    def __post_init__(self) -> None:
        # The mode comes first, because validation stops at a rule that reads an unrendered param.
        parse_mode(self.mode)
        if (self.src is None) == (self.remote_src is None):
            raise ValueError("set either src (on the controller) or remote_src (on the target)")
        if self.build:
            expect_valid_build(self.app, delete=self.delete)
        if self.delete or self.build:
            expect_absolute(self.dest)
        if any("\n" in path for path in (self.dest, self.remote_src or "")):
            raise ValueError("dest and remote_src cannot contain a line break")


class JoinedSyncParams(SyncParams, frozen=True, kw_only=True):
    """For a built-in action's folder whose ``src`` was a list. ``src`` is then only a label."""

    places: dict[str, str]  # see FolderRules


def _bind(args: Args) -> SyncParams:
    """Validate the params. Only a built-in action's folder may have a list in ``src``."""
    places, folders = folder_rules(str(args.get("dest"))).places, as_list(args.get("src"))
    if not (places and len(folders) > 1):
        return bind(args, SyncParams)
    for folder in folders:
        bind({**args, "src": folder}, SyncParams)
    label = ", ".join(map(str, folders))
    return bind({**args, "src": label, "places": places(folders)}, JoinedSyncParams)


class SyncState(NamedTuple):
    source: Tree
    folder: Comparison
    ignored: IgnoredFiles | None  # if the source is a folder on the controller, and no app's build
    is_held_back: bool = False  # see IgnoredFiles.holds_back_build; the diff is then empty


class SyncModule(StateModule[SyncParams, SyncState]):
    """Compares by content, stages all new files, and only then changes the folder."""

    def bind(self, args: Args) -> SyncParams:
        params = _bind(args)
        refuse_windows_path("dest", params.dest)
        refuse_windows_path("remote_src", params.remote_src or "")
        return params

    def title(self, params: SyncParams) -> str:
        return params.dest

    def resources(self, params: SyncParams, state: SyncState) -> Sequence[Resource]:
        """Return the destination, and a source that is on the target."""
        dest = state.folder.dest
        paths = [params.dest, dest.root, *([state.source.root] if params.remote_src else [])]
        return [path_resource(path, windows=dest.naming == "windows") for path in paths]

    async def inspect(self, params: SyncParams, ctx: TaskContext) -> SyncState:
        return await reconnecting(partial(self._inspect, params), ctx)

    async def _inspect(self, params: SyncParams, ctx: TaskContext) -> SyncState:
        # Read the source and list the folder at the same time. The goal may be asked for the
        # source's items only once the reading has finished.
        reading = asyncio.create_task(_read_source(params, ctx))
        goal = _goal(params, lambda dest: _select(params, reading.result(), dest))
        goal = goal._replace(skips_finder_files=not ctx.transfers.copies_finder_files)
        goal = without_litter(goal, ctx)

        async def list_dest() -> Tree:
            # Windows lists one folder at a time anyway, and a share's failed login is not repeated.
            if goal.lists_by_source or (params.remote_src and is_windows(ctx)):
                await reading
            return await scan_dest(goal, ctx)

        # Neither error cancels the other task, or the report would tell of a stopped command.
        listing = asyncio.create_task(list_dest())
        await asyncio.gather(reading, listing, return_exceptions=True)
        source, dest = reading.result(), listing.result()
        _refuse_dangerous(params, source, dest, ctx)
        # Now that both sides are known, add to the goal what the task has to leave alone. A Goal is
        # immutable, so whatever receives it sees only the fields that are set by then. All of them
        # must be set before inspect_folder, which plans the deletions.
        if params.src and (names := list(filter(has_finder_name, dest.entries))):
            in_source = (name for name in names if is_finder_file(source.path_of(name)))
            goal = goal._replace(finder_files=await run_in_thread(lambda: frozenset(in_source)))
        goal = goal._replace(is_source_closed=source.is_closed)
        goal = goal._replace(links=_links_to_files(goal, source, dest, ctx))
        git, ignored = SourceInGit(source, ctx.transfers.memory), None
        if params.src and (params.delete or params.build):
            goal = goal._replace(kept=await keep_left_out(git, goal, dest, ctx))
        if params.src and (not params.build or folder_rules(params.dest).guards_build):
            ignored = IgnoredFiles(goal, source, dest, ctx)
            await ignored.recall(ctx)
            kept = goal.kept | await ignored.find_kept(ctx)
            replaced = await ignored.find_replaced(ctx) - kept
            goal = goal._replace(kept=kept, set_aside=ignored.set_aside, replaced=replaced)
            if params.delete and _has_only_placeholder(source):
                goal = goal._replace(has_excluded_placeholder=True)
            if params.delete and not folder_rules(params.dest).needs_content:
                goal = goal._replace(own_files=await ignored.own_files(ctx))
        # A rollout's first check counts as an apply, since it is all that an unchanged target gets.
        is_apply = ctx.run.is_first_check or not ctx.dry_run
        if params.src:
            identify = partial(git.checkout, create=is_apply)
            goal = goal._replace(checkout=await run_in_thread(identify))
        if params.src and params.exclude and STAGING_NAME in dest.entries:
            postponed = await run_in_thread(partial(find_postponed, source, dest))
            goal = goal._replace(postponed=postponed)
        goal = await reject_known_files(goal, dest, ctx)
        permissions = Permissions.of(params.mode, params.owner, params.group)
        found = await inspect_folder(goal, dest, permissions, ctx)
        if ignored and await ignored.holds_back_build(found, ctx):
            return SyncState(source, found, ignored, is_held_back=True)
        if is_apply and not found.plan.changes_content:  # no change may follow
            await _record(params, ignored, found, ctx)
        return SyncState(source, found, ignored)

    def diff(self, params: SyncParams, state: SyncState) -> Diff:
        if state.is_held_back:
            return Diff()
        # Reusing the plan also means that nothing is deleted that the check did not list.
        message = f"{params.dest} would be synced: {state.folder.plan.summary()}"
        return state.folder.diff(message, reusable=True, uploads=params.src is not None)

    async def check_loaded(self, params: SyncParams, ctx: TaskContext) -> CheckResult:
        check = await super().check_loaded(params, ctx)
        is_read = ctx.transfers.estimates and not ctx.pipeline.is_health_check  # by an operator
        if not (is_read and params.src and check.redacted):
            return check
        from preflight.modules.folders.changed_lines import with_changed_lines

        state = cast("SyncState", check.state)
        changes = await with_changed_lines(check.redacted, state.source, state.folder, ctx)
        return msgspec.structs.replace(check, with_lines=changes)

    async def savings(
        self, _params: SyncParams, state: SyncState, ctx: TaskContext
    ) -> Savings | None:
        folder = state.folder
        return await folder.savings(folder.plan.files, ctx) if folder.is_worth_estimating else None

    def redact(
        self, _params: SyncParams, state: SyncState, _changes: list[Change], ctx: TaskContext
    ) -> list[Change]:
        return ctx.hide_replaced_secrets(state.folder.plan.changes(redacted=True))

    async def change(
        self, params: SyncParams, state: SyncState, _diff: Diff, ctx: TaskContext
    ) -> Applied[SyncState]:
        if state.ignored:
            await state.ignored.announce(state.folder, ctx)
        # `revised` replaces the check's comparison if the update had to plan again.
        updated = await _update(params, state.source, state.folder, ctx)
        after, summary, revised, has_closed_app = updated
        await _record(params, state.ignored, after, ctx)
        message = f"synced {params.dest}: {summary}"
        found = state._replace(folder=revised) if revised else None
        changed = revised is None or has_closed_app or bool(revised.plan.changes())
        now = state._replace(folder=after)
        return Applied(state=now, found=found, changed=changed, message=message)


async def _record(
    params: SyncParams, ignored: IgnoredFiles | None, now: Comparison, ctx: TaskContext
) -> None:
    """Note what an apply has left in the folder. A later check shows only these versions' lines."""
    if ignored:
        await ignored.record(now, ctx)
    if params.src:
        files = ((name, now.dest.entries[name].sha256) for name in now.plan.matching_files)
        save = ctx.transfers.memory.save_versions
        await run_in_thread(partial(save, ctx.target.name, now.dest.root, files))


async def _update(params: SyncParams, source: Tree, found: Comparison, ctx: TaskContext) -> Updated:
    """Update the folder, and start again if the source or the folder changes during the upload.

    A source file that somebody saves is read again, but files that have vanished from the source
    since the check are not deleted. After another run has updated the folder, this one continues
    only if that undoes none of the other run's changes.
    """
    restarts_left = 0 if ctx.review.is_enforced else REREADS  # nobody has reviewed the new content
    # `found` is the comparison to carry out, and is replaced at each restart. Vanished files are
    # always measured against `checked_goal`, so that no restart turns them into deletions.
    checked_goal, revised = found.goal, None
    while True:
        try:
            stage = partial(_stage, params, source, ctx, may_reread=restarts_left > 0)
            updated = await update_folder(found, stage, ctx)
            return updated._replace(revised=updated.revised or revised)
        except FilesSavedError as saved:
            ctx.report_progress(
                f"a file of {params.src} was saved during the upload: reading it again"
            )
            source, restarts_left = saved.source, restarts_left - 1
            goal = checked_goal._replace(source=partial(_select, params, source))
            vanished = checked_goal.select(found.dest).keys() - goal.select(found.dest).keys()
            goal = goal._replace(kept=goal.kept | vanished)
            revised = found = await compare(
                goal, found.dest, found.permissions, found.installed, ctx
            )
        except OvertakenError:  # as by a CI job, which may have the very same commit
            if params.build or not restarts_left:
                raise
            dest = await scan_dest(found.goal, ctx)
            revised = await compare(found.goal, dest, found.permissions, None, ctx)
            if not revised.plan.is_rest_of(found.plan):
                raise
            found, restarts_left = revised, restarts_left - 1


async def _stage(
    params: SyncParams, source: Tree, ctx: TaskContext, found: Comparison, *, may_reread: bool
) -> Tree:
    """Upload the files of a plan. Raise ``FilesSavedError`` if the source should be read again."""
    if found.pointers:  # the folder has lost such a file since the check
        raise lacking_error(found.goal, found.pointers)
    folder, remote = posixpath.join(found.dest.root, STAGING_NAME), params.src is None
    files, old, postponed = found.plan.files, found.old_files, found.goal.postponed
    staging = Staging(params.dest, folder, files, ctx, remote=remote, old=old, postponed=postponed)
    if remote:
        return await staging.fill()
    sent = partial(as_listed, source, [part.source for part in files])
    try:
        staged = await staging.fill()
        await expect_unwritten(sent())
    except PreflightError as exc:
        may_be_saved = may_reread and exc.reason in (Reason.MODULE_ERROR, Reason.TARGET_ERROR)
        deletes = bool(found.plan.steps.removals or found.plan.steps.obstacles)
        read = partial(read_again, source, sent(), is_build=params.build, deletes=deletes)
        if may_be_saved and (saved := await run_in_thread(read)):
            now = await _read_source(params, ctx)
            raise FilesSavedError(with_new_files(saved, now, is_build=params.build)) from exc
        raise
    return staged


def _goal(params: SyncParams, select: Callable[[Tree], Items]) -> Goal:
    keep = keep_patterns(params.keep, params.dest)
    origin = params.src or params.remote_src or ""
    build = origin if params.build else ""
    return Goal(
        params.dest,
        select,
        params.exclude,
        keep,
        params.delete,
        params.app,
        build,
        origin,
        backup=params.backup,
    )


def _select(params: SyncParams, source: Tree, dest: Tree) -> Items:
    """Return the source's entries, under the names that they have on the target."""
    # A build's private file, such as .env, stays so. If all are private, that is only a umask.
    has_public_file = any(
        entry.mode & stat.S_IROTH
        for entry in source.entries.values()
        if entry.kind == "file" or params.remote_src
    )
    keeps_private = params.build and params.owner and has_public_file
    items: Items = {}
    for name, spelling in match_names(sorted(source.entries), dest).items():
        needs_copy = source.entries[name].kind == "link" and not dest.has_links
        original = linked_file(source, name) if needs_copy else name
        entry, mode = source.entries[original], None
        if keeps_private and entry.kind == "file" and not entry.mode & stat.S_IROTH:
            mode = entry.mode & stat.S_IRWXU
        items[spelling] = Item(entry, source.path_of(original), mode)
    return items


def _links_to_files(goal: Goal, source: Tree, dest: Tree, ctx: TaskContext) -> dict[str, str]:
    """Return the source's links to files that arrive as links, and not as copies."""
    links = {name: entry for name, entry in source.entries.items() if entry.link}
    if folder_rules(goal.path).copies_links:
        if folders := [name for name, entry in links.items() if entry.kind == "link"]:
            raise unsupported_entry(source.path_of(folders[0]), "link to a folder")
        return {}
    names = [name for name, entry in links.items() if entry.kind == "file"]
    if not (names and dest.has_links):
        return {}
    # Through a link, another task or the app would edit the original, which this task then resets.
    edited, keep = named_by_others(goal, names, ctx), Excludes(goal.keep)
    for name in filter(keep.covers, names):
        if not keep.covers(source.follow(name, links[name].link) or ""):
            edited.add(name)
    return {name: links[name].link for name in names if name not in edited}


def _is_build(args: Args) -> bool:
    return args.get("build") is True


def list_source(folder: Path, exclude: Sequence[str], args: Args) -> dict[str, str]:
    """Implement ``ListFolder``. Raises ``OSError`` or ``ModuleError``."""
    if _is_build(args) and packed.isfile(folder):
        return {}
    found = walk_source(str(folder), Excludes(exclude), is_build=_is_build(args))
    return {name: link for name, _, link in found}


async def _read_folder(src: str, params: SyncParams, ctx: TaskContext) -> Tree:
    try:
        return await scan_source(
            ctx.source_path(src),
            params.exclude,
            is_build=params.build,
            finder_files=ctx.transfers.copies_finder_files,
        )
    except OSError as exc:
        reason = f"{exc.filename}: {exc.strerror}"
        raise invalid(f"cannot read src {src!r} on the controller: {reason}") from exc


async def _read_source(params: SyncParams, ctx: TaskContext) -> Tree:
    """List and hash the source: a list of folders, one on the controller, or one on the target."""
    if isinstance(params, JoinedSyncParams):
        places = params.places.items()
        return join_sources({place: await _read_folder(src, params, ctx) for place, src in places})
    if params.src is not None:
        return await _read_folder(params.src, params, ctx)
    excludes = Excludes(params.exclude)
    source = await folders_of(ctx).scan(params.remote_src or "", excludes)
    if not source.exists:
        hint = "check the path, and that this account may read it"
        raise ModuleError(f"remote_src {params.remote_src} was not found on the target: {hint}")
    source.entries = without_excluded(source.entries, excludes)
    if not ctx.transfers.copies_finder_files:
        source.entries = {
            name: entry
            for name, entry in source.entries.items()
            if entry.kind != "file" or posixpath.basename(name) not in FINDER_NAMES
        }
    source.expect_readable(source.entries)
    for name, entry in source.entries.items():
        if entry.kind not in ("file", "directory"):
            raise unsupported_entry(f"{source.root}/{name}", entry.kind)
    # Reject illegal names before spending time on hashing.
    match_names(source.entries, Tree(root=params.dest, naming=source.naming))
    await fill_digests(source, list(source.entries), ctx)
    return source


def _has_only_placeholder(source: Tree) -> bool:
    """Return whether a source lacks files only because its placeholder is excluded."""
    if any(is_content(name, entry.kind) for name, entry in source.entries.items()):
        return False
    with suppress(OSError):
        entries = (entry for root in source.roots for entry in packed.scandir(root))
        return any(is_placeholder(entry.name) for entry in entries)
    return False


def _refuse_dangerous(params: SyncParams, source: Tree, dest: Tree, ctx: TaskContext) -> None:
    """Refuse to delete in a protected folder, and to sync folders that overlap."""
    if params.delete or params.build:
        expect_deletable(params.dest, dest)
    if params.remote_src or is_controller(ctx):
        for folder in source.joined.values() or [source.origin or source.root]:
            expect_apart(folder, dest)


def expect_apart(source: str, dest: Tree) -> None:
    """Raise if a source on the same machine contains ``dest``, or is inside it."""
    paths = (path_resource(path, windows=dest.naming == "windows") for path in (source, dest.root))
    outer, inner = sorted(paths, key=len)
    if inner[: len(outer)] == outer:
        raise invalid(f"source {source} and dest {dest.root} overlap: separate them")


def is_controller(ctx: TaskContext) -> bool:
    """Return whether the task's target is this machine."""
    with suppress(OSError):  # host names such as "raspberrypi" are not unique
        if ctx.target.account.boot_id not in Path("/proc/sys/kernel/random/boot_id").read_text():
            return False
    names = ctx.target.info.hostname, socket.gethostname()
    return len({name.partition(".")[0].lower() for name in names}) == 1


def _trial(machine: Machine) -> Trial:
    """A folder in the temporary folder."""
    source = {"dest": machine.path("source/film.txt")}
    sync = ("sync", {"remote_src": machine.path("source"), "dest": machine.path("copy")})
    return Trial(
        create=[("file", {**source, "content": "1"}), sync],
        change=[("file", {**source, "content": "2"}), sync],
    )


def _effects(args: Args) -> Effects:
    verb = "replaces" if args.get("delete") is True else "edits"
    dest = on_path(verb, args.get("dest"), excludes(args))
    if dest and args.get("backup") is True:
        dest += on_path("edits", dest[0].path.rstrip("/\\") + ".saved")
    touches = dest + on_path("reads", args.get("remote_src"))
    return Effects(
        touches,
        claims=deletion_claims(args),
        may_delete_in=build_folder(args),
        mirrors=mirrored_source(args),
        restarts_app=str(args.get("app") or "") if dest else "",
    )


def _intent(args: Args) -> str:
    source = ", ".join(map(str, as_list(args.get("src")))) or args.get("src")
    intent = f"copy {source or args.get('remote_src')} to {args.get('dest')}"
    deletion = " and delete the rest there" if args.get("delete") else ""
    backup = ", with a backup" if args.get("backup") else ""
    return with_permissions(intent + deletion + backup, args)


def _guards_others_files(args: Args) -> bool:
    return not _is_build(args)


BUILTIN = Builtin(
    SyncParams,
    ByRuntime(SyncModule(), "sync"),
    Requirements(runtimes=EVERYWHERE, replayable=True),
    validate=_bind,
    stages=True,
    sources=SourceParams(
        ("src",), folder=FolderSource(list_source, _is_build, _guards_others_files)
    ),
    category="files",
    effects=_effects,
    intent=_intent,
    creates_files=True,
    elevation=in_protected_folder("dest"),
    ansible={"copy robocopy synchronize": "{src: films, dest: /srv/films}"},
    param_hints={
        "mode=preserve": "remove it, and a new file gets 0644, or 0755 if its source is "
        "executable; for private files, write `mode: '0600'`",
    },
    trial=_trial,
    spares_owned_files=True,
)
