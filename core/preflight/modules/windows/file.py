"""``file`` on Windows."""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from preflight.interfaces.module import Args, TaskContext
from preflight.modules.file import EMPTY, DesiredFile, FileModule, folder_path_advice
from preflight.modules.paths.inspection import PathState
from preflight.modules.support.base import Applied, Diff
from preflight.modules.support.params import invalid, unsupported_on_windows
from preflight.modules.transfers.content import put_content
from preflight.modules.transfers.staging import with_sent
from preflight.modules.transfers.target_files import remove_leftover
from preflight.modules.transfers.validator import expect_valid
from preflight.modules.windows.support.access import access_steps, diff_access
from preflight.modules.windows.support.scripted import script
from preflight.modules.windows.target_files import inspect_file
from preflight.redaction import readable_secret_warning
from preflight.warnings import NamedWarning


class WindowsFile(FileModule):
    """Writes or removes a file, which inherits the permissions of its folder."""

    def bind(self, args: Args) -> DesiredFile:
        file = super().bind(args)
        if file.path.endswith("\\"):
            raise invalid(f"dest {file.path!r} is a folder path: {folder_path_advice(file.params)}")
        reject_permissions(file.params)
        return file

    async def inspect_once(self, file: DesiredFile, ctx: TaskContext) -> PathState:
        return await inspect_file(
            file.path,
            file.content.sha256 if file.content else "",
            ctx,
            file.known_digest(ctx),
            file.params.access,
            only_access=file.params.only_access,
            free_space=file.checks_space(ctx),
        )

    def diff(self, file: DesiredFile, state: PathState) -> Diff:
        diff = super().diff(file, state)
        if file.params.ensure == "absent" or state.is_held_back:
            return diff
        access, only = file.params.access, file.params.only_access
        changes = diff.changes + diff_access(file.path, access, state.rights, only=only)
        return msgspec.structs.replace(diff, changes=changes)

    def warnings(
        self, file: DesiredFile, state: PathState, diff: Diff, ctx: TaskContext
    ) -> Sequence[NamedWarning]:
        warnings = list(super().warnings(file, state, diff, ctx))
        is_exposed = not (state.private or file.params.only_access)
        # An earlier task of a dry run may restrict the folder.
        if diff.steps.get("write") and ctx.used_secrets and is_exposed and not ctx.unapplied:
            warnings.append(readable_secret_warning(file.path, windows=True))
        return warnings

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
        message = f"{'changed' if state.exists else 'created'} {file.path}"
        if diff.steps.get("write"):
            await expect_valid(file.params.validate, state.real_path, file.content or EMPTY, ctx)
            _, sent = await put_content(
                state.real_path, file.content_to_write(state), None, ctx, old=state
            )
            message = with_sent(message, sent)
        steps = access_steps(file.params.access, state.rights, only=file.params.only_access)
        if steps["grants"]:
            await ctx.call(script("grant-access"), {"path": state.real_path, **steps})
        return Applied(message=message)


def reject_permissions(params: msgspec.Struct) -> None:
    """Raise if the params set a POSIX mode, owner or group."""
    for name in ("mode", "owner", "group"):
        if getattr(params, name, None) is not None:
            raise unsupported_on_windows(name)


MODULE = WindowsFile()
