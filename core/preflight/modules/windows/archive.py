"""``archive`` on Windows."""

from __future__ import annotations

from collections.abc import Mapping

from preflight.errors import ModuleError
from preflight.interfaces.module import Args, TaskContext
from preflight.modules.archive import ArchiveModule, ArchiveParams
from preflight.modules.support.params import bind
from preflight.modules.support.transfer.folders import batches
from preflight.modules.windows.file import reject_permissions
from preflight.modules.windows.support.scripted import script


class WindowsArchive(ArchiveModule):
    """Unpacks into a folder, whose new files inherit its permissions."""

    def bind(self, args: Args) -> ArchiveParams:
        """Validate the params for a Windows target."""
        params = bind(args, ArchiveParams)
        reject_permissions(params)
        return params

    async def extract(
        self, archive: str, staging: str, files: Mapping[str, str], ctx: TaskContext
    ) -> None:
        """Unpack a zip file with .NET."""
        for batch in batches([{"name": name, "part": part} for name, part in files.items()]):
            result = await ctx.call(
                script("unzip"), {"path": archive, "staging": staging, "files": batch}
            )
            if result["error"]:
                raise ModuleError(
                    f"Windows cannot read the archive as a zip file: {result['error']}"
                )


MODULE = WindowsArchive()
