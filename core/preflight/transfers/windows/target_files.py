"""Operations on single files on Windows targets."""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from preflight.interfaces.module import TaskContext
from preflight.interfaces.resources import path_resource
from preflight.interfaces.target import Call, ExecResult
from preflight.module_support.params import Access
from preflight.module_support.paths.inspection import MAX_SHOWN_BYTES, PathState
from preflight.module_support.web.http import Request, Response
from preflight.module_support.windows.access import grants
from preflight.module_support.windows.loading import convert_result
from preflight.module_support.windows.processes import run_program
from preflight.notes.paths import UrlNote
from preflight.transfers.digests import remember_digest
from preflight.transfers.windows.scripted import script


class _Inspection(msgspec.Struct, frozen=True, kw_only=True):
    """The result of the inspection script."""

    path: str
    kind: str
    sha256: str = ""
    signature: str = ""
    url_digest: str = ""
    is_empty: bool = False
    size: int = 0
    content: bytes | None = None
    private: bool = False
    staging_folders: tuple[str, ...] = ()
    free_bytes: int | None = None
    rights: dict[str, tuple[int, int]] = {}


async def inspect_file(path: str, sha256: str, ctx: TaskContext) -> PathState:
    """Inspect ``path``, and its content if ``sha256`` is expected."""
    return parse_inspection(path, await ctx.call(*inspection_of(path, sha256)), ctx)


def inspection_of(
    path: str,
    sha256: str,
    known: tuple[str, str] | None = None,
    access: Access | None = None,
    *,
    only_access: bool = False,
    free_space: bool = False,
    url: UrlNote | None = None,
) -> Call:
    query = {
        "path": path,
        "sha256": sha256,
        "max_bytes": MAX_SHOWN_BYTES,
        "known": known,
        "grants": grants(access or {}),
        "only": only_access,
        "free_space": free_space,
        "url": url._asdict() if url else None,
    }
    return Call(script("file-check"), query)


def parse_inspection(path: str, answer: dict[str, object], ctx: TaskContext) -> PathState:
    file = convert_result("file", answer, _Inspection)
    remember_digest(path, file.signature, file.sha256, ctx)
    return PathState(
        kind=file.kind,
        real_path=file.path,
        resources=(path_resource(file.path, windows=True),),
        sha256=file.sha256,
        url_digest=file.url_digest,
        is_empty=file.is_empty,
        size=file.size,
        content=file.content,
        private=file.private,
        free_bytes=file.free_bytes,
        rights=file.rights,
        staging_folders=file.staging_folders,
    )


class WindowsFiles:
    """Implements :class:`TargetFiles` with PowerShell."""

    async def inspect(
        self,
        path: str,
        sha256: str,
        known: tuple[str, str] | None,
        _: str,
        url: UrlNote | None,
        ctx: TaskContext,
        /,
    ) -> PathState:
        answer = await ctx.call(*inspection_of(path, sha256, known, url=url))
        return parse_inspection(path, answer, ctx)

    async def save(self, path: str, folder: str, ctx: TaskContext) -> str:
        return str(
            (await ctx.call(script("file-backup"), {"path": path, "folder": folder}))["path"]
        )

    async def run(self, argv: Sequence[str], ctx: TaskContext) -> ExecResult:
        return await run_program(argv[0], argv[1:], ctx)

    async def send(self, request: Request, ctx: TaskContext) -> Response:
        params = request._asdict()
        params["headers"] = [f"{name}:{value}" for name, value in request.headers.items()]
        return msgspec.convert(await ctx.call(script("http-get"), params), Response)
