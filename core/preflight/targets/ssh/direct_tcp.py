"""Connect to a service as the target sees it, through a direct-tcpip or streamlocal channel."""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine
from functools import partial
from typing import cast

from preflight.interfaces.target import BYTES_IN_TRANSIT, ConnectRefusedError, Machine
from preflight.system.asyncssh_adapter import (
    OPEN_ADMINISTRATIVELY_PROHIBITED,
    asyncssh,
    send_window,
)
from preflight.targets.network import connect_failure, format_address
from preflight.targets.posix.unix_socket import socket_failure
from preflight.targets.ssh.connection import Connection
from preflight.targets.ssh.handshake import describe_error

_Channel = asyncssh.SSHTCPChannel[bytes] | asyncssh.SSHUNIXChannel[bytes]

_UNCONFIRMED_BYTES = 3 * 32 * 1024  # OpenSSH widens a window only if more than this is used


async def connect_tcp(
    connection: Connection, host: str, port: int, protocol: asyncio.Protocol
) -> None:
    """See :class:`ForwardingTarget`."""
    session = _Session(connection, protocol)
    try:
        await _open(connection, connection.ssh.create_connection(lambda: session, host, port))
    except asyncssh.ChannelOpenError as exc:
        if exc.code == OPEN_ADMINISTRATIVELY_PROHIBITED:
            raise ConnectRefusedError(
                f"the target's SSH server forbids forwarding to {format_address(host, port)}: "
                "see AllowTcpForwarding and PermitOpen in its sshd_config, and the key's options"
            ) from exc
        is_refused = "refused" in exc.reason.lower()
        raise connect_failure(host, port, exc.reason, is_refused=is_refused) from exc


async def connect_unix(
    connection: Connection, machine: Machine, path: str, protocol: asyncio.Protocol
) -> None:
    """See :class:`UnixForwardingTarget`."""
    session = _Session(connection, protocol)
    try:
        await _open(connection, connection.ssh.create_unix_connection(lambda: session, path))
    except asyncssh.ChannelOpenError as exc:
        cause = (
            "either nothing listens on it, or the SSH server forbids forwarding: see "
            "AllowStreamLocalForwarding, AllowTcpForwarding and PermitOpen in its sshd_config, "
            "and the key's options"
        )
        raise await socket_failure(machine, path, cause) from exc


async def _open(connection: Connection, request: Coroutine[object, object, object]) -> None:
    """Open a channel. Raises ``ChannelOpenError`` only if the server has refused it."""
    opening = asyncio.create_task(request)
    opening.add_done_callback(_collect_error)
    try:
        # If this were cancelled, asyncssh would leave the channel open, with nobody to close it.
        await asyncio.wait([opening])  # unlike a plain await, does not cancel the task
        opening.result()
    except (OSError, asyncssh.Error) as exc:
        if connection.is_open and isinstance(exc, asyncssh.ChannelOpenError):
            raise
        raise connection.lost_error(describe_error(exc)) from exc


def _collect_error(opening: asyncio.Task[object]) -> None:
    """Keep asyncio from printing the error of an attempt that nobody waits for any more."""
    if not opening.cancelled():
        opening.exception()


def _bytes_in_transit(channel: _Channel, whole_window: int) -> int:
    """Return how much sshd has yet to pass on. It would drop that at the end of the run.

    OpenSSH widens the window as the service reads. Other servers may leave it half used for good.
    """
    return max(0, whole_window - send_window(channel) - _UNCONFIRMED_BYTES)


class _Session(asyncssh.SSHTCPSession[bytes], asyncssh.SSHUNIXSession[bytes]):
    """Presents a channel to an asyncio protocol. The channel has the methods of a transport."""

    def __init__(self, connection: Connection, protocol: asyncio.Protocol) -> None:
        self._connection = connection
        self._protocol = protocol

    def connection_made(self, chan: _Channel) -> None:
        if "OpenSSH" in self._connection.ssh.get_extra_info("server_version", ""):
            in_transit = partial(_bytes_in_transit, chan, send_window(chan))
            chan.set_extra_info(**{BYTES_IN_TRANSIT: in_transit})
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
