"""Sources of record lines: a running engine, a record file or memory."""

from __future__ import annotations

import asyncio
import time
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator
from contextlib import closing, suppress
from io import FileIO
from pathlib import Path

from preflight.control import RolloutCommand
from preflight.events import decode
from preflight.records.run_folders import RECORD_NAME
from preflight.run.link.client import LinkClient, LinkError
from preflight.run.link.protocol import SOCKET_NAME
from preflight_tui.views.text.clock import parse_timestamp

_CHUNK_BYTES = 256 * 1024


class FileRecord:
    """A run record on disk, opened on first read."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._file: FileIO | None = None

    def read(self, offset: int, length: int) -> bytes:
        """Read up to ``length`` bytes at ``offset``. Return nothing on an I/O error."""
        try:
            self._file = self._file or FileIO(self.path)
            self._file.seek(offset)
            return self._file.read(length)
        except OSError:
            return b""

    def close(self) -> None:
        """Close the file."""
        if self._file is not None:
            self._file.close()
            self._file = None


class MemoryRecord:
    """A record that is kept in memory, for demos and tests."""

    def __init__(self) -> None:
        self._data = bytearray()

    def add(self, line: bytes) -> None:
        """Append a line, given without its newline."""
        self._data += line + b"\n"

    def read(self, offset: int, length: int) -> bytes:
        """Read up to ``length`` bytes at ``offset``."""
        return bytes(self._data[offset : offset + length])


class Feed(ABC):
    """A source of record lines. Unless it is ``live``, it has no engine and ignores requests."""

    live = False

    @abstractmethod
    def batches(self) -> AsyncIterator[list[bytes]]:
        """Yield all record lines in order, in batches, until the source ends."""

    async def cancel(self, path: str, kill: bool = False) -> None:  # noqa: B027
        """Ask the engine to cancel or kill ``path``."""

    async def inspect(self, plugin: str) -> None:  # noqa: B027
        """Ask the engine to start a plugin and perform its handshake."""

    async def show_wire(self) -> None:  # noqa: B027
        """Ask the engine to start emitting plugin frames as events."""

    async def steer(self, command: RolloutCommand) -> None:  # noqa: B027
        """Send a command to the run's rollout."""


class FileFeed(Feed):
    """Reads a past run's record. The store ignores a truncated last line."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._taken_bytes = 0

    def take_start(self, max_bytes: int) -> list[bytes]:
        """Return the first complete lines at once. :meth:`batches` then yields the others."""
        with closing(FileRecord(self._path)) as record:
            lines = record.read(0, max_bytes).split(b"\n")[:-1]
        self._taken_bytes = sum(map(len, lines)) + len(lines)
        return lines

    async def batches(self, offset: int = 0) -> AsyncIterator[list[bytes]]:
        """Yield the file's current lines, starting at ``offset``."""
        offset += self._taken_bytes
        record = FileRecord(self._path)
        rest = b""
        try:
            while chunk := record.read(offset, _CHUNK_BYTES):
                offset += len(chunk)
                *lines, rest = (rest + chunk).split(b"\n")
                yield lines
                await asyncio.sleep(0)
        finally:
            record.close()
        if rest:
            yield [rest]


class MemoryFeed(Feed):
    """An in-memory feed for demos and tests. It records the requests made to it."""

    def __init__(self, lines: list[bytes], *, live: bool = False) -> None:
        self.live = live
        self.record = MemoryRecord()
        self.cancels: list[tuple[str, bool]] = []
        self.inspected: list[str] = []
        self.wire_shown = 0
        self.commands: list[RolloutCommand] = []
        self._queue: asyncio.Queue[list[bytes] | None] = asyncio.Queue()
        self.push(lines)
        if not live:
            self._queue.put_nowait(None)

    def push(self, lines: list[bytes]) -> None:
        """Append lines to the feed."""
        for line in lines:
            self.record.add(line)
        self._queue.put_nowait(lines)

    def end(self) -> None:
        """End the feed, as if the engine had exited."""
        self._queue.put_nowait(None)

    async def batches(self) -> AsyncIterator[list[bytes]]:
        """Yield the pushed batches."""
        while (batch := await self._queue.get()) is not None:
            yield batch

    async def cancel(self, path: str, kill: bool = False) -> None:
        """Record the cancel request."""
        self.cancels.append((path, kill))

    async def inspect(self, plugin: str) -> None:
        """Record the inspect request."""
        self.inspected.append(plugin)

    async def show_wire(self) -> None:
        """Count the request for frames."""
        self.wire_shown += 1

    async def steer(self, command: RolloutCommand) -> None:
        """Record the command."""
        self.commands.append(command)


class PacedFeed(FileFeed):
    """Replays a past run's record at ``speed`` times its original pace."""

    def __init__(self, path: Path, speed: float) -> None:
        super().__init__(path)
        self._speed = speed

    async def batches(self, offset: int = 0) -> AsyncIterator[list[bytes]]:
        """Yield each line when it is due."""
        start, first = time.monotonic(), 0.0
        async for batch in super().batches(offset):
            for line in batch:
                event = decode(line)
                at = parse_timestamp(event.ts) if event is not None else 0.0
                first = first or at
                due = start + (at - first) / self._speed
                if at and (early := due - time.monotonic()) > 0:
                    await asyncio.sleep(early)
                yield [line]


class LinkFeed(Feed):
    """Reads from a running engine, and then from the record for anything it did not send."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self.live = (folder / SOCKET_NAME).exists()
        self._client: LinkClient | None = None
        self._position = 0

    async def batches(self) -> AsyncIterator[list[bytes]]:
        """Yield the engine's lines until it disconnects, then the rest of the record."""
        try:
            self._client = await LinkClient.connect(self._folder)
        except LinkError:
            self.live = False
        else:
            try:
                with suppress(LinkError):  # the run has just ended
                    await self._client.steer("attend")
                async for batch in self._client.batches():
                    self._position += sum(map(len, batch)) + len(batch)
                    yield batch
            finally:  # also if the operator opens another run
                await self._client.close()
        async for batch in FileFeed(self._folder / RECORD_NAME).batches(self._position):
            if batch:
                yield batch

    async def cancel(self, path: str, kill: bool = False) -> None:
        """Ask the engine to cancel or kill ``path``."""
        await self._connected().cancel(path, kill=kill)

    async def inspect(self, plugin: str) -> None:
        """Ask the engine to start a plugin and perform its handshake."""
        await self._connected().inspect(plugin)

    async def show_wire(self) -> None:
        """Ask the engine to start emitting plugin frames as events."""
        await self._connected().show_wire()

    async def steer(self, command: RolloutCommand) -> None:
        """Send a command to the run's rollout."""
        await self._connected().steer(command)

    def _connected(self) -> LinkClient:
        if self._client is None:
            raise LinkError("not connected to the engine")
        return self._client
