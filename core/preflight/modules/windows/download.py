"""``download`` on Windows."""

from __future__ import annotations

from preflight.interfaces.module import Args
from preflight.module_support.params import bind, reject_permissions
from preflight.modules.download import DownloadModule, DownloadParams


class WindowsDownload(DownloadModule):
    """Downloads a file, which inherits the permissions of its folder."""

    def bind(self, args: Args) -> DownloadParams:
        params = bind(args, DownloadParams)
        reject_permissions(params)
        return params


MODULE = WindowsDownload()
