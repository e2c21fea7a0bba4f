"""Connect to a service as the target sees it, through a direct-tcpip channel."""

from __future__ import annotations

import asyncio
from typing import cast

from preflight.errors import TargetError
from preflight.system.asyncssh_adapter import OPEN_ADMINISTRATIVELY_PROHIBITED, asyncssh
from preflight.targets.network import connect_failure, format_address
from preflight.targets.ssh.connection import Connection
from preflight.targets.ssh.handshake import describe_error


async def connect_tcp(
    connection: Connection, host: str, port: int, protocol: asyncio.Protocol
) -> None:
    """See :class:`ForwardingTarget`."""
    session = _TcpSession(connection, protocol)
    opening = connection.ssh.create_connection(lambda: session, host, port)
    try:
        # If this were cancelled, asyncssh would leave the channel open, with nobody to close it.
        await asyncio.shield(opening)
    except (OSError, asyncssh.Error) as exc:
        if not (connection.is_open and isinstance(exc, asyncssh.ChannelOpenError)):
            raise connection.lost_error(describe_error(exc)) from exc
        if exc.code == OPEN_ADMINISTRATIVELY_PROHIBITED:
            raise TargetError(
                f"the target's SSH server forbids forwarding to {format_address(host, port)}: "
                "see AllowTcpForwarding and PermitOpen in its sshd_config, and the key's options"
            ) from exc
        is_refused = "refused" in exc.reason.lower()
        raise TargetError(connect_failure(host, port, exc.reason, is_refused=is_refused)) from exc


class _TcpSession(asyncssh.SSHTCPSession[bytes]):
    """Presents a channel to an asyncio protocol. The channel has the methods of a transport."""

    def __init__(self, connection: Connection, protocol: asyncio.Protocol) -> None:
        self._connection = connection
        self._protocol = protocol

    def connection_made(self, chan: asyncssh.SSHTCPChannel[bytes]) -> None:
        self._protocol.connection_made(cast("asyncio.Transport", chan))

    def data_received(self, data: bytes, datatype: asyncssh.DataType) -> None:
        self._protocol.data_received(data)

    def eof_received(self) -> bool:
        return bool(self._protocol.eof_received())

    def pause_writing(self) -> None:
        self._protocol.pause_writing()

    def resume_writing(self) -> None:
        self._protocol.resume_writing()

    def connection_lost(self, exc: Exception | None) -> None:
        self._protocol.connection_lost(exc and self._connection.lost_error(str(exc)))
