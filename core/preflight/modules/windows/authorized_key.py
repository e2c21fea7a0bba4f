"""``authorized_key`` on Windows, for the default configuration of its OpenSSH server."""

from __future__ import annotations

import msgspec

from preflight.errors import ModuleError
from preflight.events import Change
from preflight.interfaces.module import TaskContext
from preflight.module_support.base import Applied, Diff
from preflight.module_support.params import invalid
from preflight.module_support.paths.inspection import ANY, PathState
from preflight.module_support.script_output import expect
from preflight.module_support.windows.accounts import GROUP_SIDS, SYSTEM_SID
from preflight.module_support.windows.processes import run_program
from preflight.modules.authorized_key import AuthorizedKeyModule, AuthorizedKeyParams, KeyFile
from preflight.modules.windows.support.scripted import run_check
from preflight.transfers.windows.target_files import inspect_file

_SYSTEM_AND_ADMINISTRATORS = (SYSTEM_SID, GROUP_SIDS["administrators"])


class _Location(msgspec.Struct, frozen=True, kw_only=True):
    """The key file, whether all administrators share it, and the SIDs that its ACL allows."""

    sid: str
    path: str
    shared: bool
    allowed: list[str]


class WindowsAuthorizedKey(AuthorizedKeyModule):
    """Edits the key file in the profile, or the one that all administrators share."""

    async def inspect(self, params: AuthorizedKeyParams, ctx: TaskContext) -> KeyFile:
        """Find and read the key file, and compare its ACL."""
        query = {"user": params.user, "path": params.path or ""}
        location = await run_check("authorized_key", query, _Location, ctx)
        path = location.path
        if not path:
            if params.ensure == "absent":
                return KeyFile("", PathState())
            if not location.sid:
                raise ModuleError(f"user {params.user} not found: create it first")
            raise ModuleError(f"{params.user} has no profile yet: log on once, or set path")
        if location.shared and params.exclusive and params.path is None:
            raise invalid(
                f"exclusive would remove the keys of all administrators: confirm with path: {path}"
            )
        file = await inspect_file(path, ANY, ctx)
        trusted = [*_SYSTEM_AND_ADMINISTRATORS, *([] if location.shared else [location.sid])]
        is_managed = params.ensure == "present" and (location.shared or params.path is None)
        if not is_managed or set(location.allowed) == set(trusted):
            return KeyFile(path, file)
        repair = ["/inheritance:r", "/grant:r", *(f"*{sid}:F" for sid in trusted)]
        if others := sorted(set(location.allowed) - set(trusted)):
            repair += ["/remove:g", *(f"*{sid}" for sid in others)]
        before = ", ".join(sorted(set(location.allowed))) or None
        change = Change.of(path, "access", before=before, after=", ".join(sorted(trusted)))
        return KeyFile(path, file, [change], repair)

    async def change(
        self, params: AuthorizedKeyParams, state: KeyFile, diff: Diff, ctx: TaskContext, /
    ) -> Applied[KeyFile]:
        """Write the file, and remove other accounts from its ACL so that sshd accepts it."""
        applied = await super().change(params, state, diff, ctx)
        if state.access:
            result = await run_program("icacls.exe", [state.path, *state.repair], ctx, stream=False)
            expect(result, f"cannot set the permissions of {state.path}")
        return applied


MODULE = WindowsAuthorizedKey()
