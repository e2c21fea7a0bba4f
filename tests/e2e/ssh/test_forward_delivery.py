"""Data that a forward could not deliver is never a silent success."""

import asyncio
import json
import os
import socket
import sys
import textwrap
from collections.abc import AsyncGenerator, Iterator
from contextlib import ExitStack, asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from preflight.plugins import relay_ends, timeouts
from preflight.plugins.extensions import FORWARD, ForwardParams
from preflight.plugins.forwards import Forwards
from preflight.plugins.launch import plugin_environment
from preflight.plugins.protocol import BatchResult, Response
from preflight.plugins.verify.conversation import ConformanceError
from preflight.plugins.verify.kit import Kit, Subject
from preflight.plugins.verify.scenarios import SCENARIOS
from preflight.targets.local.target import LocalTarget
from preflight_sdk import CheckResult
from preflight_sdk.testing import Harness
from tests.support.command import preflight
from tests.support.fleet import inventory
from tests.support.services import line_service
from tests.support.ssh_fixtures import make_target_fixture
from tests.support.tcp_proxy import proxy

LOCAL = {"inventory": {"hosts": [{"name": "a", "transport": "local"}]}}
WARNING = "plugin_data_undelivered"
PLUGIN = """\
import socket
from preflight_sdk import ApplyResult, CheckResult, serve

def cue(address):
    with socket.create_connection(address) as client:
        client.sendall(b"count\\nGO")

def is_up(address, *, half_close=False):
    try:
        with socket.create_connection(address) as client:
            client.sendall(b"send 3\\n")
            if half_close:
                client.shutdown(socket.SHUT_WR)
            return bool(client.recv(9))
    except OSError:
        return False

class Base:
    name, version = "client", "1.0.0"
    def check(self, ctx, args, handle):
        return CheckResult(True)
    def apply(self, ctx, args, handle):
        with handle.forward(args["port"]) as address:
            self.talk(address, args["port"])
        return ApplyResult()
    def talk(self, address, port):
        cue(address)

class Client(Base):
{}

serve(Client)
"""


@pytest.fixture
def service():
    with line_service() as running:
        yield running


@pytest.fixture
def closed_port() -> Iterator[int]:
    with socket.socket() as reserved:
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # a plugin may listen on it
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


@pytest.fixture
def silent_port() -> Iterator[int]:
    """A port that gives no answer, because its queue is full."""
    with socket.create_server(("127.0.0.1", 0), backlog=0) as server, ExitStack() as stack:
        for _ in range(3):
            waiting = stack.enter_context(socket.socket())
            waiting.setblocking(False)
            waiting.connect_ex(server.getsockname())
        yield server.getsockname()[1]


@asynccontextmanager
async def distant(server) -> AsyncGenerator[dict[str, object]]:
    """Return the config of a target with 20 ms of latency."""
    async with proxy(server.port, delay_s=0.01) as line:
        host = {"port": line.port, "host_key_policy": "accept-new"}
        yield inventory(server, ["a"], a=host)


@pytest.fixture(params=["local", "ssh"])
async def hosts(request, servers):
    if request.param == "local":
        yield LOCAL
        return
    async with distant(servers.get()) as config:
        yield config


def write(folder: Path, hosts, members: str, *ports: object) -> Path:
    """Write a project with one task, which is a loop if there are several ports."""
    plugin = folder / "plugins/preflight-plugin-client"
    plugin.parent.mkdir()
    code = textwrap.indent(textwrap.dedent(members or "pass"), " " * 4)
    plugin.write_text(f"#!{sys.executable}\n{PLUGIN.format(code)}")
    plugin.chmod(0o755)
    (folder / "preflight.yml").write_text(json.dumps(hosts))
    task: dict[str, object] = {"module": "client", "params": {"port": ports[0]}}
    if len(ports) > 1:
        task |= {"for_each": ports, "params": {"port": "{{ item }}"}}
    (folder / "site.yml").write_text(json.dumps({"tasks": [task]}))
    return plugin


class Run:
    def __init__(self, folder: Path, command: str, *flags: str) -> None:
        outcome = preflight(folder, command, "site.yml", "--output", "json", *flags)
        self.code, self.text = outcome.code, outcome.out + outcome.err
        self.events: list[dict[str, Any]] = [json.loads(line) for line in outcome.out.splitlines()]
        self.has_warned = any(event.get("code") == WARNING for event in self.events)

    def statuses(self, kind: str = "task_finished") -> list[str]:
        return [event["status"] for event in self.events if event["type"] == kind]


async def run(folder: Path, command: str = "apply", *flags: str) -> Run:
    """Run in a thread, so that this event loop can serve the proxy."""
    return await asyncio.to_thread(Run, folder, command, *flags)


@pytest.mark.parametrize("delay_s", [0, 0.02])
async def test_cue_that_ends_only_its_sending_side_fails(closed_port, delay_s):
    """Node's ``socket.end(cue, done)`` keeps the socket open while the plugin returns."""
    forwards, target = Forwards(), LocalTarget("a")
    forwards.begin_call("apply", lambda index, text: None)
    address = await forwards.open(ForwardParams(port=closed_port), target)
    with socket.create_connection(("127.0.0.1", address["port"])) as client:
        client.sendall(b"GO")
        client.shutdown(socket.SHUT_WR)
        await asyncio.sleep(delay_s)  # the plugin's answer takes longer than the refusal
        await forwards.close_all()
    assert "was lost: nothing listens" in forwards.judged(Response()).error


async def test_cue_to_a_name_fails_if_nothing_listens(tmp_path, hosts, closed_port):
    members = """
        def apply(self, ctx, args, handle):
            with handle.forward(args["port"], "localhost") as address:
                cue(address)
            return ApplyResult()
    """
    write(tmp_path, hosts, members, closed_port)
    assert "was lost: nothing listens on localhost" in (await run(tmp_path)).text


@pytest.mark.full_except("local-False")
@pytest.mark.parametrize("half_close", [False, True])
async def test_polling_until_the_service_is_down_warns(tmp_path, hosts, closed_port, half_close):
    members = f"""
        def talk(self, address, port):
            with socket.create_server(("127.0.0.1", port)) as server:
                cue(address)
                server.accept()[0].makefile().read()
            assert not is_up(address, half_close={half_close})
    """
    write(tmp_path, hosts, members, closed_port)
    applied = await run(tmp_path)
    assert (applied.code, applied.statuses(), applied.has_warned) == (0, ["changed"], True)


LOOPS = {
    "item by item": "",
    "left open": """
        blocks = []
        def apply(self, ctx, args, handle):
            self.blocks.append(handle.forward(args["port"]))
            cue(self.blocks[-1].__enter__())
            return ApplyResult()
    """,
    "reported within the block": """
        def apply_batch(self, ctx, items, handle, report):
            for item in items:
                with handle.forward(item.args["port"]) as address:
                    cue(address)
                    report(item, ApplyResult())
    """,
}


@pytest.mark.full_except("local-left open")
@pytest.mark.parametrize("kind", LOOPS)
async def test_only_the_item_that_lost_data_fails(tmp_path, hosts, service, closed_port, kind):
    with line_service() as other:
        write(tmp_path, hosts, LOOPS[kind], service.port, closed_port, other.port)
        applied = await run(tmp_path)
    assert applied.statuses("item_finished") == ["changed", "failed", "changed"], applied.text


class Call:
    """An apply with one forward, served in this process."""

    def __init__(self, target: object) -> None:
        self.forwards = Forwards()
        self.warnings: list[str] = []
        self._target = target
        self.forwards.begin_call("apply", lambda index, text: self.warnings.append(text))

    async def send(self, port: int, size: int, index: int | None = None) -> None:
        """Send ``size`` bytes, or as many as fit, and close the socket."""
        opened = await self.forwards.open(ForwardParams(port, index=index), self._target)
        self.sent = 0
        with socket.create_connection(("127.0.0.1", int(str(opened["port"])))) as client:
            client.setblocking(False)
            while self.sent < size and await _is_writable(client):
                self.sent += client.send(bytes(min(1 << 16, size - self.sent)))

    async def error(self) -> str:
        await self.forwards.close_all()
        return self.forwards.judged(Response()).error


async def _is_writable(client: socket.socket) -> bool:
    loop, writable = asyncio.get_running_loop(), asyncio.Event()
    loop.add_writer(client, writable.set)
    try:
        await asyncio.wait_for(writable.wait(), 0.5)
    except TimeoutError:
        return False
    finally:
        loop.remove_writer(client)
    return True


@pytest.fixture(params=["local", "ssh"])
async def call(request, servers, folder):
    async with make_target_fixture(request.param, servers, folder).target as target:
        yield Call(target)


@pytest.fixture
def listener() -> Iterator[socket.socket]:
    """A service that reads only when the test does."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.setblocking(False)
        yield server


async def test_apply_fails_if_no_data_moves(call, listener, monkeypatch):
    monkeypatch.setattr(timeouts, "FORWARD_STALL_S", 0.2)
    await call.send(listener.getsockname()[1], 100_000_000)
    assert "was lost: no data has moved to 127.0.0.1" in await call.error()


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux shows who holds a socket")
async def test_apply_fails_if_the_service_dies_before_the_forward_is_closed(
    call, listener, monkeypatch
):
    """The plugin has closed its socket, but the end of its data is still queued behind the rest."""
    monkeypatch.setattr(relay_ends, "_MAX_READS", 1)
    await call.send(listener.getsockname()[1], 100_000_000)
    (connection,) = call.forwards._deliveries.claim(None)
    (await asyncio.get_running_loop().sock_accept(listener))[0].close()
    await connection.relay.task
    assert "ended the connection early" in await call.error()


async def test_item_whose_data_a_cancel_cuts_is_no_success(call, silent_port):
    reported: list[BatchResult] = []
    await call.send(silent_port, 10, index=0)
    call.forwards.pass_on([BatchResult(index=0)], reported.extend)
    assert not reported
    call.forwards.end_call()
    assert "was cut" in reported[0].error


async def test_data_that_is_lost_after_its_item_gives_a_warning(call, closed_port):
    assert not call.forwards.judged_items([BatchResult(index=0)])[0].error
    await call.send(closed_port, 10)
    await call.forwards.close_all()
    call.forwards.warn_of_leftovers()
    assert ["nothing listens" in warning for warning in call.warnings] == [True]


def test_exemptions_stay_as_they_are_without_a_proxy():
    environment = plugin_environment({"http_proxy": "", "no_proxy": "a"})
    assert (environment["no_proxy"], environment.get("NO_PROXY")) == ("a", None)


async def test_socket_path_gets_a_clear_error(tmp_path):
    path, message = "/run/player.sock", "is a path: pass a Unix socket as path"
    command = [str(write(tmp_path, LOCAL, "", path))]
    assert message in (await run(tmp_path)).text

    class Plugin:
        def check(self, ctx, args, handle):
            with handle.forward(Path(path)):
                return CheckResult(False)

    assert message in Harness(Plugin).check({}).error
    kit = Kit(
        Subject(command=command, name="client", environment=os.environ, params={"port": path})
    )
    kit.handshake = {"capabilities": [FORWARD]}
    with pytest.raises(ConformanceError, match=message):
        SCENARIOS["V2-EX-07"](kit)
