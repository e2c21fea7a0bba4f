"""Following and controlling a run over real sockets."""

from __future__ import annotations

import asyncio
import os
import stat
import threading
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from preflight.control import RunControl
from preflight.events import CancelRequested, Diagnostic, Line, TaskOutput, decode
from preflight.events.bus import Bus
from preflight.records.run_folders import RecordWriter
from preflight.run.link.client import LinkClient, LinkError
from preflight.run.link.protocol import SOCKET_NAME, exited_cleanly, is_listening
from preflight.run.link.server import LinkServer
from preflight.system import loopback, sockets
from tests.support.events import Recorder
from tests.support.platforms import needs_linux
from tests.support.waiting import TIMEOUT_S, default_timeout, eventually, yield_to_loop


@pytest.fixture(params=["unix socket", "loopback port"])
def socket_kind(request, tmp_path, monkeypatch):
    """Run each test over both Unix sockets and the loopback TCP that Windows uses."""
    if "port" in request.param:
        monkeypatch.setenv("LOCALAPPDATA", str(tmp_path / "profile"))
        for name in ("listen", "connect", "is_listening", "remove"):
            monkeypatch.setattr(sockets, name, getattr(loopback, name))


class Run:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.bus = Bus("r")
        self.control = RunControl(self.bus)
        self.recorder = Recorder(self.bus)
        self.history = RecordWriter(folder)
        self.inspected: list[str] = []
        self.wire_shown = 0
        self.bus.add_sink(self.history)

    def show_wire(self) -> None:
        self.wire_shown += 1

    def emit(self, *summaries: str) -> None:
        for summary in summaries:
            self.bus.emit(Diagnostic(level="info", summary=summary))


@asynccontextmanager
async def listening(folder: Path) -> AsyncGenerator[Run]:
    folder.mkdir(parents=True, exist_ok=True)
    run = Run(folder)
    async with default_timeout():
        async with LinkServer(
            folder,
            run.history.path,
            run.control,
            inspect=run.inspected.append,
            show_wire=run.show_wire,
        ) as server:
            run.bus.add_sink(
                lambda event: server.relay(event) if run.history.failed else server.wake()
            )
            yield run
        run.history.close()


async def read(client: LinkClient, count: int) -> list[bytes]:
    lines: list[bytes] = []
    async for batch in client.batches():
        lines += batch
        if len(lines) >= count:
            break
    return lines


@pytest.mark.usefixtures("socket_kind")
async def test_client_receives_past_and_then_live_events(tmp_path: Path) -> None:
    async with listening(tmp_path) as run:
        run.emit("a", "b")
        client = await LinkClient.connect(tmp_path)
        assert len(await read(client, 2)) == 2
        run.emit("c")
        (line,) = await read(client, 1)
        assert b'"summary":"c"' in line
        assert line == run.history.path.read_bytes().splitlines()[2]
        await client.close()


@pytest.mark.usefixtures("socket_kind")
async def test_a_client_that_never_reads_delays_neither_the_run_nor_its_end(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("preflight.run.link.server._DRAIN_TIMEOUT_S", 0.1)
    loop = asyncio.get_running_loop()
    async with listening(tmp_path) as run:
        client = await LinkClient.connect(tmp_path)
        client._reader._transport.pause_reading()  # pyright: ignore[reportPrivateUsage, reportAttributeAccessIssue, reportUnknownMemberType]  # a terminal that stalls
        for n in range(200):
            run.emit(str(n) * 10_000)
            await yield_to_loop()
        start = loop.time()
    assert loop.time() - start < 30
    await client.close()


async def test_cancelled_shutdown_does_not_wait_for_clients(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("preflight.run.link.server._DRAIN_TIMEOUT_S", TIMEOUT_S)
    serving = asyncio.Event()

    async def engine() -> None:
        async with listening(tmp_path) as run:
            run.emit(*["x" * 100_000] * 100)
            await serving.wait()

    ending = asyncio.create_task(engine())
    await eventually(lambda: is_listening(tmp_path))
    client = await LinkClient.connect(tmp_path)
    await client._reader.read(1)
    serving.set()
    await yield_to_loop(10)
    ending.cancel()
    with pytest.raises(asyncio.CancelledError):
        await ending
    assert exited_cleanly(tmp_path)
    others = asyncio.all_tasks() - {asyncio.current_task()}
    await asyncio.wait(others, timeout=TIMEOUT_S)
    assert all(task.done() for task in others)
    await client.close()


@needs_linux("the full disk is /dev/full")
async def test_events_reach_clients_when_the_disk_is_full(
    tmp_path: Path,
) -> None:
    async with listening(tmp_path) as run:
        early = await LinkClient.connect(tmp_path)
        run.emit("a")
        assert len(await read(early, 1)) == 1
        with run.history.path.open("ab") as torn:
            torn.write(b'{"type":"diag')  # a line truncated by the full disk
        full = os.open("/dev/full", os.O_WRONLY)
        os.dup2(full, run.history._fd)  # pyright: ignore[reportPrivateUsage]  # the disk
        os.close(full)
        run.emit("b", "c")
        torn_line, *rest = await read(early, 4)
        assert torn_line == b'{"type":"diag'
        summaries = [
            event.summary for line in rest if isinstance(event := decode(line), Diagnostic)
        ]
        lost = "the record stopped accepting events: No space left on device"
        assert summaries == ["b", lost, "c"]
        late = await LinkClient.connect(tmp_path)
        assert (await read(late, 5))[1:] == [torn_line, *rest]
        for client in (early, late):
            await client.close()


async def test_final_event_is_relayed_after_the_overflow_buffer_fills(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("preflight.run.link.server._MAX_OVERFLOW_BYTES", 5000)
    async with listening(tmp_path) as run:
        run.history.failed = True
        run.bus.remove_sink(run.history)
        for _ in range(10):
            run.bus.emit(TaskOutput(target="t", task="a", lines=[Line("out", "x" * 2000)]))
        run.emit("over")
        client = await LinkClient.connect(tmp_path)
        events = [decode(line) for line in await read(client, 4)]
        assert [type(event) for event in events] == [*[TaskOutput] * 3, Diagnostic]
        await client.close()


@pytest.mark.usefixtures("socket_kind")
async def test_a_cancel_is_acknowledged_by_an_event(tmp_path: Path) -> None:
    async with listening(tmp_path) as run:
        client = await LinkClient.connect(tmp_path)
        await client.cancel("kiosk/copy", kill=True)
        event = await run.recorder.wait_for(CancelRequested)
        assert (event.path, event.by, event.kill) == ("kiosk/copy", "operator", True)
        await client.close()


async def test_malformed_request_does_not_stop_the_run(tmp_path: Path) -> None:
    async with listening(tmp_path) as run:
        reader, writer = await asyncio.open_unix_connection(str(tmp_path / SOCKET_NAME))
        writer.write(b'not json\n{"do":"dance"}\n{"do":"cancel","path":7}\n')
        writer.write(b'{"do":"cancel","path":"x"}\n')
        await run.recorder.wait_for(CancelRequested, path="x")
        writer.write(b"x" * 200_000)  # exceeds the request limit, so the server disconnects
        assert await reader.read() == b""
        writer.close()
        client = await LinkClient.connect(tmp_path)
        assert len(await read(client, 1)) >= 1
        await client.close()


async def test_socket_is_private_and_removed_afterwards(tmp_path: Path) -> None:
    async with listening(tmp_path):
        mode = stat.S_IMODE(os.stat(tmp_path / SOCKET_NAME).st_mode)
        assert mode & 0o077 == 0
    assert not (tmp_path / SOCKET_NAME).exists()
    with pytest.raises(LinkError, match="no engine is listening"):
        await LinkClient.connect(tmp_path)


async def test_folder_longer_than_a_socket_address_works(tmp_path: Path) -> None:
    deep = tmp_path / ("d" * 60) / ("e" * 60)
    async with listening(deep) as run:
        run.emit("a")
        client = await LinkClient.connect(deep)
        assert len(await read(client, 1)) == 1
        await client.close()
        short = (deep / SOCKET_NAME).readlink()
    assert not short.parent.exists()


async def test_client_requests_plugin_inspection_and_wire_frames(tmp_path: Path) -> None:
    async with listening(tmp_path) as run:
        client = await LinkClient.connect(tmp_path)
        await client.inspect("slow_probe")
        await client.show_wire()
        await client.cancel("x")
        await run.recorder.wait_for(CancelRequested)
        assert (run.inspected, run.wire_shown) == (["slow_probe"], 1)
        await client.close()


@pytest.mark.usefixtures("socket_kind")
async def test_is_listening_detects_a_live_engine(tmp_path: Path) -> None:
    async with listening(tmp_path) as run:
        assert await asyncio.to_thread(is_listening, tmp_path)
        run.emit("on")
        client = await LinkClient.connect(tmp_path)  # still served after the probe
        assert len(await read(client, 1)) == 1
        await client.close()
        assert not exited_cleanly(tmp_path)
    assert exited_cleanly(tmp_path)
    assert not is_listening(tmp_path)
    with pytest.raises(LinkError, match="no engine is listening"):
        await LinkClient.connect(tmp_path)


async def test_tcp_port_rejects_clients_without_the_token(tmp_path, monkeypatch) -> None:
    monkeypatch.setenv("LOCALAPPDATA", str(tmp_path))
    served = []

    async def serve(reader, writer):
        served.append(await reader.readline())
        writer.close()

    async with await loopback.listen(tmp_path / "address", serve, limit=100) as server:
        reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname())
        writer.write(b"0" * 32 + b"hello\n")
        assert await reader.read() == b""
        writer.close()
        _, authorized = await loopback.connect(tmp_path / "address")
        authorized.write(b"hello\n")
        authorized.close()
        await eventually(lambda: served)
    assert served == [b"hello\n"]


async def test_other_program_on_a_dead_engines_port_is_not_mistaken_for_it(
    tmp_path, monkeypatch
) -> None:
    monkeypatch.setenv("LOCALAPPDATA", str(tmp_path))

    async def other_server(reader, writer):
        writer.write(b"HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n")
        writer.close()

    async with await asyncio.start_server(other_server, "127.0.0.1", 0) as server:
        port = server.sockets[0].getsockname()[1]
        loopback._write_address(tmp_path / "address", loopback._Address(port, b"a" * 32, b"b" * 32))
        assert not await asyncio.to_thread(loopback.is_listening, tmp_path / "address")
        with pytest.raises(ConnectionRefusedError):
            await loopback.connect(tmp_path / "address")


@pytest.mark.usefixtures("socket_kind")
async def test_cancel_arrives_although_its_client_leaves_at_once(tmp_path, monkeypatch) -> None:
    """The client cancels and closes between the engine's last read and its next write."""
    is_sending, is_closing = threading.Event(), threading.Event()
    write = asyncio.StreamWriter.write

    def write_late(writer, data):
        if b"diagnostic" in data:
            is_sending.set()
            assert is_closing.wait(TIMEOUT_S)
        write(writer, data)

    async def cancel_and_leave():
        client = await LinkClient.connect(tmp_path)
        assert await asyncio.to_thread(is_sending.wait, TIMEOUT_S)
        await client.cancel("a")
        closing = asyncio.create_task(client.close())
        await yield_to_loop()
        is_closing.set()
        await closing

    monkeypatch.setattr(asyncio.StreamWriter, "write", write_late)
    monkeypatch.setattr("preflight.run.link.client._CLOSE_TIMEOUT_S", TIMEOUT_S)
    async with listening(tmp_path) as run:
        run.emit("first")
        await asyncio.to_thread(asyncio.run, cancel_and_leave())
        await eventually(lambda: run.recorder.of(CancelRequested))
        assert [event.path for event in run.recorder.of(CancelRequested)] == ["a"]


async def test_a_dead_run_is_found_without_a_connection_for_windows_to_refuse(
    tmp_path, monkeypatch
):
    monkeypatch.setenv("LOCALAPPDATA", str(tmp_path))
    server = await loopback.listen(tmp_path / "sock", lambda *_: asyncio.sleep(0), limit=100)
    server.close()
    monkeypatch.delattr("socket.create_connection")
    assert not loopback.is_listening(tmp_path / "sock")
