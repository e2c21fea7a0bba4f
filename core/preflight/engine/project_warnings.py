"""Complete a project's warnings with those that depend on ``ssh_config``."""

from __future__ import annotations

from collections.abc import Callable

from preflight.errors import TargetUnreachable
from preflight.project.inventory.hosts import Host, HostEntry
from preflight.project.inventory.loader import Project
from preflight.warnings import NamedWarning


def project_warnings(
    project: Project, is_read: Callable[[str], bool] = lambda column: False
) -> list[NamedWarning]:
    """Return the project's own warnings, and one for each column that only seems to set a login."""
    by_column: dict[str, NamedWarning] = {}
    for cell in project.login_cells:
        if cell.column not in by_column and not ssh_config_may_set(cell.field, cell.host):
            by_column[cell.column] = cell.warning
    return [*project.warnings, *(by_column[name] for name in by_column if not is_read(name))]


def ssh_config_may_set(field: str, host: HostEntry | Host) -> bool:
    """Return whether the user's ``ssh_config`` gives a host its address, port or user name."""
    if host.transport != "ssh" or not host.ssh_config:
        return False
    from preflight.targets.ssh.config import read_settings  # would slow every start

    address = host.address or host.name
    try:
        settings = read_settings(address, username=host.username, port=host.port or 0)
    except TargetUnreachable:  # as for "Match exec", whose command runs only for a connection
        return True
    if field == "port":
        return settings.port not in (0, 22)
    if field == "username":
        return bool(settings.username)
    return settings.address.lower() not in ("", address.lower())
