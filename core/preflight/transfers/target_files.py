"""Inspect and stage single files on either kind of target.

While a transfer is incomplete, ``file`` and ``download`` keep their data next to ``dest``, in a
hidden folder ``.preflight-partial-…``. The next task for that ``dest`` removes this *leftover* if
it is no longer needed, and reports that as a change.
"""

from __future__ import annotations

import ntpath
import posixpath
import shlex
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Protocol

from preflight.errors import ModuleError, PreflightError, Reason
from preflight.events import Change
from preflight.interfaces.module import TaskContext
from preflight.interfaces.target import ExecResult
from preflight.module_support.by_runtime import is_windows
from preflight.module_support.params import is_windows_path
from preflight.module_support.paths.inspection import (
    PathState,
    expect_file,
    parse_path,
    path_script,
)
from preflight.module_support.script_output import expect
from preflight.system.cancellation import run_shielded
from preflight.transfers.content import Content
from preflight.transfers.digests import known_digest, remember_digest
from preflight.transfers.staging import (
    folders_of,
    split_path,
    staging_beside,
    staging_name,
)
from preflight.transfers.tree import Tree

if TYPE_CHECKING:
    from preflight.module_support.web.http import Request, Response
    from preflight.notes.paths import UrlNote

_CLEANUP_S = 15


class TargetFiles(Protocol):
    """The operations on single files that depend on the platform."""

    async def inspect(
        self,
        path: str,
        sha256: str,
        known: tuple[str, str] | None,
        guard: str,
        url: UrlNote | None,
        ctx: TaskContext,
        /,
    ) -> PathState:
        """Inspect a path; the arguments are those of :func:`path_script`."""
        ...

    async def save(self, path: str, folder: str, ctx: TaskContext) -> str:
        """Keep a file for 30 days in a new private ``folder``, and return the path of the copy."""
        ...

    async def run(self, argv: Sequence[str], ctx: TaskContext) -> ExecResult:
        """Run a program, streaming its output to the task."""
        ...

    async def send(self, request: Request, ctx: TaskContext) -> Response:
        """Send one HTTP request from the target."""
        ...


class _PosixFiles(TargetFiles):
    async def inspect(
        self,
        path: str,
        sha256: str,
        known: tuple[str, str] | None,
        guard: str,
        url: UrlNote | None,
        ctx: TaskContext,
        /,
    ) -> PathState:
        note = ""
        if url is not None:
            from preflight.notes.paths import url_script

            note = url_script(path, url)
        script = path_script(
            path,
            ctx,
            sha256=sha256,
            guard=guard,
            known=known,
            staging_folders=True,
            after_hash=note,
        )
        state = parse_path(path, await ctx.exec(script, short=True))
        if sha256 and state.kind == "file" and not (state.sha256 or state.unreadable):
            message = f"cannot hash {path}: sha256sum not found on the target: install it"
            raise ModuleError(message, Reason.MISSING_PREREQUISITE)
        remember_digest(path, state.signature, state.sha256, ctx)
        return state

    async def save(self, path: str, folder: str, ctx: TaskContext) -> str:
        from preflight.notes.paths import save_script

        result = await ctx.exec(save_script(path, folder))
        expect(result, f"cannot save the old {path} (to do without a copy, delete that file)")
        return result.text

    async def run(self, argv: Sequence[str], ctx: TaskContext) -> ExecResult:
        return await ctx.exec(f"PATH=$PATH:/usr/sbin:/sbin\n{shlex.join(argv)}", stream=True)

    async def send(self, request: Request, ctx: TaskContext) -> Response:
        from preflight.module_support.web.http import send_with_curl

        return await send_with_curl(request, ctx)


def files_of(ctx: TaskContext) -> TargetFiles:
    """Return the file operations for the task's target."""
    if not is_windows(ctx):
        return _PosixFiles()
    from preflight.transfers.windows.target_files import WindowsFiles

    return WindowsFiles()


async def inspect_path(
    path: str, ctx: TaskContext, *, sha256: str = "", guard: str = "", url: UrlNote | None = None
) -> PathState:
    """Inspect a path. If ``sha256`` is expected, also hash it or reuse its remembered digest."""
    known = known_digest(path, ctx) if sha256 else None
    return await files_of(ctx).inspect(path, sha256, known, guard, url, ctx)


async def remote_content(path: str, ctx: TaskContext) -> Content:
    """Hash the file on the target that a ``remote_src`` param names."""
    if any(change.path == path for change in ctx.unapplied):
        raise ModuleError(f"an earlier task writes {path}")
    state = await inspect_path(path, ctx, sha256="unknown")
    if state.kind == "missing" and not state.unreadable:
        hint = "check the path"
        raise ModuleError(f"remote_src {path} was not found on the target: {hint}")
    if state.kind == "directory":
        message = f"remote_src {path} is a folder: specify a file, or use the 'sync' module"
        raise ModuleError(message, obstacle=path)
    expect_file(path, state)
    size = state.size if state.content is None else len(state.content)
    if size is None:
        result = await ctx.exec(f"wc -c <{shlex.quote(state.real_path)}")
        expect(result, f"cannot inspect {path}")
        size = int(result.text)
    content = Content(
        sha256=state.sha256, size=size, remote_path=state.real_path, private=state.private
    )
    return content if state.mode < 0 else content.with_source_mode(state.mode, state.content)


async def open_staging_beside(path: str, ctx: TaskContext) -> Tree:
    """Create and list the staging folder for the file at a real path."""
    return await folders_of(ctx).open_staging(staging_beside(path, ctx))


def has_leftover(state: PathState) -> bool:
    """Return whether an interrupted transfer to the inspected file has left its staging folder."""
    if not any(state.staging_folders):
        return False
    paths = ntpath if is_windows_path(state.real_path) else posixpath
    return staging_name(paths.basename(state.real_path)) in state.staging_folders


def diff_leftover(path: str, state: PathState) -> list[Change]:
    """Return the removal of such a folder, for a task that has nothing left to transfer."""
    change = Change.of(path, "unfinished transfer", before="partial data")
    return [change] if has_leftover(state) else []


async def remove_leftover(state: PathState, ctx: TaskContext) -> None:
    """Remove the staging folder of an interrupted transfer, if there is one."""
    if has_leftover(state):
        await remove_staging(staging_beside(state.real_path, ctx), ctx)


async def remove_staging(root: str, ctx: TaskContext) -> None:
    """Try to remove a staging folder, even during a cancel."""

    async def remove() -> None:
        folders, (parent, name) = folders_of(ctx), split_path(root, ctx)
        entries = (await folders.scan(root)).entries
        await folders.discard(parent, [name, *(f"{name}/{entry}" for entry in entries)])

    with suppress(PreflightError, TimeoutError):
        await run_shielded(remove(), within_s=_CLEANUP_S)
