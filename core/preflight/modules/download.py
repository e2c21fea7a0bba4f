"""The ``download`` module: fetch a URL into a file on the target."""

from __future__ import annotations

import math
import re
import secrets
from collections.abc import Sequence
from functools import partial
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.module import Args, Requirements, TaskContext
from preflight.interfaces.resources import Resource
from preflight.interfaces.transfers import Part
from preflight.modules.support.base import Applied, Diff, StateModule
from preflight.modules.support.builtin import Builtin
from preflight.modules.support.by_runtime import EVERYWHERE, ByRuntime
from preflight.modules.support.content import content_at, put_content
from preflight.modules.support.inspection import PathState, expect_file, expect_writable
from preflight.modules.support.params import (
    Account,
    Mode,
    Path_,
    Scalar,
    as_text,
    bind,
    parse_mode,
    refuse_windows_path,
)
from preflight.modules.support.permissions import Permissions
from preflight.modules.support.script_output import expect
from preflight.modules.support.target_files import (
    FILES,
    inspect_path,
    open_staging_beside,
    remove_staging,
)
from preflight.modules.support.transfer.http import (
    Request,
    display_url,
    fetch,
    normalize_url,
    send_from_controller,
)
from preflight.modules.support.transfer.scratch import shared_scratch
from preflight.modules.support.transfer.staging import folders_of, staged_name
from preflight.project.settings import Duration, parse_duration

_Checksum = Annotated[
    str,
    Meta(pattern=r"^(sha256:|SHA256:)?[0-9a-fA-F]{64}$", description="a SHA-256 of 64 hex digits"),
]


class DownloadParams(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Without ``checksum``, an existing file is kept. ``timeout`` is an idle timeout."""

    url: str
    dest: Path_
    checksum: _Checksum | None = None
    headers: dict[str, Scalar] = {}
    via: Literal["target", "controller"] = "target"
    timeout: Duration = "1m"
    mode: Mode | int | None = None
    owner: Account | None = None
    group: Account | None = None

    def __post_init__(self) -> None:
        if self.dest.endswith(("/", "\\")):
            raise ValueError(f"dest {self.dest!r} names a folder: add the file name")
        for name, value in self.request("").headers.items():
            if not re.fullmatch(r"[A-Za-z0-9_.-]+", name):
                raise ValueError(f"{name!r} is not a valid header name")
            if not (value.isascii() and value.isprintable()):
                raise ValueError(f"the header {name} must be one line of ASCII text")
        parse_mode(self.mode)

    @property
    def sha256(self) -> str:
        """The expected digest, or an empty string."""
        return (self.checksum or "").strip().lower().removeprefix("sha256:")

    @property
    def permissions(self) -> Permissions:
        """The desired mode, owner and group."""
        return Permissions.of(self.mode, self.owner, self.group)

    def request(self, path: str, offset: int = 0) -> Request:
        """Return the request that writes to ``path``."""
        headers = {name: as_text(value).strip() for name, value in self.headers.items()}
        timeout_s = max(1, math.ceil(parse_duration(self.timeout)))
        return Request(normalize_url(self.url), headers, timeout_s, path, offset)


class DownloadModule(StateModule[DownloadParams, PathState]):
    """Inspects only the file, so a check never contacts the server."""

    def bind(self, args: Args) -> DownloadParams:
        """Validate the params for a POSIX target."""
        params = bind(args, DownloadParams)
        refuse_windows_path("dest", params.dest)
        return params

    def title(self, params: DownloadParams) -> str:
        """Return the destination."""
        return params.dest

    def resources(self, _params: DownloadParams, state: PathState) -> Sequence[Resource]:
        """Return the destination, as written and as the target resolves it."""
        return state.resources

    async def inspect(self, params: DownloadParams, ctx: TaskContext) -> PathState:
        """Inspect the file."""
        guard = params.permissions.guard_script(ctx)
        return await inspect_path(params.dest, ctx, sha256=params.sha256, guard=guard)

    def diff(self, params: DownloadParams, state: PathState) -> Diff:
        """Compare existence, checksum and permissions."""
        path, missing = params.dest, state.kind == "missing"
        expect_file(path, state)
        outdated = missing or params.sha256 not in ("", state.sha256)
        changes = params.permissions.diff(path, state, replaced=outdated)
        if not outdated:
            return Diff(changes=changes)
        if not state.link:
            expect_writable(path, state)
        before = None if missing else f"sha256 {state.sha256}"
        after = f"sha256 {params.sha256}" if params.sha256 else "a downloaded file"
        return Diff(
            changes=[Change(path=path, before=before, after=after), *changes],
            steps={"fetch": True},
            message=f"{path} would be downloaded",
        )

    async def change(
        self, params: DownloadParams, state: PathState, diff: Diff, ctx: TaskContext
    ) -> Applied[PathState]:
        """Fetch and verify the file, move it into place, and set its permissions."""
        path, permissions = params.dest, params.permissions
        if diff.steps:
            if state.missing_parents:
                await permissions.create_parents(path, ctx)
            download = _via_target if params.via == "target" else _via_controller
            try:
                await download(params, state.real_path, ctx)
            except (ModuleError, OSError) as exc:
                cause = exc if isinstance(exc, ModuleError) else ModuleError(str(exc))
                # mask first: a truncated secret would no longer match
                url = display_url(ctx.mask(params.url))
                raise ModuleError(f"cannot download {url}: {cause.message}", cause.reason) from exc
        if script := permissions.apply_script(path):
            expect(await ctx.exec(script, short=True), f"cannot set the permissions of {path}")
        return Applied(message=f"downloaded {path}" if diff.steps else "")


async def _via_target(params: DownloadParams, path: str, ctx: TaskContext) -> None:
    """Download beside ``path``. Only a checksum makes it safe to resume a partial file."""
    folders, sha256 = folders_of(ctx), params.sha256
    staging, name = await open_staging_beside(path, ctx), staged_name("download", sha256)
    root, send = staging.root, partial(FILES.of(ctx).send, ctx=ctx)
    if stale := [other for other in staging.entries if other != name]:
        await folders.discard(root, stale)
    size = staging.entries[name].size if sha256 and name in staging.entries else 0
    resumable, restarted = bool(sha256), False
    try:
        while True:
            offset = size
            request = params.request(f"{root}/{name}", offset)
            error = await fetch(request, send, has_checksum=bool(sha256))
            entry = (await folders.scan(root)).entries.get(name)
            size = entry.size if entry else 0
            if error and resumable and size > offset:
                ctx.warn(f"resuming the download: {error}")
                continue
            if error:
                raise ModuleError(error)
            (actual,) = await folders.digests(root, [name], flush=True)
            if sha256 in ("", actual):
                break
            size = 0
            if restarted or not offset:
                raise _checksum_error(sha256, actual)
            restarted = True  # the earlier part may have been damaged
    except BaseException as exc:
        if not resumable or (isinstance(exc, ModuleError) and not size):
            await remove_staging(root, ctx)
        raise
    await folders.commit_file(path, root, Part(name, "", size), params.permissions.mode)


async def _via_controller(params: DownloadParams, path: str, ctx: TaskContext) -> None:
    async with shared_scratch(params.url, params.sha256, *params.headers.items()) as scratch:
        file = scratch.path / "download"
        async with scratch.lock:
            if not file.exists():
                unfinished = scratch.path / secrets.token_hex(8)
                request, has_checksum = params.request(str(unfinished)), bool(params.sha256)
                if error := await fetch(request, send_from_controller, has_checksum=has_checksum):
                    raise ModuleError(error)
                unfinished.replace(file)
        content = await content_at(file)
        if params.sha256 not in ("", content.sha256):
            raise _checksum_error(params.sha256, content.sha256)
        await put_content(path, content, params.permissions.mode, ctx)


def _checksum_error(expected: str, actual: str) -> ModuleError:
    return ModuleError(f"its SHA-256 is {actual}, expected {expected}: check url and checksum")


BUILTIN = Builtin(
    DownloadParams, ByRuntime(DownloadModule(), "download"), Requirements(runtimes=EVERYWHERE)
)
