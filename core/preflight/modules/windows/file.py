"""``file`` on Windows."""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from preflight.interfaces.effects import CHANGES_ANYTHING, Touch
from preflight.interfaces.module import Args, TaskContext
from preflight.interfaces.target import Call
from preflight.module_support.base import Applied, Diff
from preflight.module_support.params import invalid, unsupported_on_windows
from preflight.module_support.paths.inspection import PathState
from preflight.module_support.windows.access import access_steps, diff_access
from preflight.modules.file import EMPTY, DesiredFile, FileModule, folder_path_advice
from preflight.modules.windows.support.scripted import script
from preflight.redaction import has_secret, readable_secret_warning
from preflight.transfers.content import put_content
from preflight.transfers.staging import with_sent
from preflight.transfers.target_files import remove_leftover
from preflight.transfers.validator import expect_valid
from preflight.transfers.windows.target_files import inspection_of, parse_inspection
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

    def warnings(
        self, file: DesiredFile, state: PathState, diff: Diff, ctx: TaskContext
    ) -> Sequence[NamedWarning]:
        warnings = list(super().warnings(file, state, diff, ctx))
        is_exposed = not (state.private or file.params.only_access)
        # An earlier task of a dry run may restrict the folder.
        is_written = diff.steps.get("write") and not ctx.unapplied
        if is_written and is_exposed and has_secret((file.content or EMPTY).data or b"", ctx):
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
        steps = access_steps(file.params.access, state.rights, only=file.params.only_access)
        if diff.steps.get("write"):
            await expect_valid(file.params.validate, state.real_path, file.content or EMPTY, ctx)
            content, then = file.content_to_write(state), _inspection(file, ctx)
            answer, sent = await put_content(
                state.real_path, content, None, ctx, then="" if steps["grants"] else then, old=state
            )
            message = with_sent(message, sent)
            if isinstance(answer, dict) and answer.get("sha256") == content.sha256:
                return Applied(state=parse_inspection(file.path, answer, ctx), message=message)
        if steps["grants"]:
            await ctx.call(script("grant-access"), {"path": state.real_path, **steps})
        return Applied(message=message)


def _inspection(file: DesiredFile, ctx: TaskContext) -> Call:
    return inspection_of(
        file.path,
        file.content.sha256 if file.content else "",
        file.known_digest(ctx),
        file.params.access,
        only_access=file.params.only_access,
        free_space=file.checks_space(ctx),
    )


def reject_permissions(params: msgspec.Struct) -> None:
    """Raise if the params set a POSIX mode, owner or group."""
    for name in ("mode", "owner", "group"):
        if getattr(params, name, None) is not None:
            raise unsupported_on_windows(name)


MODULE = WindowsFile()
