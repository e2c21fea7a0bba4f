"""``file`` on Windows."""

from __future__ import annotations

import msgspec

from preflight.interfaces.module import Args, TaskContext
from preflight.interfaces.resources import path_resource
from preflight.modules.file import EMPTY, DesiredFile, FileModule
from preflight.modules.support.base import Applied, Diff
from preflight.modules.support.content import put_content
from preflight.modules.support.inspection import MAX_SHOWN_BYTES, PathState
from preflight.modules.support.params import Access, invalid, unsupported_on_windows
from preflight.modules.support.transfer.digests import remember_digest
from preflight.modules.support.validator import expect_valid
from preflight.modules.windows.access import diff_access, grants
from preflight.modules.windows.scripted import run_check, script


class _Inspection(msgspec.Struct, frozen=True, kw_only=True):
    """The result of the inspection script."""

    path: str
    kind: str
    sha256: str = ""
    signature: str = ""
    size: int = 0
    content: bytes | None = None
    private: bool = False
    rights: dict[str, tuple[int, int]] = {}


class WindowsFile(FileModule):
    """Writes or removes a file, which inherits the permissions of its folder."""

    def bind(self, args: Args) -> DesiredFile:
        """Validate the params for a Windows target."""
        file = super().bind(args)
        if file.path.endswith("\\"):
            raise invalid(f"dest {file.path!r} is a folder path: add the file name")
        reject_permissions(file.params)
        return file

    async def inspect(self, file: DesiredFile, ctx: TaskContext) -> PathState:
        """Inspect the file."""
        return await inspect_file(
            file.path,
            file.content.sha256 if file.content else "",
            ctx,
            file.known_digest(ctx),
            file.params.access,
        )

    def diff(self, file: DesiredFile, state: PathState) -> Diff:
        """Compare existence, content and access."""
        diff = super().diff(file, state)
        if file.params.ensure == "absent":
            return diff
        changes = diff.changes + diff_access(file.path, file.params.access, state.rights)
        return msgspec.structs.replace(diff, changes=changes)

    async def change(
        self, file: DesiredFile, state: PathState, diff: Diff, ctx: TaskContext
    ) -> Applied[PathState]:
        """Write the file atomically, or remove it."""
        if file.params.ensure == "absent":
            await ctx.call(script("remove-file"), {"path": state.real_path})
            return Applied(message=f"removed {file.path}")
        if diff.steps.get("write"):
            await expect_valid(file.params.validate, state.real_path, file.content or EMPTY, ctx)
            await put_content(state.real_path, file.content or EMPTY, None, ctx)
        if missing := grants(file.params.access, state.rights):
            await ctx.call(script("grant-access"), {"path": state.real_path, "grants": missing})
        return Applied(message=f"{'changed' if state.exists else 'created'} {file.path}")


def reject_permissions(params: msgspec.Struct) -> None:
    """Raise if the params set a POSIX mode, owner or group."""
    for name in ("mode", "owner", "group"):
        if getattr(params, name, None) is not None:
            raise unsupported_on_windows(name)


async def inspect_file(
    path: str,
    sha256: str,
    ctx: TaskContext,
    known: tuple[str, str] | None = None,
    access: Access | None = None,
) -> PathState:
    """Inspect ``path``, and its content if ``sha256`` is expected and ``known`` is outdated."""
    query = {
        "path": path,
        "sha256": sha256,
        "max_bytes": MAX_SHOWN_BYTES,
        "known": known,
        "grants": grants(access or {}),
    }
    file = await run_check("file", query, _Inspection, ctx)
    remember_digest(path, file.signature, file.sha256, ctx)
    return PathState(
        kind=file.kind,
        real_path=file.path,
        resources=(path_resource(file.path, windows=True),),
        sha256=file.sha256,
        size=file.size,
        content=file.content,
        private=file.private,
        rights=file.rights,
    )


MODULE = WindowsFile()
