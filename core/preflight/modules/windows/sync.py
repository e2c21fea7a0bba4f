"""``sync`` on Windows."""

from __future__ import annotations

from preflight.interfaces.module import Args, TaskContext
from preflight.interfaces.target import ExecResult
from preflight.module_support.params import bind, reject_permissions
from preflight.module_support.windows.processes import run_program
from preflight.modules.sync import SyncModule, SyncParams
from preflight.transfers.deletion import expect_drive


class WindowsSync(SyncModule):
    """Syncs a folder, whose new files inherit its permissions."""

    def bind(self, args: Args) -> SyncParams:
        params = bind(args, SyncParams)
        reject_permissions(params)
        if params.delete or params.build:
            expect_drive(params.dest)
        return params


async def run_launcher(verb: str, name: str, ctx: TaskContext) -> ExecResult:
    """Run ``preflight-app`` for the app whose files are swapped."""
    return await run_program("preflight-app", [verb, name], ctx, stream=False)


MODULE = WindowsSync()
