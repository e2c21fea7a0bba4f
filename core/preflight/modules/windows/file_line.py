"""``file_line`` on Windows."""

from __future__ import annotations

from preflight.interfaces.module import TaskContext
from preflight.module_support.paths.inspection import ANY
from preflight.modules.file_line import FileLineModule, FileLineParams, TextFile, text_file
from preflight.transfers.windows.target_files import inspect_file


class WindowsFileLine(FileLineModule):
    """Edits a line of a file that is read through PowerShell."""

    async def inspect(self, params: FileLineParams, ctx: TaskContext) -> TextFile:
        """Read the file, which is reported by its full path."""
        file = await inspect_file(params.path, ANY, ctx)
        return await text_file(file.real_path, file, params, ctx)


MODULE = WindowsFileLine()
