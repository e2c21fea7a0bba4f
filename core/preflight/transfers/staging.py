"""Assemble files in a hidden folder on the target, across lost connections and runs.

A staged file is named after its content, so its length is all that an upload needs to resume.
Nothing leaves the folder before its checksum is verified. That includes the
files that ``delta/`` builds from what the target already has, and ``small_files.py``.
``staged_names.py`` explains how several checkouts share the folder.

``sync`` and ``archive`` use :class:`Staging`, and single large files use :func:`upload_file`.
:meth:`Staging.fill` repeats one attempt until all files are verified: remove stale files, send what
is missing, and compare the checksums. After a lost connection it tries again, until it has made no
progress for ``RECONNECT_S``.

A :class:`Part` is a file to stage, or the rest of one. ``lengths`` maps each staged name to the
number of bytes that have arrived. A *trace* marks that another run has updated the destination.
"""

from __future__ import annotations

import asyncio
import hashlib
import math
import ntpath
import posixpath
import time
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, cast

from preflight.advice import Advice
from preflight.errors import ModuleError, PreflightError, TargetUnreachable
from preflight.interfaces.module import TaskContext
from preflight.interfaces.transfers import (
    CONNECTION_LOST,
    Meter,
    Part,
    Savings,
    StagingTarget,
)
from preflight.module_support.by_runtime import is_windows
from preflight.module_support.paths.inspection import PathState
from preflight.system.cancellation import unwrap_exception_group
from preflight.system.listing import first_few
from preflight.system.threads import run_in_thread
from preflight.text import format_bytes
from preflight.transfers.delta.bases import SMALL_BYTES, OldFiles
from preflight.transfers.digests import remember_digest
from preflight.transfers.excludes import Excludes
from preflight.transfers.listed_files import ListedFile, expect_unwritten
from preflight.transfers.lost_scripts import LostScripts
from preflight.transfers.reconnecting import reconnecting
from preflight.transfers.staged_names import StagedNames, is_trace, top_of
from preflight.transfers.tree import STAGING_NAME, Entry, Tree, folders_above

if TYPE_CHECKING:
    from preflight.transfers.delta.sender import Sender
    from preflight.transfers.folders import Folders
    from preflight.transfers.posix import PosixFolders

RECONNECT_S = 120.0
"""The time for which a transfer keeps reconnecting without making progress."""

_NAMED_FOLDERS = 5
_MAX_FILES_AT_ONCE = 32
_MAX_PAUSE_S = 15.0
_COPY_BYTES = 64 * 1024 * 1024  # copied on the target between two updates of the progress
_DISK_BLOCK_BYTES = 4096
_NOTED_BYTES = 1024 * 1024  # the operator is told when this much staged data is given up
_FULL_BYTES = 1024 * 1024  # a disk with less free space counts as full


class OvertakenError(ModuleError):
    """Another run has changed the destination during an upload, so the plan is out of date."""


def _posix_folders(ctx: TaskContext) -> PosixFolders:
    from preflight.transfers.posix import PosixFolders  # a small file does not need it

    return PosixFolders(ctx)


def folders_of(ctx: TaskContext) -> Folders:
    """Return the folder operations for the task's target."""
    if not is_windows(ctx):
        return _posix_folders(ctx)
    from preflight.transfers.windows.folders import WindowsFolders

    return WindowsFolders(ctx)


def staged_name(name: str, sha256: str) -> str:
    """Return the name under which one version of a file is staged."""
    return hashlib.sha256(ascii((name, sha256)).encode()).hexdigest()[:16]


def split_path(path: str, ctx: TaskContext) -> tuple[str, str]:
    """Split a path on the target into its folder and name."""
    return (ntpath if is_windows(ctx) else posixpath).split(path)


def staging_beside(path: str, ctx: TaskContext) -> str:
    """Return the path of the staging folder for a single file."""
    folder, name = split_path(path, ctx)
    return posixpath.join(folder, staging_name(name))


def staging_name(name: str) -> str:
    """Return the name of the staging folder for the single file ``name``."""
    return f"{STAGING_NAME}-{staged_name(name, '')[:8]}"


def for_later(
    staged: Tree, names: StagedNames, postponed: frozenset[str], used: Iterable[str]
) -> set[str]:
    """Return the entries of a staging folder that wait for a later update, ours or another's."""
    waiting = names.awaited(staged) | (staged.entries.keys() & postponed)
    taken = set(map(top_of, used))
    return {name for name in waiting if top_of(name) not in taken}


def disk_bytes(sizes: Iterable[int]) -> int:
    """Return the space that files of these sizes take, in whole blocks."""
    return sum(math.ceil(size / _DISK_BLOCK_BYTES) for size in sizes) * _DISK_BLOCK_BYTES


def expect_space(path: str, needed_bytes: int, free_bytes: int | None, advice: str = "") -> None:
    """Raise if the disk is known to be too full."""
    if free_bytes is not None and needed_bytes > free_bytes:
        sizes = f"{format_bytes(needed_bytes)} needed, {format_bytes(free_bytes)} free"
        advice = advice or "free up space on the target first"
        raise ModuleError(f"No space left for {path}: {sizes}; {advice}")


def unfinished_uploads(folder: Tree, own: str = STAGING_NAME) -> str:
    """Return advice that names the other staging folders. Their tasks may still need them."""
    paths = [
        posixpath.join(folder.root, name)
        for name in sorted(folder.entries)
        if name != own and posixpath.basename(name).startswith(STAGING_NAME)
    ]
    advice = "free up space, such as these unfinished uploads if no task needs them any more"
    return f"{advice}: {first_few(paths, _NAMED_FOLDERS)}" if paths else ""


def with_sent(message: str, sent_bytes: int | None) -> str:
    """Add to a task's result how much has crossed the line."""
    return message if sent_bytes is None else f"{message}, {format_bytes(sent_bytes)} sent"


async def upload_file(
    path: str,
    source: str,
    size: int,
    sha256: str,
    ctx: TaskContext,
    *,
    mode: int | None,
    remote: bool = False,
    old: PathState | None = None,
    listed: ListedFile | None = None,
) -> int | None:
    """Replace the ``old`` file at ``path`` by a resumable upload, or a copy of a ``remote`` source.

    Returns the value for :func:`with_sent`.
    """
    real_path = path
    if old and old.real_path and not is_windows(ctx):
        real_path = old.real_path
    elif not is_windows(ctx):
        real_path = await reconnecting(lambda ctx: _posix_folders(ctx).follow_link(path), ctx)
    staging = staging_beside(real_path, ctx)
    part = Part(staged_name(split_path(real_path, ctx)[1], sha256), source, size)
    old_files = _as_old_files(old, part, ctx) if old else None
    staged = await Staging(path, staging, {part: sha256}, ctx, remote=remote, old=old_files).fill()
    if listed:
        await expect_unwritten([listed])
    await ctx.pipeline.after_upload()
    if is_windows(ctx):
        await folders_of(ctx).commit_file(path, staged.root, part, mode)
    else:  # the file has just been verified, so it need not be read again
        signature = await _posix_folders(ctx).commit_and_sign(path, staged, part, mode)
        remember_digest(path, signature, sha256, ctx)
    return staged.sent_bytes


async def estimate_file(
    source: str, size: int, sha256: str, old: PathState, ctx: TaskContext
) -> Savings | None:
    """Return what :func:`upload_file` would save, if there can be an old version."""
    part = Part(staged_name("", sha256), source, size)
    old_files = _as_old_files(old, part, ctx)
    if not (old.sha256 or old_files.may_have_relatives):
        return None
    return await estimate({part: sha256}, old_files, {}, ctx)


async def estimate(
    files: Mapping[Part, str], old: OldFiles, lengths: Mapping[str, int], ctx: TaskContext
) -> Savings | None:
    """Return what :class:`Staging` would save beyond the ``lengths`` that need no upload."""
    from preflight.transfers.arrived import Arrived  # few runs need these
    from preflight.transfers.delta.estimate import estimate_savings
    from preflight.transfers.delta.planner import Planner

    async def read(ctx: TaskContext) -> Savings | None:
        return await estimate_savings(Planner(files, old, folders_of(ctx), ctx), Arrived(lengths))

    return await reconnecting(read, ctx)


def _as_old_files(old: PathState, part: Part, ctx: TaskContext) -> OldFiles:
    folder, name = split_path(old.real_path, ctx)
    dest = Tree(root=folder)
    if old.sha256:  # a POSIX check does not report the size, which only helps to choose a file
        dest.entries[name] = Entry(kind="file", size=old.size or part.size, sha256=old.sha256)
    is_new_name = old.kind == "missing" and not old.missing_parents
    return OldFiles(dest, {name: part.name}, may_have_relatives=is_new_name)


class Staging:
    """The staging ``folder`` for ``dest``. ``files`` maps whole files to their SHA-256.

    Their sources are on the controller, or with ``remote`` on the target. With ``old``, only what
    the destination lacks is sent. The ``postponed`` files and the uploads of other checkouts stay,
    unless their space is needed.
    """

    def __init__(
        self,
        dest: str,
        folder: str,
        files: Mapping[Part, str],
        ctx: TaskContext,
        *,
        remote: bool = False,
        old: OldFiles | None = None,
        postponed: frozenset[str] = frozenset(),
    ) -> None:
        from preflight.transfers.small_files import places_in_groups  # a check does not need it

        self._postponed = postponed
        self._names = old.staged_names if old else None
        self._has_begun = False
        self._dest = dest
        self._folder = folder
        self._places = places_in_groups(files, old) if old and not remote else {}
        if old and (places := self._places):
            files = {p._replace(name=places.get(p.name, p.name)): sha for p, sha in files.items()}
            old = old._replace(moves={path: places.get(n, n) for path, n in old.moves.items()})
        self._files = files
        self._lost_scripts = LostScripts(ctx)
        self._ctx = ctx = self._lost_scripts.ctx
        self._remote = remote
        self._folders = folders_of(ctx)
        self._peak_done_bytes = 0
        self._failing_since: float | None = None
        self._total_bytes = sum(part.size for part in files)
        self._sender: Sender | None = None
        crosses_line = ctx.is_remote and not remote
        self._old = old if crosses_line else None
        self._may_send_at_once = bool(
            self._old
            and self._old.dest.has_gzip
            and STAGING_NAME not in self._old.dest.entries
            and not is_windows(ctx)
            and 0 < len(files) <= _MAX_FILES_AT_ONCE
            and self._total_bytes < SMALL_BYTES
        )
        if self._old and self._total_bytes >= SMALL_BYTES:
            from preflight.transfers.delta import sender  # few runs need it

            self._sender = sender.Sender(files, self._old, self._folders, ctx)

    async def fill(self) -> Tree:
        """Transfer and verify all files, and return the listing of the folder."""
        with self._lost_scripts.held(), self._ctx.transfer(self._dest) as meter:
            meter.total_bytes = self._total_bytes
            while True:
                try:
                    if staged := await self._attempt(meter):
                        break
                except PreflightError as exc:
                    if exc.reason not in CONNECTION_LOST:
                        await self._look_into_failure()
                        raise
                    meter.is_preparing = False
                    await self._back_off(exc)
        self._expect_undisturbed(staged)
        staged.sent_bytes = meter.uploaded_bytes if self._sender else None
        staged.places = self._places
        return staged

    async def _look_into_failure(self) -> None:
        """Relieve a full disk, and raise a clearer error if another run is the cause."""
        try:
            staged = await self._folders.scan(self._folder)
        except PreflightError:
            return
        await self._relieve_full_disk(staged)
        if self._has_begun:
            self._expect_undisturbed(staged)

    def _expect_undisturbed(self, staged: Tree) -> None:
        """Raise if another run has removed the staging folder, or updated the destination."""
        if not staged.exists:
            raise ModuleError(
                f"{self._folder} was removed during the upload, probably by another run that has "
                f"updated {self._dest}: apply again"
            )
        if self._names and self._names.has_new_trace(staged):
            raise OvertakenError(
                f"another run has updated {self._dest} during the upload, so this task has "
                "replaced nothing: get that run's changes, as with git pull, and apply again; "
                "what has arrived is not sent twice"
            )

    async def _relieve_full_disk(self, staged: Tree) -> None:
        """After a failure with under 1 MiB free, remove the staged data, which fills the disk."""
        with suppress(PreflightError):
            if staged.entries and staged.free_bytes is not None and staged.free_bytes < _FULL_BYTES:
                await self._folders.discard(staged.root, list(staged.entries))
                parent, name = split_path(staged.root, self._ctx)
                await self._folders.discard(parent, [name])

    async def _back_off(self, error: PreflightError) -> None:
        """Wait before the next attempt, or raise if it is time to give up."""
        if self._failing_since is None:
            self._failing_since = time.monotonic()
            self._ctx.report_progress(
                "the connection was lost: reconnecting to resume the transfer"
            )
        elapsed_s = time.monotonic() - self._failing_since
        if elapsed_s >= RECONNECT_S:
            message = f"the transfer to {self._dest} was interrupted, and resumes in the next run"
            raise TargetUnreachable(f"{message}: {error.message}") from error
        await asyncio.sleep(min(elapsed_s, _MAX_PAUSE_S))

    async def _attempt(self, meter: Meter) -> Tree | None:
        """Send the missing data. Return ``None`` if damaged files must be sent again."""
        folders = self._folders
        self._has_begun = False
        if staged := await self._send_at_once(meter):
            return staged
        before = await self.open()
        lengths = {name: entry.size for name, entry in before.entries.items()}
        missing = _unsent(self._files, lengths)
        sizes = [part.size - part.offset for part in missing]
        meter.resume(lengths)
        meter.expect(sum(sizes))
        payloads = self._sender.own_payloads(lengths) if self._sender else []
        payload_bytes = sum(lengths[name] for name in payloads)
        staged_bytes = self._total_bytes - sum(sizes) + payload_bytes
        # Any progress restarts the time limit for reconnecting.
        if staged_bytes > self._peak_done_bytes:
            self._peak_done_bytes, self._failing_since = staged_bytes, None
        await self._expect_space(before, disk_bytes(sizes) - payload_bytes)
        self._has_begun = True
        if self._remote:
            await self._copy(before.root, missing, meter)
        else:
            await self._send(before.root, lengths, meter, has_gzip=before.has_gzip)
        with unwrap_exception_group():
            async with asyncio.TaskGroup() as group:
                if self._sender:  # the controller is idle while the target hashes
                    group.create_task(self._sender.prepare_lists())
                expected = {part.name: sha256 for part, sha256 in self._files.items()}
                staged, digests = before, list[str]()
                if expected:
                    staged, digests = await folders.read_back(before.root, expected)
        damaged = [
            part
            for part, digest in zip(self._files, digests, strict=True)
            if digest != self._files[part]
        ]
        if not damaged:
            if self._sender:
                await self._sender.store_lists()
            return staged
        # Try again if the damage may come from a patch or copy, or from the data of an earlier
        # attempt. A file that this attempt has sent whole would only be wrong again.
        await folders.discard(staged.root, [part.name for part in damaged])
        self._peak_done_bytes = 0
        if self._sender and self._sender.give_up():
            return None
        for part in damaged:
            if part.name not in before.entries:
                raise ModuleError(
                    f"{part.source} changed while it was sent, or arrived damaged: "
                    f"{Advice.SEND_WHEN_WRITTEN}"
                )
        self._ctx.report_progress(
            "the data of an interrupted transfer was damaged: sending it again"
        )
        return None

    async def _send_at_once(self, meter: Meter) -> Tree | None:
        """Stage a few small files in one request, or return ``None`` to take the usual steps."""
        from preflight.transfers.small_files import small_archive

        is_first_try, self._may_send_at_once = self._may_send_at_once, False
        if not (
            is_first_try and (archive := await run_in_thread(partial(small_archive, self._files)))
        ):
            return None
        expected = {part.name: sha256 for part, sha256 in self._files.items()}
        with meter.uploading(list(self._files)):
            await meter.admit(len(archive))
            staged = await _posix_folders(self._ctx).stage_archive(self._folder, archive, expected)
        if staged:
            meter.expect(0)
        return staged

    async def _expect_space(self, staged: Tree, needed_bytes: int) -> None:
        if staged.free_bytes is None or needed_bytes <= staged.free_bytes:
            return
        parent, name = split_path(staged.root, self._ctx)
        if not staged.entries:
            await self._folders.discard(parent, [name])
        advice = ""
        with suppress(ModuleError):
            beside = await self._folders.scan(parent, Excludes([]), only=[name], in_use=True)
            advice = unfinished_uploads(beside, name)
        expect_space(self._dest, needed_bytes, staged.free_bytes, advice)

    async def open(self) -> Tree:
        """List the folder, after removing the files of other versions of the source."""
        staged = await self._folders.open_staging(self._folder)
        # Small files are staged in subfolders (small_files.py), which open_staging does not list.
        groups = {folder for place in self._places.values() for folder in folders_above(place)}
        if any(staged.entries[name].kind == "directory" for name in groups & staged.entries.keys()):
            staged = await self._folders.scan(staged.root)
        sizes = {part.name: part.size for part in self._files}
        kept = self._kept(staged)
        stale: list[str] = []
        for name, entry in staged.entries.items():
            if entry.kind == "file":
                can_resume = name in sizes and entry.size <= sizes[name]
            else:
                can_resume = entry.kind == "directory" and name in groups
            if not can_resume and name not in kept:
                stale.append(name)
        if not stale:
            return staged
        await self._folders.discard(staged.root, stale)
        if (size := sum(staged.entries[name].size for name in stale)) >= _NOTED_BYTES:
            self._ctx.report_progress(
                f"removed {format_bytes(size)} of an unfinished upload to {self._dest}, "
                "which this update does not need",
            )
        return await self._folders.scan(staged.root)

    def _kept(self, staged: Tree) -> set[str]:
        """Return the entries that stay although they are none of our files."""
        entries = staged.entries
        kept = set(filter(is_trace, entries))
        if self._sender:
            kept.update(self._sender.own_payloads(entries))
        lengths = {name: entry.size for name, entry in entries.items()}
        needed = disk_bytes(part.size - part.offset for part in _unsent(self._files, lengths))
        # Uploads for a later update stay only if this one fits next to them.
        if staged.free_bytes is None or needed <= staged.free_bytes:
            names = self._names or StagedNames()
            kept |= for_later(staged, names, self._postponed, (p.name for p in self._files))
        return kept

    async def _send(
        self, folder: str, lengths: Mapping[str, int], meter: Meter, *, has_gzip: bool
    ) -> None:
        """Stage the files from the controller: first what the sender can build, then the rest."""
        from preflight.transfers.arrived import Arrived  # a check does not need it
        from preflight.transfers.small_files import in_stream_order

        arrived = Arrived(lengths)

        async def upload(files: Iterable[Part]) -> None:
            parts = _unsent(files, arrived.lengths)
            to_gzip = set[Part]()
            if self._old and has_gzip:
                paths = {staged: path for path, staged in self._old.moves.items()}
                names = {part: paths[part.name] for part in parts}
                parts = in_stream_order(names)
                to_gzip = await self._to_gzip(names)
            parts = [part._replace(via_gzip=part in to_gzip) for part in parts]
            meter.expect(sum(part.size - part.offset for part in parts))
            if parts:
                target = cast("StagingTarget", self._ctx.target)
                with meter.uploading(parts):
                    await target.put_parts(folder, parts, become=self._ctx.become)
                arrived.record_complete(parts)
            if to_gzip:
                meter.expect(0)

        if self._sender:
            await self._sender.build(folder, arrived)
            # Content that occurs twice is uploaded once, and then copied on the target.
            if duplicates := self._sender.duplicates:
                await upload(part for part in self._files if part not in duplicates)
                await self._sender.copy_duplicates(folder, arrived)
        await upload(self._files)

    async def _to_gzip(self, names: Mapping[Part, str]) -> set[Part]:
        """Return the parts to send through gzip.

        If there are several small files, take them all, since at least their names and headers
        compress.
        """
        from preflight.transfers.small_files import parts_to_gzip

        small = {part for part in names if part.size < SMALL_BYTES}
        small = small if len(small) > 1 else set[Part]()
        if self._sender and not self._sender.may_compress:
            return small
        return small | await parts_to_gzip({p: name for p, name in names.items() if p not in small})

    async def _copy(self, folder: str, parts: Sequence[Part], meter: Meter) -> None:
        """Copy sources that are on the target, in batches so that the progress is updated."""
        start = size = 0
        for end, part in enumerate(parts, 1):
            size += part.size - part.offset
            if size >= _COPY_BYTES or end == len(parts):
                await self._folders.copy(folder, parts[start:end])
                meter.count(size)
                start, size = end, 0


def _unsent(files: Iterable[Part], lengths: Mapping[str, int]) -> list[Part]:
    """Return the remainder of each file that has not completely arrived."""
    return [rest for part in files if (rest := part.rest(lengths.get(part.name)))]
