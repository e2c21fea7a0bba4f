"""Create a Windows target that connects over WinRM."""

from __future__ import annotations

from preflight.project.inventory.hosts import Host
from preflight.targets.windows.link import Link, LinkListener
from preflight.targets.windows.target import WindowsTarget
from preflight.warnings import Warn


def winrm_target(host: Host) -> WindowsTarget:
    """Return the target for ``host``, without connecting."""

    async def open_link(command: str, listener: LinkListener) -> Link:
        # Imported late: requests is slow to import, and only WinRM needs it.
        from preflight.targets.winrm.config import config_for
        from preflight.targets.winrm.link import WinrmLink

        return await WinrmLink.open(config_for(host), command, listener)

    insecure = host.https and host.host_key_policy == "insecure"
    warning = Warn.HOST_NOT_VERIFIED.saying(
        "host_key_policy is insecure: the TLS certificate is not verified"
    )
    return WindowsTarget(host.name, open_link, [warning] if insecure else [])
