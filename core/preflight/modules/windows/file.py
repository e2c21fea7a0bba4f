"""``file`` on Windows."""

from __future__ import annotations

import msgspec

from preflight.interfaces.module import Args, TaskContext
from preflight.modules.file import EMPTY, DesiredFile, FileModule
from preflight.modules.support.base import Applied, Diff
from preflight.modules.support.content import put_content
from preflight.modules.support.inspection import PathState
from preflight.modules.support.params import invalid, unsupported_on_windows
from preflight.modules.support.target_files import remove_leftover
from preflight.modules.support.validator import expect_valid
from preflight.modules.windows.support.access import diff_access, grants
from preflight.modules.windows.support.scripted import script
from preflight.modules.windows.target_files import inspect_file


class WindowsFile(FileModule):
    """Writes or removes a file, which inherits the permissions of its folder."""

    def bind(self, args: Args) -> DesiredFile:
        file = super().bind(args)
        if file.path.endswith("\\"):
            raise invalid(f"dest {file.path!r} is a folder path: add the file name")
        reject_permissions(file.params)
        return file

    async def inspect(self, file: DesiredFile, ctx: TaskContext) -> PathState:
        return await inspect_file(
            file.path,
            file.content.sha256 if file.content else "",
            ctx,
            file.known_digest(ctx),
            file.params.access,
        )

    def diff(self, file: DesiredFile, state: PathState) -> Diff:
        diff = super().diff(file, state)
        if file.params.ensure == "absent":
            return diff
        changes = diff.changes + diff_access(file.path, file.params.access, state.rights)
        return msgspec.structs.replace(diff, changes=changes)

    async def change(
        self, file: DesiredFile, state: PathState, diff: Diff, ctx: TaskContext
    ) -> Applied[PathState]:
        """Write the file atomically, or remove it."""
        if not file.resumes(diff):
            await remove_leftover(state, ctx)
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


MODULE = WindowsFile()
