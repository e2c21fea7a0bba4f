"""``sync`` on Windows."""

from __future__ import annotations

from preflight.interfaces.module import Args
from preflight.modules.support.params import invalid, is_windows_path
from preflight.modules.sync import SyncModule, SyncParams, bind_sync
from preflight.modules.windows.file import reject_permissions


class WindowsSync(SyncModule):
    """Syncs a folder, whose new files inherit its permissions."""

    def bind(self, args: Args) -> SyncParams:
        params = bind_sync(args)
        reject_permissions(params)
        if params.delete and not is_windows_path(params.dest):
            raise invalid(f"dest {params.dest!r} has no drive: delete needs an absolute path")
        return params


MODULE = WindowsSync()
