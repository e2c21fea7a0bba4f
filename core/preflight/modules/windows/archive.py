"""``archive`` on Windows."""

from __future__ import annotations

from preflight.errors import ModuleError
from preflight.interfaces.module import Args, TaskContext
from preflight.module_support.params import bind, reject_permissions
from preflight.modules.archive import ArchiveModule, ArchiveParams, ArchiveState
from preflight.modules.windows.support.scripted import script
from preflight.transfers.deletion import expect_drive
from preflight.transfers.folders import batches


class WindowsArchive(ArchiveModule):
    """Unpacks into a folder, whose new files inherit its permissions."""

    def bind(self, args: Args) -> ArchiveParams:
        params = bind(args, ArchiveParams)
        reject_permissions(params)
        if params.delete or params.build:
            expect_drive(params.dest)
        return params

    async def extract(self, state: ArchiveState, staging: str, ctx: TaskContext) -> None:
        """Unpack a zip file with .NET, which may decode the names differently."""
        files = [
            {"position": state.members[part.source].position, "part": part.name}
            for part in state.folder.plan.files
        ]
        for batch in batches(files):
            result = await ctx.call(
                script("unzip"), {"path": state.archive.path, "staging": staging, "files": batch}
            )
            if result["error"]:
                raise ModuleError(
                    f"Windows cannot read the archive as a zip file: {result['error']}"
                )


MODULE = WindowsArchive()
