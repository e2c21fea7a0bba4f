"""Unpacks a zip, tar, tar.gz, tar.bz2 or tar.xz file.

```yaml
- name: Player
  archive:
    src: player-2.1.zip
    dest: /opt/player
    strip_components: 1
    exclude: [__MACOSX, "*.pdb"]
    delete: true
```

Each run compares the folder `dest` with the archive, and restores the files that are missing or
changed. Files that are not in the archive stay, unless you set `delete`.

The comparison is slow if `dest` holds many files that are not from the archive. To avoid the delay,
give each archive its own folder, or set `creates` to skip the comparison.

## Differences from tar and unzip

Nothing is ever written outside `dest`. The whole archive is refused if it is [too
large](../limits.md#size-limits-for-archives), or if a path in it is absolute,
contains `..`, or leads through a link. If the archive has device files, or links that may point
outside `dest`, you must list them in `exclude`. For a Windows target, you must list all symbolic
links in `exclude`.

- Without `delete`, the task never replaces one kind of entry with another, such as a folder with a
  file.
- New files and folders get their mode from the archive, except that only their owner may write to
  them, and the setuid and setgid bits are dropped. An existing file [keeps its
  mode](sync.md#permissions-of-synced-files), even if a new archive has a different mode for it.
  A new copy of a [private key](../warnings.md#private_source) gets the mode 0600.
- Hard links become copies. Owners and modification times are not copied.
- A zip file from macOS may contain a folder `__MACOSX`, and a tar file from macOS may contain files
  whose names start with `._`. To leave these files out, set `exclude: [__MACOSX, "._*"]`.
- Some names, such as `.git`, are [always
  excluded](../../guides/transfers.md#exclude-files-with-patterns).

## Fix the encoding of file names in an archive

File names must be [legal on the target](../../guides/transfers.md#file-names-that-are-not-allowed).
In a tar file, the names must be in UTF-8.

If letters such as `ä` come out wrong, set `encoding`. Windows Explorer stores names in a character
set (code page) that depends on its language. Without `encoding`, the task reads the names in
Explorer's zip files as code page 437, and prints a warning.

## Unpack an archive that is already on the target

On a slow connection, prefer `src`. With `remote_src`, the controller must first download the
archive from the target to see what it contains. The controller downloads each version of the
archive once, even in a dry run.
"""

from __future__ import annotations

import asyncio
import os
import posixpath
from collections.abc import AsyncGenerator, Iterable, Sequence
from contextlib import asynccontextmanager
from functools import partial
from io import BytesIO
from pathlib import Path
from shlex import quote
from typing import Annotated, NamedTuple
from zipfile import ZipFile, ZipInfo

import msgspec
from msgspec import Meta

from preflight.advice import Advice
from preflight.errors import ModuleError, SourceError
from preflight.events import Change
from preflight.interfaces.declarations import SourceParams
from preflight.interfaces.effects import Effects, on_path
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource, path_resource
from preflight.interfaces.transfers import Part, Savings
from preflight.module_support.base import Applied, Diff, StateModule
from preflight.module_support.builtin import Builtin
from preflight.module_support.by_runtime import EVERYWHERE, ByRuntime
from preflight.module_support.effects import (
    claims_on,
    excludes,
    guard_path_of,
    path_in,
    with_permissions,
)
from preflight.module_support.elevation import in_protected_folder
from preflight.module_support.params import (
    Account,
    ControllerPath,
    Path_,
    bind,
    is_windows_path,
    refuse_windows_path,
    source_file,
)
from preflight.module_support.paths.permissions import Permissions
from preflight.module_support.script_output import NEED, expect
from preflight.module_support.trial import Machine, Trial
from preflight.modules.apps.launcher import AppName
from preflight.modules.archives.reading import (
    Index,
    Member,
    Unpack,
    load_index,
    read_archive,
    save_index,
    split_name,
    with_parents,
)
from preflight.modules.folders.comparison import Comparison, inspect_folder, scan_dest
from preflight.modules.folders.update import update_folder
from preflight.modules.sync import expect_apart, is_controller
from preflight.sources.digests import DIGESTS, file_digest
from preflight.sources.lfs import Identity, pull_advice
from preflight.system import packed
from preflight.system.listing import first_few
from preflight.system.threads import run_in_thread
from preflight.transfers.deletion import (
    build_folder,
    deletion_claims,
    expect_absolute,
    expect_deletable,
    expect_valid_build,
    is_content,
    mirrored_source,
)
from preflight.transfers.excludes import Excludes, keep_patterns
from preflight.transfers.goal import Goal, Item, Items
from preflight.transfers.hashing import fill_digests
from preflight.transfers.listed_files import (
    ListedFile,
    expect_unwritten,
    identity_of,
)
from preflight.transfers.names import match_names
from preflight.transfers.reconnecting import reconnecting
from preflight.transfers.scratch import Scratch, shared_scratch
from preflight.transfers.staging import Staging, disk_bytes, expect_space, folders_of
from preflight.transfers.target_files import inspect_path, remote_content
from preflight.transfers.tree import (
    STAGING_NAME,
    Entry,
    Tree,
    stays_inside,
    without_excluded,
)
from preflight.warnings import NamedWarning, Warn

# An archive is handled like the source folder of sync. archives/reading.py builds its index on the
# controller, and _select_members turns the index into the items of a Goal. folders/comparison.py
# and folders/update.py do the rest. Only the staging differs: the target unpacks a remote_src with
# its own tools if it can, and otherwise the controller unpacks and uploads the files.

# unzip exits with 1 after a warning. That is tolerated, because the staged files are verified.
# Each script has its own folder, as one from a lost connection may still be running.
_UNPACK = r"""
unpacked=unpacked-$$
trap 'chmod -R u+rwX $unpacked; rm -rf $unpacked' EXIT
mkdir $unpacked || exit
if [ "$(dd if="$archive" bs=3 count=1 2>/dev/null)" = "$(printf 'PK\003')" ]; then
  need unzip; LC_ALL=C.UTF-8 unzip -q -o "$archive" -d $unpacked || [ $? = 1 ] || exit 1
else
  need tar; tar -xof "$archive" -C $unpacked || exit
fi
chmod -R u+rwX $unpacked
stage() {
  [ -f "$unpacked/$1" ] || {
    printf "its unpacker reads the name '%s' differently\n" "$1" >&2; exit 1
  }
  cat "$unpacked/$1" 1<>"$2" || exit
}
"""


class ArchiveParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    dest: Path_
    """The folder on the target. It is created if it is missing."""
    src: ControllerPath | None = None
    """An archive on the controller. The controller unpacks the archive, and uploads only new and
    changed files."""
    remote_src: Path_ | None = None
    """An archive on the target, instead of `src`."""
    strip_components: Annotated[int, Meta(ge=0)] = 0
    """The number of leading folders to remove: `1` turns `player-2.1/start.sh` into `start.sh`.
    Files outside those folders are left out. A leading `./` counts as a folder."""
    exclude: list[str] = []
    """[Patterns](../../guides/transfers.md#exclude-files-with-patterns) for the files to leave out.
    Write the patterns without the folders that `strip_components` removes."""
    delete: bool = False
    """[Removes](../../guides/transfers.md#delete-files-that-are-no-longer-in-the-source) the files
    and folders in `dest` that are not in the archive."""
    keep: list[str] = []
    """Patterns for files that are copied only if missing, and never replaced or deleted."""
    app: AppName | None = None
    """An [app](../../guides/own-app.md) to restart. The task closes the app after the upload, and
    starts it again once the files are in place."""
    build: bool = False
    """Treats the source as the [build](../../guides/own-app.md#update-an-app-to-a-new-build) of
    `app`, as the actions `linux-app` and `windows-app` do."""
    encoding: str | None = None
    """The code page of a zip file's [names](#fix-the-encoding-of-file-names-in-an-archive), such as
    `cp850` in Western Europe or `cp932` in Japan."""
    creates: Path_ | None = None
    """If this path exists, the task does nothing. A relative path is relative to `dest`."""
    owner: Account | None = None
    """POSIX only: the owner of the unpacked files, folders and links."""
    group: Account | None = None
    """POSIX only: the group of the unpacked files, folders and links."""

    def __post_init__(self) -> None:
        if (self.src is None) == (self.remote_src is None):
            raise ValueError("set either src (on the controller) or remote_src (on the target)")
        if self.build:
            expect_valid_build(self.app, delete=self.delete)
        if self.delete or self.build:
            expect_absolute(self.dest)
        if "\n" in self.dest:
            raise ValueError("dest cannot contain a line break")
        try:
            "a".encode("utf-8" if self.encoding is None else self.encoding)
        except LookupError:
            raise ValueError(f"unknown encoding {self.encoding!r}: use one such as cp850") from None


class Archive(NamedTuple):
    """An archive's ``name`` in the task, and its real ``path`` on the target or the controller."""

    name: str
    path: str
    sha256: str
    size: int
    on_target: bool
    encoding: str | None = None
    listed: ListedFile | None = None  # if it is on the controller


class ArchiveState(NamedTuple):
    """The comparison of an archive with its folder. The plan's sources are keys of ``members``."""

    archive: Archive
    members: Index
    folder: Comparison


class ArchiveModule(StateModule[ArchiveParams, ArchiveState | None]):
    """Compares the folder with the archive's index. The state is ``None`` if ``creates`` exists."""

    def bind(self, args: Args) -> ArchiveParams:
        params = bind(args, ArchiveParams)
        refuse_windows_path("dest", params.dest)
        refuse_windows_path("remote_src", params.remote_src or "")
        return params

    def title(self, params: ArchiveParams) -> str:
        return params.dest

    def resources(self, params: ArchiveParams, state: ArchiveState | None) -> Sequence[Resource]:
        """Return the destination, as written and as the target resolves it."""
        paths = [params.dest, *([state.folder.dest.root] if state else [])]
        return [path_resource(path, windows=is_windows_path(path)) for path in paths]

    async def inspect(self, params: ArchiveParams, ctx: TaskContext) -> ArchiveState | None:
        return await reconnecting(partial(self._inspect, params), ctx)

    async def _inspect(self, params: ArchiveParams, ctx: TaskContext) -> ArchiveState | None:
        if await _is_created(params, ctx):
            return None
        archive = (await _locate(params, ctx))._replace(encoding=params.encoding)
        key = archive.sha256 + (params.encoding or "")
        async with _open_scratch(archive) as scratch, scratch.lock:
            index = await asyncio.to_thread(load_index, key)
            if not index:
                index = await _read(archive, scratch, None, ctx)
                await asyncio.to_thread(save_index, key, index)
        goal = _goal(params, archive, index)
        dest = await scan_dest(goal, ctx)
        if params.delete or params.build:
            _refuse_dangerous(params, archive, dest, ctx)
            await _check_layout(params, archive, index, dest, ctx)
        permissions = Permissions.of(None, params.owner, params.group)
        return ArchiveState(archive, index, await inspect_folder(goal, dest, permissions, ctx))

    def diff(self, params: ArchiveParams, state: ArchiveState | None) -> Diff:
        if state is None:
            return Diff(message=f"{params.creates} exists")
        message = f"{state.archive.name} would be unpacked to {params.dest}"
        # The plan is reused so that only what the check has listed is deleted.
        return state.folder.diff(
            message, reusable=params.delete or params.build, uploads=not state.archive.on_target
        )

    def warnings(
        self, params: ArchiveParams, state: ArchiveState | None, diff: Diff, _ctx: TaskContext
    ) -> Sequence[NamedWarning]:
        if state is None or not diff.changes:
            return []
        fix = "if that is wrong, set encoding, such as cp850"
        guessed = [name for name, member in state.members.items() if member.is_guessed]
        if not guessed:
            return []
        problem = f"{state.archive.name} has names of unknown encoding, such as {guessed[0]!r}"
        return [Warn.ARCHIVE_ENCODING_GUESSED.saying(f"{problem}: {fix}")]

    async def savings(
        self, _params: ArchiveParams, state: ArchiveState | None, ctx: TaskContext
    ) -> Savings | None:
        if state is None or not state.folder.is_worth_estimating:
            return None
        async with _unpacked(state, ctx) as files:
            return await state.folder.savings(files, ctx)

    def redact(
        self,
        _params: ArchiveParams,
        state: ArchiveState | None,
        _changes: list[Change],
        ctx: TaskContext,
    ) -> list[Change]:
        changes = state.folder.plan.changes(redacted=True) if state else []
        return ctx.hide_replaced_secrets(changes)

    async def change(
        self, params: ArchiveParams, state: ArchiveState | None, _diff: Diff, ctx: TaskContext
    ) -> Applied[ArchiveState | None]:
        assert state is not None

        async def stage(found: Comparison) -> Tree:
            staged = await self._stage(params, state._replace(folder=found), ctx)
            if state.archive.listed:  # the start of a tar file can pass for a whole one
                await expect_unwritten([state.archive.listed])
            return staged

        after, summary, revised, _ = await update_folder(state.folder, stage, ctx)
        message = f"unpacked {state.archive.name} to {params.dest}: {summary}"
        found = state._replace(folder=revised) if revised else None
        return Applied(state=state._replace(folder=after), found=found, message=message)

    async def _stage(self, params: ArchiveParams, state: ArchiveState, ctx: TaskContext) -> Tree:
        folder = posixpath.join(state.folder.dest.root, STAGING_NAME)
        files = state.folder.plan.files
        if not files or await self._stage_on_target(state, folder, ctx):
            return await Staging(params.dest, folder, files, ctx).fill()
        async with _unpacked(state, ctx) as unpacked:
            old = state.folder.old_files
            return await Staging(state.folder.dest.root, folder, unpacked, ctx, old=old).fill()

    async def extract(self, state: ArchiveState, staging: str, ctx: TaskContext) -> None:
        """Write the plan's files to ``staging`` with the target's own tools."""
        lines = [f"stage {quote(part.source)} {part.name}" for part in state.folder.plan.files]
        script = f"{NEED}archive={quote(state.archive.path)}; cd {quote(staging)} || exit{_UNPACK}"
        expect(await ctx.exec(script + "\n".join(lines)), "cannot unpack")

    async def _stage_on_target(self, state: ArchiveState, folder: str, ctx: TaskContext) -> bool:
        """Try the target's own tools, which saves the transfer. Return whether that worked."""
        # They unpack excluded entries too, so those must be harmless as well.
        if not state.archive.on_target or any(
            member.kind == "special file"
            or (member.kind == "link" and not stays_inside(name, member.link))
            for name, member in state.members.items()
        ):
            return False
        files, old = state.folder.plan.files, state.folder.old_files
        staged = await Staging(state.folder.dest.root, folder, files, ctx, old=old).open()
        sizes = [entry.size for entry in (*files, *state.members.values())]
        try:
            expect_space(state.folder.dest.root, disk_bytes(sizes), staged.free_bytes)
            await self.extract(state, staged.root, ctx)
            digests = await folders_of(ctx).digests(staged.root, [part.name for part in files])
        except ModuleError as exc:
            ctx.report_progress(
                f"unpacking through the controller instead of on the target: {exc.message}"
            )
            return False
        return digests == list(state.folder.plan.files.values())


async def _is_created(params: ArchiveParams, ctx: TaskContext) -> bool:
    """Return whether ``creates`` exists, and is not the result of an interrupted attempt."""
    if params.creates is None or ctx.after_failure:
        return False
    path = path_in(params.dest, params.creates)
    if not (await inspect_path(path, ctx)).exists:
        return False
    return not (await inspect_path(posixpath.join(params.dest, STAGING_NAME), ctx)).exists


async def _locate(params: ArchiveParams, ctx: TaskContext) -> Archive:
    name = params.src or params.remote_src or ""
    if params.src is not None:
        with source_file("src", name, ctx) as path:
            status = packed.stat(path)
            sha256 = await run_in_thread(partial(file_digest, path))
            if sha256 in DIGESTS.pointers:
                problem = f"{name} is only a Git LFS pointer, and an archive needs its content"
                raise SourceError(f"{problem}: {pull_advice([str(path)])}", name)
            listed = ListedFile(str(path), identity_of(status), sha256)
            return Archive(name, str(path), sha256, status.st_size, on_target=False, listed=listed)
    content = await remote_content(name, ctx)
    return Archive(name, content.remote_path, content.sha256, content.size, on_target=True)


@asynccontextmanager
async def _open_scratch(archive: Archive) -> AsyncGenerator[Scratch]:
    """Yield the archive's folder on the controller, and report read errors."""
    try:
        async with shared_scratch(archive.sha256) as scratch:
            yield scratch
    except (OSError, ValueError) as exc:
        raise ModuleError(f"cannot unpack {archive.name}: {exc}", obstacle=archive.name) from exc


async def _read(
    archive: Archive, scratch: Scratch, unpack: Unpack | None, ctx: TaskContext
) -> Index:
    """Index or unpack the archive, after downloading a ``remote_src`` to the controller."""
    path = scratch.path / "archive" if archive.on_target else Path(archive.path)
    if archive.on_target and not path.exists():
        scratch.expect_space(archive.size)
        with (unfinished := path.with_suffix(".partial")).open("wb") as file:
            await ctx.get_file(archive.path, into=file)
        unfinished.replace(path)
    if unpack:
        scratch.expect_space(disk_bytes(unpack.sizes.values()))
    index = await run_in_thread(partial(read_archive, path, unpack, encoding=archive.encoding))
    if await run_in_thread(partial(file_digest, path)) != archive.sha256:
        raise ValueError(f"it changed while it was read: {Advice.SEND_AGAIN}")
    return index


@asynccontextmanager
async def _unpacked(state: ArchiveState, ctx: TaskContext) -> AsyncGenerator[dict[Part, str]]:
    """Yield the plan's files, with sources on the controller."""
    async with _open_scratch(state.archive) as scratch:
        async with scratch.lock:
            unpacked = {path.name for path in scratch.path.iterdir()}
            needed = state.folder.plan.files.items()
            if sizes := {sha256: part.size for part, sha256 in needed if sha256 not in unpacked}:
                await _read(state.archive, scratch, Unpack(scratch.path, sizes), ctx)
        yield {
            part._replace(source=str(scratch.path / sha256)): sha256
            for part, sha256 in state.folder.plan.files.items()
        }


def _strip(params: ArchiveParams, index: Index, dest: Tree) -> dict[str, str]:
    """Map names in the folder to names in the archive. Raises ``ValueError``.

    A backslash separates folders if the target forbids backslashes in names. It also does in a zip
    file that was made on Windows, whose names ``reading.py`` has already converted.
    """
    excludes = Excludes(params.exclude)
    has_backslashes = dest.naming not in ("fat", "windows")
    # Each entry has its stripped folders, its name in dest, and its name in the archive.
    entries: list[tuple[list[str], str, str]] = []
    for source in index:
        path = source if has_backslashes else source.replace("\\", "/")
        stripped, name = split_name(path, params.strip_components)
        if name and not excludes.match(name, is_folder=index[source].kind != "file"):
            entries.append(([part for part in stripped if part != "."], name, source))
    # A plain name in exclude, such as __MACOSX, also matches the leading folders that are stripped,
    # unless the whole archive would then be excluded.
    wanted = [
        (stripped, name, source)
        for stripped, name, source in entries
        if not any(excludes.match_name(part, is_folder=True) for part in stripped)
    ]
    # Entries from different stripped folders may get the same name only if both are folders.
    sources: dict[str, str] = {}
    origins: dict[str, list[str]] = {}
    for stripped, name, source in wanted or entries:
        other = sources.get(name, source)
        is_merged = index[source].kind == index[other].kind == "directory"
        collides = origins.setdefault(name, stripped) != stripped and not is_merged
        if collides and not excludes.covers(name):
            problem = f"strip_components maps {other!r} and {source!r} to the same name"
            raise ValueError(f"{problem}: exclude the top folder of one")
        sources[name] = source
    return sources


def _select_members(params: ArchiveParams, index: Index, dest: Tree) -> Items:
    """Return the entries to unpack, with their names in the archive. Raises ``ValueError``."""
    sources = _strip(params, index, dest)
    members = with_parents((name, index[source]) for name, source in sources.items())
    entries = {name: Entry(kind=member.kind) for name, member in members.items()}
    kept = without_excluded(entries, Excludes(params.exclude))
    listed = with_parents((name, members[name]) for name in kept if name in sources)
    kept = [name for name in kept if name in listed]  # an implied folder needs content
    if not kept:
        raise ValueError("no entries are left: check the archive, strip_components and exclude")
    for name in kept:
        member = members[name]
        if member.kind == "special file" or (member.kind == "link" and not dest.has_links):
            raise ValueError(f"the {member.kind} {name!r} is not supported here: exclude it")
        if member.kind == "link" and not (params.build or stays_inside(name, member.link)):
            raise ValueError(f"the link {name!r} may point outside the folder: exclude it")
    spellings = match_names(kept, dest).items()
    return {spelling: _item(members[name], sources.get(name, "")) for name, spelling in spellings}


def _item(member: Member, source: str) -> Item:
    entry = Entry(
        kind=member.kind, size=member.size, sha256=member.sha256, link=member.link, mode=member.mode
    )
    if member.is_pointer:
        entry.pointer = Identity(member.size, member.sha256)
    # Drop setuid, setgid and the write permission of others, and let the owner read the entry.
    mode = member.mode & 0o755 | (0o700 if member.kind == "directory" else 0o400)
    return Item(entry, source, mode if member.mode else None, member.is_key)


def _refuse_dangerous(
    params: ArchiveParams, archive: Archive, dest: Tree, ctx: TaskContext
) -> None:
    expect_deletable(params.dest, dest)
    if archive.on_target:
        expect_apart(archive.path, dest)
    elif is_controller(ctx):
        expect_apart(os.path.realpath(archive.path), dest)


def _dropped_files(params: ArchiveParams, index: Index) -> list[str]:
    """Return the files that only ``strip_components`` leaves out."""
    excluded = Excludes(params.exclude)
    return [
        name
        for name, member in index.items()
        if name.count("/") < params.strip_components
        and is_content(name, member.kind)
        and not posixpath.basename(name).startswith("._")  # macOS adds one for the top folder
        and not excluded.covers(name.removeprefix("./"))
    ]


async def _check_layout(
    params: ArchiveParams, archive: Archive, index: Index, dest: Tree, ctx: TaskContext
) -> None:
    """Raise if the archive has evidently lost a leading folder since ``dest`` was unpacked.

    If ``dest`` holds this very archive, it is the task that has changed, which is only a warning.
    """
    if not (dropped := _dropped_files(params, index)):
        return
    installed = {name for name, entry in dest.entries.items() if entry.kind == "file"}

    def matches(names: Iterable[str], depth: int) -> set[str]:
        return installed.intersection(split_name(name, depth)[1] for name in names)

    # The archive has lost a folder if stripping fewer folders would match more of the files in
    # dest.
    staying = matches(index, params.strip_components)
    for depth in sorted({name.count("/") for name in dropped}):
        lost = sorted(matches(dropped, depth) - staying)
        if lost and len(matches(index, depth)) > len(staying):
            names = first_few(lost)
            problem = f"strip_components leaves out {names} of {archive.name}"
            fix = f"if that is intended, add {names} to exclude; otherwise set it to {depth}"
            message = f"{problem}, which {params.dest} would lose: {fix}"
            if not await _is_unpacked(params, index, depth, dest, ctx):
                raise ModuleError(message, obstacle=archive.name)
            ctx.warn(Warn.FILES_STRIPPED.saying(message))
            return


async def _is_unpacked(
    params: ArchiveParams, index: Index, depth: int, dest: Tree, ctx: TaskContext
) -> bool:
    """Return whether ``dest`` has all of the archive's files, without ``depth`` leading folders."""
    spared = Excludes([*params.exclude, *keep_patterns(params.keep, params.dest)])
    files = {
        name: member.sha256
        for source, member in index.items()
        if member.kind == "file" and (name := split_name(source, depth)[1])
        if not spared.covers(name)
    }
    if not files.keys() <= dest.entries.keys():
        return False
    await fill_digests(dest, list(files), ctx)
    return all(dest.entries[name].sha256 == sha256 for name, sha256 in files.items())


def _goal(params: ArchiveParams, archive: Archive, index: Index) -> Goal:
    def select(dest: Tree) -> Items:
        try:
            return _select_members(params, index, dest)
        except ValueError as exc:
            message = f"cannot unpack {archive.name}: {exc}"
            raise ModuleError(message, obstacle=archive.name) from exc

    keep, build = keep_patterns(params.keep, params.dest), archive.name if params.build else ""
    return Goal(
        params.dest,
        select,
        params.exclude,
        keep,
        params.delete,
        params.app,
        build,
        archive.name,
        is_archive=True,
    )


def _trial(machine: Machine) -> Trial:
    """A zip file in the temporary folder."""
    packed, buffer = machine.path("archive.zip"), BytesIO()
    with ZipFile(buffer, "w") as archive:
        archive.writestr(ZipInfo("file.txt"), "1")
    unpack = ("archive", {"remote_src": packed, "dest": machine.path("unpacked")})
    return Trial([("file", {"dest": packed, "content": buffer.getvalue()}), unpack])


def _effects(args: Args) -> Effects:
    dest = args.get("dest")
    touches = (
        on_path("writes", dest)
        + on_path("replaces" if args.get("delete") is True else "edits", dest, excludes(args))
        + on_path("reads", args.get("remote_src"))
        + on_path("tests", path_in(dest, args.get("creates")))
    )
    claims = claims_on(args, "path", "dest") + deletion_claims(args)
    return Effects(
        touches,
        claims=claims,
        guard_path=guard_path_of(args),
        may_delete_in=build_folder(args),
        mirrors=mirrored_source(args),
    )


def _intent(args: Args) -> str:
    archive = args.get("src") or args.get("remote_src")
    deletion = " and delete the rest there" if args.get("delete") else ""
    return with_permissions(f"unpack {archive} to {args.get('dest')}{deletion}", args)


def _shares_work(_params: Args) -> bool:
    """An archive is read once for all targets."""
    return True


BUILTIN = Builtin(
    ArchiveParams,
    ByRuntime(ArchiveModule(), "archive"),
    Requirements(runtimes=EVERYWHERE),
    stages=True,
    sources=SourceParams(("src",)),
    category="files",
    effects=_effects,
    intent=_intent,
    creates_files=True,
    shares_work=_shares_work,
    elevation=in_protected_folder("dest"),
    ansible={"unarchive unzip": "{src: player.zip, dest: /opt/player}"},
    param_hints={"delete_archive": "remove it: later runs compare the folder with the archive"},
    trial=_trial,
    spares_owned_files=True,
)
