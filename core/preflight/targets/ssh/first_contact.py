"""Read a server's unknown host key without logging in, so that the operator can verify it."""

from __future__ import annotations

from typing import NamedTuple

from msgspec.structs import replace

from preflight.errors import TargetUnreachable
from preflight.project.inventory.hosts import Host
from preflight.system.asyncssh_adapter import asyncssh
from preflight.targets.ssh.auth import load_credentials
from preflight.targets.ssh.connection import Connection
from preflight.targets.ssh.handshake import Login
from preflight.targets.ssh.hostkeys import HostKeyResult, KnownHosts
from preflight.targets.ssh.route import Endpoint, find_route


class OfferedKey(NamedTuple):
    """A key that a server presented. ``is_known`` if ``known_hosts`` already has it."""

    endpoint: Endpoint
    key: asyncssh.SSHKey
    is_known: bool

    def trust(self) -> None:
        """Store the key. Raises :class:`TargetUnreachable` if that fails."""
        name, port = self.endpoint.known_name, self.endpoint.known_port
        result = self.endpoint.known_hosts.check_key(name, port, self.key, "accept-new")
        if result.save_error:
            raise TargetUnreachable(f"the host key can't be saved in {result.save_error}")
        if not result.accepted:
            raise TargetUnreachable(result.problem)


class _Observer(KnownHosts):
    """Stores no key, and ends the handshake at an unknown one or at the target's."""

    def __init__(self, endpoint: Endpoint, *, is_target: bool) -> None:
        super().__init__(*endpoint.known_hosts.paths)
        self._endpoint = endpoint
        self._is_target = is_target
        self.offered: OfferedKey | None = None

    def check_key(
        self, address: str, port: int, key: asyncssh.SSHKey, policy: str
    ) -> HostKeyResult:
        result = super().check_key(address, port, key, "strict")
        if result.is_new or (result.accepted and self._is_target):
            self.offered = OfferedKey(self._endpoint, key, is_known=result.accepted)
            return HostKeyResult(accepted=False, problem="the host key was only read")
        return result if policy != "insecure" else super().check_key(address, port, key, policy)


async def offered_key(host: Host) -> OfferedKey | None:
    """Return the key of the first unknown jump host, or else the host's own.

    Returns ``None`` if a known authority vouches for the host. Raises :class:`TargetUnreachable`,
    also if a key has changed.
    """
    route = await find_route(host)
    observers = [_Observer(hop, is_target=hop is route[-1]) for hop in route]
    logins = [
        Login(replace(hop, known_hosts=observer), load_credentials(hop.auth))
        for hop, observer in zip(route, observers, strict=True)
    ]
    try:
        connection = await Connection.open(logins)
    except TargetUnreachable:
        for observer in observers:
            if observer.offered is not None:
                return observer.offered
        raise
    await connection.close(within_s=0)
    return None
