"""Run the Windows agent over SSH channels."""

from __future__ import annotations

from functools import partial

from preflight.errors import TargetUnreachable
from preflight.targets.ssh.connection import Channel, Connection, ConnectionPool
from preflight.targets.windows.link import Link, LinkListener, ProcessExitedError
from preflight.targets.windows.target import WindowsTarget


class WindowsSession(WindowsTarget):
    """A Windows machine behind connections that the caller owns."""

    def __init__(self, name: str, connections: ConnectionPool, heartbeat_s: float) -> None:
        async def open_link(command: str, listener: LinkListener) -> Link:
            return await connections.with_free_channel(partial(_AgentLink.open, command, listener))

        super().__init__(name, open_link)
        self._heartbeat_s = heartbeat_s

    async def close(self) -> None:
        await self.__aexit__(None, None, None)


class _AgentLink:
    """The channel to one agent. Unlike WinRM, it loses no data while it is open."""

    def __init__(self, listener: LinkListener) -> None:
        self.sent_bytes = 0
        self._listener = listener
        self._channel = Channel(listener.on_out, listener.on_err, self._on_close)

    @classmethod
    async def open(cls, command: str, listener: LinkListener, connection: Connection) -> _AgentLink:
        link = cls(listener)
        await link._channel.open(connection, command)
        return link

    async def write(self, lines: bytes) -> None:
        """Send ``lines``, and wait until the send buffer has room."""
        if not self._channel.closed.is_set():
            self.sent_bytes += len(lines)
            self._channel.write(lines)
            await self._channel.writable.wait()

    async def close(self) -> None:
        """Close the agent's input, which makes it stop its processes and exit."""
        self._channel.close()

    def _on_close(self) -> None:
        if (code := self._channel.exit_code) is None:
            self._listener.on_closed(TargetUnreachable("the connection was lost"))
        else:
            self._listener.on_closed(
                ProcessExitedError(f"PowerShell exited with code {code}", code)
            )
