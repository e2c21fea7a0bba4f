"""``file`` on Windows."""

from __future__ import annotations

import msgspec

from preflight.interfaces.effects import CHANGES_ANYTHING, Touch
from preflight.interfaces.module import Args, TaskContext
from preflight.interfaces.target import Call
from preflight.module_support.base import Applied, Diff
from preflight.module_support.params import invalid, reject_permissions
from preflight.module_support.paths.inspection import PathState
from preflight.module_support.windows.access import access_steps, diff_access
from preflight.modules.file import DesiredFile, FileModule, folder_path_advice
from preflight.modules.windows.support.scripted import script
from preflight.transfers.target_files import remove_leftover
from preflight.transfers.windows.target_files import inspection_of, parse_inspection


class WindowsFile(FileModule):
    """Writes or removes a file, which inherits the permissions of its folder."""

    def bind(self, args: Args) -> DesiredFile:
        file = super().bind(args)
        if file.path.endswith("\\"):
            raise invalid(f"dest {file.path!r} is a folder path: {folder_path_advice(file.params)}")
        reject_permissions(file.params)
        return file

    async def inspect_once(self, file: DesiredFile, ctx: TaskContext) -> PathState:
        return parse_inspection(file.path, await ctx.call(*_inspection(file, ctx)), ctx)

    def diff(self, file: DesiredFile, state: PathState) -> Diff:
        diff = super().diff(file, state)
        if file.params.ensure == "absent" or state.is_held_back:
            return diff
        access, only = file.params.access, file.params.only_access
        changes = diff.changes + diff_access(file.path, access, state.rights, only=only)
        # The change also creates missing folders, so its footprint is the path, and not the name.
        only_creates = diff.footprint != CHANGES_ANYTHING and not access
        footprint = Touch("writes", state.resources[0]) if only_creates else CHANGES_ANYTHING
        return msgspec.structs.replace(diff, changes=changes, footprint=footprint)

    async def change(
        self, file: DesiredFile, state: PathState, diff: Diff, ctx: TaskContext
    ) -> Applied[PathState]:
        """Write the file atomically, or remove it."""
        file = file.resolved(state)
        if not file.resumes(diff):
            await remove_leftover(state, ctx)
        if file.params.ensure == "absent":
            await ctx.call(script("remove-file"), {"path": state.real_path})
            return Applied(message=f"removed {file.path}")
        steps = access_steps(file.params.access, state.rights, only=file.params.only_access)
        inspection = "" if steps["grants"] else _inspection(file, ctx)
        applied = await file.write(state).commit(ctx, inspection)
        if steps["grants"]:
            await ctx.call(script("grant-access"), {"path": state.real_path, **steps})
        return applied


def _inspection(file: DesiredFile, ctx: TaskContext) -> Call:
    return inspection_of(
        file.path,
        file.content.sha256 if file.content else "",
        file.known_digest(ctx),
        file.params.access,
        only_access=file.params.only_access,
        free_space=file.checks_space(ctx),
    )


MODULE = WindowsFile()
