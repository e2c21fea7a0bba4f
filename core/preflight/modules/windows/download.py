"""``download`` on Windows."""

from __future__ import annotations

from preflight.interfaces.module import Args
from preflight.module_support.params import bind
from preflight.modules.download import DownloadModule, DownloadParams
from preflight.modules.windows.file import reject_permissions


class WindowsDownload(DownloadModule):
    """Downloads a file, which inherits the permissions of its folder."""

    def bind(self, args: Args) -> DownloadParams:
        params = bind(args, DownloadParams)
        reject_permissions(params)
        return params


MODULE = WindowsDownload()
