"""``file_line`` on Windows."""

from __future__ import annotations

from preflight.interfaces.module import TaskContext
from preflight.modules.file_line import FileLineModule, FileLineParams
from preflight.modules.support.inspection import ANY, PathState
from preflight.modules.windows.target_files import inspect_file


class WindowsFileLine(FileLineModule):
    """Edits a line of a file that is read through PowerShell."""

    def path(self, _params: FileLineParams, state: PathState) -> str:
        """Return the full path as the target resolved it."""
        return state.real_path

    async def inspect(self, params: FileLineParams, ctx: TaskContext) -> PathState:
        """Read the file."""
        return await inspect_file(params.path, ANY, ctx)


MODULE = WindowsFileLine()
