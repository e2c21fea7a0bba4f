"""Makes a folder match a source folder, and sends only the files that differ.

```yaml
- name: Films
  sync:
    src: films
    dest: /srv/kiosk/films
    exclude: ["*.psd", drafts/]
    delete: true
```

`dest` receives the contents of the source, not the folder itself.
[Folders and large files](../transfers.md) explains deletion, excludes and resuming.

## Permissions

Each file gets the [permissions](file.md#permissions) that `file` would give it. A new file also
inherits its folder's default ACL, and the group of a setgid folder.

A replaced file keeps its owner and group, if the account may set them. Without `mode`, it also
keeps its mode and [ACL](../posix-targets.md#writing-files).

If other accounts cannot read a file, the diff hides its checksum, because a checksum can give away
a short secret.
"""

from __future__ import annotations

import asyncio
import posixpath
import socket
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec

from preflight.errors import ModuleError, TargetError
from preflight.events import Change
from preflight.interfaces.effects import Claim, Effects, on_path
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource, path_resource
from preflight.modules.support.base import Applied, Diff, StateModule
from preflight.modules.support.builtin import Builtin
from preflight.modules.support.by_runtime import EVERYWHERE, ByRuntime
from preflight.modules.support.effects import excludes, with_permissions
from preflight.modules.support.elevation import in_protected_folder
from preflight.modules.support.params import (
    Account,
    ControllerPath,
    Mode,
    Path_,
    bind,
    invalid,
    is_windows_path,
    parse_mode,
    refuse_windows_path,
)
from preflight.modules.support.permissions import Permissions
from preflight.modules.support.transfer.digests import known_digests, remember_digests
from preflight.modules.support.transfer.excludes import Excludes
from preflight.modules.support.transfer.names import match_names
from preflight.modules.support.transfer.plan import SyncPlan
from preflight.modules.support.transfer.posix import PosixFolders
from preflight.modules.support.transfer.staging import Staging, expect_space, folders_of
from preflight.modules.support.transfer.tree import (
    STAGING_NAME,
    Tree,
    scan_source,
    unsupported_entry,
    walk_source,
    without_excluded,
)
from preflight.modules.support.trial import Machine, Trial
from preflight.system.cancellation import unwrap_exception_group


class SyncParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    dest: Path_
    """The folder on the target. It is created if it is missing."""
    src: ControllerPath | None = None
    """A folder on the controller. It is looked up like the `src` of [file](file.md)."""
    remote_src: Path_ | None = None
    r"""A folder on the target, or a share such as `\\nas\films`, instead of `src`."""
    exclude: list[str] = []
    """[Patterns](../transfers.md#excludes) for what is neither copied nor deleted."""
    delete: bool = False
    """Removes whatever the source does not have."""
    mode: Mode | int | None = None
    """POSIX only: the mode of all files."""
    owner: Account | None = None
    """POSIX only: the owner of all files and subfolders, and of `dest` if it is created."""
    group: Account | None = None
    """POSIX only: the group of the same files and folders."""

    def __post_init__(self) -> None:
        if (self.src is None) == (self.remote_src is None):
            raise ValueError("set either src (on the controller) or remote_src (on the target)")
        if self.delete and not (self.dest.startswith("/") or is_windows_path(self.dest)):
            raise ValueError(f"dest {self.dest!r} is not absolute: delete needs an absolute path")
        if any("\n" in path for path in (self.dest, self.remote_src or "")):
            raise ValueError("dest and remote_src cannot contain a line break")
        parse_mode(self.mode)


class SyncState(msgspec.Struct, frozen=True):
    """Both folders, the desired permissions with numeric IDs, and the resulting plan."""

    source: Tree
    dest: Tree
    permissions: Permissions
    plan: SyncPlan


class SyncModule(StateModule[SyncParams, SyncState]):
    """Compares by content, stages all new files, and only then changes the folder."""

    def bind(self, args: Args) -> SyncParams:
        params = bind_sync(args)
        refuse_windows_path("dest", params.dest)
        refuse_windows_path("remote_src", params.remote_src or "")
        return params

    def title(self, params: SyncParams) -> str:
        return params.dest

    def resources(self, params: SyncParams, state: SyncState) -> Sequence[Resource]:
        """Return the destination, and a source that is on the target."""
        paths = [params.dest, state.dest.root, *([state.source.root] if params.remote_src else [])]
        return [path_resource(path, windows=state.dest.naming == "windows") for path in paths]

    async def inspect(self, params: SyncParams, ctx: TaskContext) -> SyncState:
        excludes = Excludes(params.exclude)
        with unwrap_exception_group():
            async with asyncio.TaskGroup() as group:
                listing = group.create_task(folders_of(ctx).scan(params.dest, excludes))
                source = await _read_source(params, ctx)
        dest = listing.result()
        _refuse_dangerous(params, source, dest, ctx)
        permissions = Permissions.of(params.mode, params.owner, params.group)
        permissions = await PosixFolders(ctx).numeric(permissions)
        return await _compare(params, source, dest, permissions, ctx)

    def diff(self, params: SyncParams, state: SyncState) -> Diff:
        """Return the plan's changes; raise if the folder is read-only or the disk is full."""
        changes = state.plan.changes()
        if not changes:
            return Diff()
        expect_capacity(params.dest, state.dest, state.plan)
        message = f"{params.dest} would be synced: {state.plan.summary()}"
        essential = state.plan.essential_changes()
        # Reusing the plan also means that nothing is deleted that the check did not list.
        return Diff(
            changes=changes,
            essential=essential,
            stamps=state.plan.stamps,
            message=message,
            reusable=True,
        )

    def redact(
        self, _params: SyncParams, state: SyncState, _changes: list[Change], ctx: TaskContext
    ) -> list[Change]:
        return ctx.hide_replaced_secrets(state.plan.changes(redacted=True))

    async def change(
        self, params: SyncParams, state: SyncState, _diff: Diff, ctx: TaskContext
    ) -> Applied[SyncState]:
        """Stage and commit the files, then compare again."""
        plan, folders = state.plan, folders_of(ctx)
        if not state.dest.exists:
            await state.permissions.create_parents(state.dest.root, ctx)
        staging, remote = posixpath.join(state.dest.root, STAGING_NAME), params.src is None
        staged = await Staging(params.dest, staging, plan.files, ctx, remote=remote).fill()
        await folders.commit(state.dest, plan.steps)
        dest = await folders.scan(params.dest, Excludes(params.exclude))
        for warning in plan.owner_warnings(dest):
            ctx.warn(warning)
        verified = {part.name: sha256 for part, sha256 in plan.files.items()}
        for name, entry in dest.entries.items():  # avoid reading the same files a second time
            part, old = plan.steps.moves.get(name), state.dest.entries.get(name)
            if part is not None and entry.identity == staged.entries[part].identity:
                entry.sha256 = verified[part]
            elif old is not None and old.signature and old.signature == entry.signature:
                entry.sha256 = old.sha256
        after = await _compare(params, state.source, dest, state.permissions, ctx)
        return Applied(state=after, message=f"synced {params.dest}: {plan.summary()}")


def bind_sync(args: Args) -> SyncParams:
    """Validate the params with the rules that all platforms share."""
    return bind(args, SyncParams)


def expect_capacity(path: str, dest: Tree, plan: SyncPlan) -> None:
    """Raise unless the folder is writable and has enough free space for the plan."""
    if not dest.writable:
        raise TargetError(f"cannot write {path!r}: Read-only file system, or Permission denied")
    expect_space(path, plan.needed_bytes, dest.free_bytes)


def list_source(folder: Path, exclude: Sequence[str]) -> list[str]:
    """Return the names to copy from ``folder``. Raises ``OSError`` or ``ModuleError``."""
    return [name for name, _ in walk_source(str(folder), Excludes(exclude))]


async def _read_source(params: SyncParams, ctx: TaskContext) -> Tree:
    excludes = Excludes(params.exclude)
    if params.src is not None:
        try:
            return await scan_source(ctx.source_path(params.src), params.exclude)
        except OSError as exc:
            reason = f"{exc.filename}: {exc.strerror}"
            raise invalid(f"cannot read src {params.src!r} on the controller: {reason}") from exc
    source = await folders_of(ctx).scan(params.remote_src or "", excludes)
    if not source.exists:
        hint = "check the path, and that this account may read it"
        raise ModuleError(f"remote_src {params.remote_src} was not found on the target: {hint}")
    source.entries = without_excluded(source.entries, excludes)
    source.expect_readable(source.entries)
    for name, entry in source.entries.items():
        if entry.kind not in ("file", "directory"):
            raise unsupported_entry(f"{source.root}/{name}", entry.kind)
    # Reject illegal names before spending time on hashing.
    match_names(source.entries, Tree(root=params.dest, naming=source.naming))
    await fill_digests(source, list(source.entries), ctx)
    return source


def _refuse_dangerous(params: SyncParams, source: Tree, dest: Tree, ctx: TaskContext) -> None:
    if params.delete and not any(entry.kind == "file" for entry in source.entries.values()):
        problem = f"the source {params.src or params.remote_src} has no files"
        hint = "check the source and exclude"
        raise ModuleError(f"{problem}, so delete would empty {params.dest}: {hint}")
    if params.delete and dest.protected:
        problem = f"{dest.root} is a system or home directory, in which sync never deletes"
        raise ModuleError(f"{problem}: specify a folder inside it", obstacle=params.dest)
    if params.remote_src or _is_controller(ctx):
        windows = dest.naming == "windows"
        paths = (path_resource(tree.root, windows=windows) for tree in (source, dest))
        outer, inner = sorted(paths, key=len)
        if inner[: len(outer)] == outer:
            raise invalid(f"source {source.root} and dest {dest.root} overlap: separate them")


def _is_controller(ctx: TaskContext) -> bool:
    with suppress(OSError):  # host names such as "raspberrypi" are not unique
        if ctx.target.account.boot_id not in Path("/proc/sys/kernel/random/boot_id").read_text():
            return False
    names = ctx.target.info.hostname, socket.gethostname()
    return len({name.partition(".")[0].lower() for name in names}) == 1


async def _compare(
    params: SyncParams, source: Tree, dest: Tree, permissions: Permissions, ctx: TaskContext
) -> SyncState:
    names = match_names(sorted(source.entries), dest)
    same_size = [
        names[name]
        for name, entry in source.entries.items()
        if entry.kind == "file"
        and (old := dest.entries.get(names[name]))
        and old.size == entry.size
    ]
    await fill_digests(dest, same_size, ctx)
    plan = SyncPlan(params.dest, dest, permissions)
    for name, spelling in names.items():
        plan.add(spelling, source.entries[name], f"{source.root}/{name}")
    plan.finish(Excludes(params.exclude), delete=params.delete)
    plan.mark_private(await folders_of(ctx).private(dest, plan.names_with_digests))
    return SyncState(source, dest, permissions, plan)


async def fill_digests(tree: Tree, names: Sequence[str], ctx: TaskContext) -> None:
    """Fill in the digests of files on the target, reading only those that may have changed."""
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


def _trial(machine: Machine) -> Trial:
    """A folder in the temporary folder."""
    source = {"dest": machine.path("source/film.txt")}
    sync = ("sync", {"remote_src": machine.path("source"), "dest": machine.path("copy")})
    return Trial(
        create=[("file", {**source, "content": "1"}), sync],
        change=[("file", {**source, "content": "2"}), sync],
    )


def _claims(args: Args) -> Iterable[Claim]:
    if args.get("delete") is True and not args.get("exclude"):
        source = posixpath.normpath(str(args.get("src") or args.get("remote_src")))
        fix = "with delete, give each source its own dest"
        yield Claim(("path", args.get("dest")), "whole content", source, fix, destructive=True)


def _effects(args: Args) -> Effects:
    verb = "replaces" if args.get("delete") is True else "edits"
    dest = on_path(verb, args.get("dest"), excludes(args))
    return Effects(dest + on_path("reads", args.get("remote_src")), claims=tuple(_claims(args)))


def _intent(args: Args) -> str:
    intent = f"copy {args.get('src') or args.get('remote_src')} to {args.get('dest')}"
    deletion = " and delete the rest there" if args.get("delete") else ""
    return with_permissions(intent + deletion, args)


BUILTIN = Builtin(
    SyncParams,
    ByRuntime(SyncModule(), "sync"),
    Requirements(runtimes=EVERYWHERE),
    validate=bind_sync,
    sources=("src",),
    list_folder=list_source,
    category="files",
    effects=_effects,
    intent=_intent,
    creates_files=True,
    elevation=in_protected_folder("dest"),
    ansible={"copy robocopy synchronize": "{src: films, dest: /srv/films}"},
    trial=_trial,
)
