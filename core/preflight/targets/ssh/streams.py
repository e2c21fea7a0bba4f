"""Stream data to and from commands on a POSIX target, each on an SSH channel of its own.

A command travels as the first line of its channel's input, and the data follows unencoded. After
each block, the sender asks the server for a keepalive reply, which shows that the block has
arrived. From those replies, :class:`Pace` decides how much may be in flight.

A command takes three round trips: to open the channel, to start the shell, and for the data and
the result. Data that exceeds the pace's window takes more.

A file of a few megabytes needs no channel: :class:`ShellFeeder` sends it to a work shell instead.

A download works the other way round: the receiver asks for each block, as its own pace allows.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Generator, Iterator, Mapping
from contextlib import ExitStack, closing
from functools import partial
from itertools import chain
from typing import NamedTuple

from preflight.errors import TargetUnreachable
from preflight.interfaces.target import Become
from preflight.interfaces.transfers import current_meter
from preflight.scripting.lines import LineReader
from preflight.system.asyncssh_adapter import ping
from preflight.system.cancellation import unwrap_exception_group
from preflight.targets.pace import Pace
from preflight.targets.posix.archive import ChunkReader, StreamCommand, script_line
from preflight.targets.posix.files import READ_BLOCKS, check_exit, check_received
from preflight.targets.posix.lease import Lease
from preflight.targets.posix.shell import new_token
from preflight.targets.posix.work_shell import MarkerParser, Operation, ignore
from preflight.targets.ssh.connection import (
    Channel,
    ChannelRefusedError,
    Connection,
    ConnectionPool,
)
from preflight.targets.transfer import BLOCK_BYTES, Download, Upload

# Keeps the command away from the login shell. read takes a system call for each byte, so it only
# finishes what dd has left: the newline, or everything if no dd knows fullblock. Without that flag,
# the dd of uutils may drop a part of what it has read.
#
# A login file may read from the same input. An empty first line answers one such question. If it
# takes more, the tag is missing, which keeps the data from being run as a command.
_TAG = ": preflight;"
_EVAL_LINE = (
    "start=$(dd bs={length} count=1 iflag=fullblock 2>/dev/null); IFS= read -r line; "
    '[ -n "$start$line" ] || IFS= read -r line; '
    f'case $start$line in "{_TAG}"* | ?"{_TAG}"*) eval "$start$line" ;; '
    '*) echo "a login file such as ~/.bashrc reads its input; it must not" >&2; exit 1 ;; esac'
)
_BLOCK_BYTES = 256 * 1024  # eight blocks fill OpenSSH's window of 2 MiB for a channel
_MAX_DOWNLOAD_BYTES = 4 * 1024 * 1024  # in flight
_OUTPUT_BYTES = 4096
_STALL_S = 30.0  # without the arrival of any block that was sent

OnExit = Callable[[int | None, bytes], None]
"""Receives a command's exit code, or ``None`` if it was killed, and its stderr. It may raise."""


class StreamSender:
    """One upload, which runs ``commands`` on up to ``channels`` channels.

    sudo must already have accepted ``become``. If ``ready`` is set, the channels open while that
    task runs, and nothing is sent unless its result is true.
    """

    def __init__(
        self,
        connections: ConnectionPool,
        commands: Iterator[StreamCommand],
        on_exit: OnExit,
        *,
        channels: int = 1,
        become: Become | None = None,
        ready: asyncio.Task[str] | None = None,
        on_stdout: Callable[[bytes], None] = ignore,
    ) -> None:
        self._connections = connections
        self._commands = commands
        self._on_exit = on_exit
        self._channels = channels
        self._become = become
        self._ready = ready
        self._on_stdout = on_stdout
        self._pace = connections.upload_pace
        self._sending = asyncio.Lock()
        self._refused: list[StreamCommand] = []

    async def run(self) -> None:
        """Run all commands. Raises :class:`TargetUnreachable` after a disconnect or a stall."""
        connection = await self._connections.main()
        with unwrap_exception_group():
            async with asyncio.TaskGroup() as group:
                for _ in range(self._channels):
                    group.create_task(self._send_remaining(connection))
                await self._confirm_arrival(0, connection)  # measures the idle connection
        if not await self._is_ready():
            return
        for command in chain(self._refused, self._commands):
            await self._connections.with_free_channel(partial(self._send, *command))

    async def _send_remaining(self, connection: Connection) -> None:
        for command in self._commands:
            try:
                await self._send(*command, connection)
            except ChannelRefusedError:
                self._refused.append(command)
                return
            if not await self._is_ready():
                return

    async def _is_ready(self) -> bool:
        return self._ready is None or bool(await asyncio.shield(self._ready))

    async def _send(self, line: str, stdin: Generator[bytes], connection: Connection) -> None:
        stderr = LineReader("err", None, _OUTPUT_BYTES)
        with closing(Channel(self._on_stdout, stderr.feed)) as channel:
            await _open(channel, connection, self._become, line)
            if not await self._is_ready():
                return
            channel.write(_command_input(line))
            reader = ChunkReader(stdin)
            try:
                await self._pump(reader, channel, connection)
            except TimeoutError:
                raise _stall_error() from None
            finally:
                await reader.aclose()
            await channel.closed.wait()
        if channel.exit_code is None and not connection.is_open:
            raise connection.lost_error()
        self._on_exit(channel.exit_code, stderr.captured)

    async def _pump(self, reader: ChunkReader, channel: Channel, connection: Connection) -> None:
        """Write all of ``reader`` to the channel. Raises ``TimeoutError`` after a stall."""
        arrivals: deque[asyncio.Task[None]] = deque()
        with unwrap_exception_group():
            async with asyncio.TaskGroup() as group:
                while not reader.is_at_end:
                    async with asyncio.timeout(_STALL_S):
                        await channel.writable.wait()
                    async with self._sending:  # the channels take turns at the shared window
                        size = await self._write_block(reader, channel)
                        if not size:
                            break
                        arrivals.append(group.create_task(self._confirm_arrival(size, connection)))
                        await asyncio.sleep(0)  # lets that task count the block as in flight
                    while arrivals and arrivals[0].done():
                        arrivals.popleft()
                channel.write_eof()
                for arrival in arrivals:
                    async with asyncio.timeout(_STALL_S):
                        await arrival

    async def _write_block(self, reader: ChunkReader, channel: Channel) -> int:
        """Write the next block and return its size, or 0 at the end of the data or the command."""
        meter = current_meter()
        size = await self._pace.wait_for_room(_BLOCK_BYTES, stall_s=_STALL_S)
        block = await asyncio.to_thread(reader.read, meter.transfers.block_bytes(size))
        await meter.admit(len(block))
        channel.write(block)
        return 0 if channel.closed.is_set() else len(block)

    async def _confirm_arrival(self, size: int, connection: Connection) -> None:
        """Count ``size`` bytes as in flight until the server has read all that was sent."""
        with self._pace.in_flight(size):
            await ping(connection.ssh)


class ShellFeeder:
    """One upload to a script that reads the input of a work shell, at the line's ``pace``.

    The script may use the data only if its last byte arrives within the ``lease``.
    """

    def __init__(self, upload: Upload, pace: Pace, lease: Lease) -> None:
        self.lease = lease
        self.is_complete = False  # the last byte is on its way
        self._has_begun = False
        self._upload = upload
        self._pace = pace
        self._unsent = memoryview(b"")

    @property
    def is_midway(self) -> bool:
        """Whether the script waits for more data, without which it can replace nothing."""
        return self._has_begun and not self.is_complete

    async def run(self, operation: Operation, channel: Channel, connection: Connection) -> None:
        """Send the data once the script asks for it, and wait for the script's end.

        Raises :class:`TargetUnreachable` after a stall.
        """
        with unwrap_exception_group():
            async with asyncio.TaskGroup() as group:
                sending = group.create_task(self._send(operation, channel, connection))
                await operation.ended.wait()
                sending.cancel()

    async def _send(self, operation: Operation, channel: Channel, connection: Connection) -> None:
        await self._confirm_arrival(0, connection)  # measures the idle line, as the script starts
        await operation.wants_data.wait()
        self._has_begun = not operation.ended.is_set()
        try:
            with unwrap_exception_group():
                async with asyncio.TaskGroup() as group:
                    arrivals: list[asyncio.Task[None]] = []
                    while size := await self._write_block(operation, channel):
                        arrivals.append(group.create_task(self._confirm_arrival(size, connection)))
                        await asyncio.sleep(0)  # lets that task count the block as in flight
                    for arrival in arrivals:
                        async with asyncio.timeout(_STALL_S):
                            await arrival
        except TimeoutError:
            raise _stall_error() from None

    async def _write_block(self, operation: Operation, channel: Channel) -> int:
        """Write the next block and return its size, or 0 at the end of the data or the script."""
        if self.is_complete or operation.ended.is_set():
            return 0
        meter, upload = current_meter(), self._upload
        if not self._unsent:
            self._unsent = memoryview(await upload.read_without_blocking(BLOCK_BYTES))
        if not channel.writable.is_set():
            async with asyncio.timeout(_STALL_S):
                await channel.writable.wait()
        room = await self._pace.wait_for_room(_BLOCK_BYTES, stall_s=_STALL_S)
        size = meter.transfers.block_bytes(room)
        block, self._unsent = self._unsent[:size], self._unsent[size:]
        await meter.admit(len(block))
        upload.expect_unchanged()
        if operation.ended.is_set():
            return 0
        self.is_complete = upload.is_at_end and not self._unsent
        channel.write(bytes(block))
        return len(block)

    async def _confirm_arrival(self, size: int, connection: Connection) -> None:
        with self._pace.in_flight(size):
            await ping(connection.ssh)


class _Block(NamedTuple):
    data: bytes
    end: int  # the target's position in the file, or 0 if it is unknown


class StreamReceiver:
    """One download, which runs :data:`READ_BLOCKS` with the variables ``env``."""

    def __init__(self, env: Mapping[str, str], download: Download, become: Become | None) -> None:
        self._env = env
        self._download = download
        self._become = become
        self._pace = Pace(_MAX_DOWNLOAD_BYTES)
        self._pieces: list[bytes] = []  # of the block that is arriving
        self._blocks = asyncio.Queue[_Block | None]()  # None once the channel has closed

    async def run(self, connection: Connection) -> None:
        """Read the file. Raises :class:`TargetUnreachable` after a disconnect or a stall."""
        token, stderr = new_token(), LineReader("err", None, _OUTPUT_BYTES)
        stdout = MarkerParser(token, self._pieces.append, self._end_block)
        on_close = partial(self._blocks.put_nowait, None)
        # asyncssh renews a window only when half of it is used up.
        channel = Channel(stdout.feed, stderr.feed, on_close, window_bytes=2 * _MAX_DOWNLOAD_BYTES)
        with closing(channel):
            line = script_line(READ_BLOCKS, {**self._env, "TOKEN": token})
            await _open(channel, connection, self._become, line)
            channel.write(_command_input(line))
            login_output = await self._next_block()
            if login_output is not None and await self._receive(channel):
                return
        if channel.exit_code is None and not connection.is_open:
            raise connection.lost_error()
        # Without the end of the file, even an exit code of 0 means that it was aborted.
        check_exit(channel.exit_code or None, stderr.captured, "read", self._download.path)

    async def _receive(self, channel: Channel) -> bool:
        """Request and save blocks, and return whether the end of the file was reached."""
        requests: deque[ExitStack] = deque()  # each counts a block as in flight until it is closed
        while True:
            while size := self._pace.room(_BLOCK_BYTES):
                requests.append(ExitStack())
                requests[-1].enter_context(self._pace.in_flight(size))
                channel.write(b"%d\n" % size)
            block = await self._next_block()
            if block is None:
                return False
            requests.popleft().close()
            check_received(self._download.path, self._download.size + len(block.data), block.end)
            if not block.data:
                return True
            self._download.write(block.data)

    async def _next_block(self) -> _Block | None:
        try:
            async with asyncio.timeout(_STALL_S):
                return await self._blocks.get()
        except TimeoutError:
            raise _stall_error() from None

    def _end_block(self, fields: list[str]) -> None:
        self._blocks.put_nowait(_Block(b"".join(self._pieces), int(fields[0])))
        self._pieces.clear()


async def _open(channel: Channel, connection: Connection, become: Become | None, line: str) -> None:
    """Start a shell that runs ``line``, once it has received its :func:`_command_input`."""
    script = _EVAL_LINE.format(length=len(_TAG + line))
    if become is None:
        await channel.open(connection, f"exec /bin/sh -c '{script}'")
    else:
        await channel.open_with_sudo(connection, become, script)


def _command_input(line: str) -> bytes:
    return f"\n{_TAG}{line}\n".encode()


def _stall_error() -> TargetUnreachable:
    return TargetUnreachable(f"the transfer timed out: nothing has arrived for {_STALL_S:g} s")
