"""A TCP proxy that can delay, throttle, freeze and cut connections."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from dataclasses import dataclass

from tests.support.waiting import wait_forever


@dataclass
class Chain:
    """The round trips behind the last data that each end of a connection has received."""

    at_client: int = 0
    at_server: int = 0


class Proxy:
    """Forwards to one port. ``turns`` counts round trips: client writes that follow a reply.

    Where requests overlap, ``chains`` is more exact: it has each connection's longest chain of
    requests that could only be sent after the previous one's reply.
    """

    def __init__(self, port: int, delay_s: float) -> None:
        self.port = 0
        self.sent_bytes = 0
        self.received_bytes = 0  # from the server, including bytes not yet forwarded
        self.cut_at: list[int] = []  # values of sent_bytes at which to cut, in ascending order
        self.turns = 0
        self.chains: list[Chain] = []
        self.connections = 0
        self.on_sent = lambda: None  # called whenever the client's data comes in
        self.delay_s = lambda: delay_s  # in each direction; replace it for a delay that varies
        self.rate = 0.0  # bytes per second in each direction; 0 for no limit
        self.hides_disconnects = False  # from the server, as a tunnel may
        self.server: asyncio.Server | None = None
        self._server_port = port
        self._client_sent_last = False
        self._outward, self._inward = asyncio.Event(), asyncio.Event()  # set while data may pass
        self.thaw()
        self._writers: dict[asyncio.StreamWriter, Chain] = {}

    def freeze(self) -> None:
        """Hold all data without closing the connections."""
        self._outward.clear()
        self._inward.clear()

    def hold_replies(self) -> None:
        """Hold only the server's data."""
        self._inward.clear()

    def thaw(self) -> None:
        """Resume forwarding, including held data."""
        self._outward.set()
        self._inward.set()

    def cut(self) -> None:
        """Reset every connection."""
        for writer in tuple(self._writers):
            writer.transport.abort()

    def shut_down(self) -> None:
        """Reset every connection and refuse new ones."""
        if self.server is not None:
            self.server.close()
        self.cut()

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Connect one client."""
        self.connections += 1
        try:
            server_reader, server_writer = await asyncio.open_connection(
                "127.0.0.1", self._server_port
            )
        except OSError:
            writer.transport.abort()
            return
        self.chains.append(chain := Chain())
        self._writers |= {writer: chain, server_writer: chain}
        try:
            async with asyncio.TaskGroup() as group:
                group.create_task(self._forward(reader, server_writer, outward=True))
                group.create_task(self._forward(server_reader, writer, outward=False))
        finally:
            for stream in (writer, server_writer):
                del self._writers[stream]
                stream.transport.abort()

    async def _forward(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, *, outward: bool
    ) -> None:
        loop = asyncio.get_running_loop()
        chain = self._writers[writer]
        flowing = self._outward if outward else self._inward
        queue: asyncio.Queue[tuple[float, int, bytes]] = asyncio.Queue()

        async def send() -> None:
            while True:
                due, depth, data = await queue.get()
                await asyncio.sleep(max(0.0, due - loop.time()))
                await flowing.wait()
                if not data:
                    if outward and self.hides_disconnects:
                        await wait_forever()
                    if writer.can_write_eof():
                        writer.write_eof()
                    return
                if outward:
                    chain.at_server = depth
                else:
                    chain.at_client = depth
                writer.write(data)
                try:
                    await writer.drain()
                except ConnectionError:
                    if self.hides_disconnects:
                        await wait_forever()
                    raise
                if self.rate:
                    await asyncio.sleep(len(data) / self.rate)

        async def receive() -> None:
            while True:
                try:
                    data = await reader.read(8192 if self.rate else 65536)
                except ConnectionError:
                    data = b""
                if outward:
                    self.sent_bytes += len(data)
                    self.on_sent()
                    if self.cut_at and self.sent_bytes >= self.cut_at[0]:
                        del self.cut_at[0]
                        self.cut()
                    self.turns += not self._client_sent_last
                else:
                    self.received_bytes += len(data)
                self._client_sent_last = outward
                depth = chain.at_client + 1 if outward else chain.at_server
                queue.put_nowait((loop.time() + self.delay_s(), depth, data))
                if not data:
                    return

        with contextlib.suppress(ConnectionError, OSError):
            async with asyncio.TaskGroup() as group:
                group.create_task(send())
                group.create_task(receive())


@asynccontextmanager
async def proxy(port: int, *, delay_s: float = 0.0) -> AsyncGenerator[Proxy]:
    """Open a proxy to a port on loopback; ``delay_s`` is added in each direction."""
    instance = Proxy(port, delay_s)
    tasks: set[asyncio.Task[None]] = set()

    def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        tasks.add(asyncio.get_running_loop().create_task(instance.serve(reader, writer)))

    server = await asyncio.start_server(accept, "127.0.0.1", 0)
    instance.server = server
    instance.port = server.sockets[0].getsockname()[1]
    try:
        yield instance
    finally:
        server.close()
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        await server.wait_closed()
