"""``handle.forward``, on a local target and over SSH."""

import asyncio
import json
import os
import shutil
import signal
import socket
import sys
import textwrap
import tracemalloc
from pathlib import Path

import psutil
import pytest

from preflight.errors import TargetError
from preflight.plugins.extensions import FORWARD, ForwardParams
from preflight.plugins.forwards import Forwards
from preflight.plugins.verify.conversation import ConformanceError
from preflight.plugins.verify.kit import Kit, Subject
from preflight.plugins.verify.scenarios import SCENARIOS
from preflight.project.inventory.hosts import Host
from preflight.targets import make_target
from preflight_sdk import CheckResult, Context, Handle, HandleError
from preflight_sdk.testing import POSIX, FakeTarget, Harness
from tests.support.command import RunningCommand, preflight
from tests.support.fleet import inventory
from tests.support.pages import blocks
from tests.support.services import is_listening, line_service
from tests.support.ssh_fixtures import make_target_fixture
from tests.support.waiting import wait_until

LOCAL = {"inventory": {"hosts": [{"name": "a", "transport": "local"}]}}
PLUGIN = """\
import os, socket
from preflight_sdk import ApplyResult, CheckResult, serve

def ask(address, line=b"send 3\\n"):
    with socket.create_connection(address) as client:
        client.sendall(line)
        assert client.recv(9)

class Client:
    name, version = "client", "1.0.0"
    def check(self, ctx, args, handle):
        port = args["port"]
{}
        return CheckResult(False)
    def apply(self, ctx, args, handle):
        return ApplyResult()

serve(Client)
"""
ASK = "with handle.forward(port) as address:\n    ask(address)"


@pytest.fixture
def service():
    with line_service() as running:
        yield running


@pytest.fixture
def closed_port():
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


@pytest.fixture(params=["local", "ssh"])
def hosts(request, servers):
    return LOCAL if request.param == "local" else inventory(servers.get(), ["a"])


def write(folder: Path, hosts, body: str, *tasks) -> Path:
    plugin = folder / "plugins/preflight-plugin-client"
    plugin.parent.mkdir()
    code = textwrap.indent(textwrap.dedent(body), " " * 8)
    plugin.write_text(f"#!{sys.executable}\n{PLUGIN.format(code)}")
    plugin.chmod(0o755)
    (folder / "preflight.yml").write_text(json.dumps(hosts))
    steps = [task if isinstance(task, dict) else {"params": {"port": task}} for task in tasks]
    playbook = {"tasks": [{"module": "client", "ignore_errors": True, **step} for step in steps]}
    (folder / "site.yml").write_text(json.dumps(playbook))
    return plugin


def results(folder: Path, *flags: str, kind: str = "task_finished") -> list[str]:
    """Check, and return the event of each task as text."""
    outcome = preflight(folder, "check", "site.yml", "--output", "json", *flags)
    assert outcome.out, outcome.err
    return [line for line in outcome.out.splitlines() if json.loads(line)["type"] == kind]


def statuses(events: list[str]) -> list[str]:
    return [json.loads(event)["status"] for event in events]


def test_block_carries_data_beside_commands_and_then_ends(tmp_path, hosts, service):
    body = """
        with handle.forward(port):
            pass
        with handle.forward(port) as address:
            assert address[0] == "127.0.0.1"
            client = socket.create_connection(address)
            client.sendall(b"count\\n" + bytes(5_000_000))
            assert handle.run_command("echo hi").stdout == "hi\\n"
            client.shutdown(socket.SHUT_WR)
            assert client.makefile().read() == "5000000"
            idle = socket.create_connection(address)
        assert socket.socket().connect_ex(address)
        try:
            assert not idle.recv(1)
        except ConnectionResetError:
            pass
    """
    write(tmp_path, hosts, body, service.port)
    assert statuses(found := results(tmp_path)) == ["ok"], found
    wait_until(lambda: len(service.accepted) >= 2 and not service.open)
    assert len(service.accepted) == 2  # no probe


@pytest.mark.parametrize("size", [5, 5_000_000])
def test_what_is_sent_just_before_the_end_arrives(tmp_path, hosts, service, size):
    body = f"""
        with handle.forward(port) as address, socket.create_connection(address) as client:
            client.sendall(b"count\\n" + bytes({size}))
    """
    write(tmp_path, hosts, body, service.port)
    assert statuses(results(tmp_path)) == ["ok"]
    wait_until(lambda: service.counts)
    assert service.counts == [size]


@pytest.mark.parametrize("end", ["pass", "os._exit(3)"])
def test_forward_ends_with_its_call_or_its_plugin(tmp_path, service, end):
    body = f"""
        if port:
            self.block = handle.forward(port)
            address = self.block.__enter__()
            open("port", "w").write(str(address[1]))
            {end}
        else:
            assert socket.socket().connect_ex(("127.0.0.1", int(open("port").read())))
    """
    write(tmp_path, LOCAL, body, service.port, 0)
    assert statuses(found := results(tmp_path))[1] == "ok", found


def test_error_names_a_closed_port_only_for_its_own_call(tmp_path, hosts, closed_port):
    write(tmp_path, hosts, f"assert port\n{ASK}", closed_port, 0)
    refused, other = results(tmp_path)
    assert f"nothing listens on 127.0.0.1:{closed_port}" in refused
    assert "AssertionError" in other
    assert "nothing listens" not in other


def test_error_names_a_closed_port_only_for_its_own_item(tmp_path, closed_port):
    loop = {"for_each": [closed_port, 0], "params": {"port": "{{ item }}"}}
    write(tmp_path, LOCAL, f"assert port\n{ASK}", loop)
    items = results(tmp_path, kind="item_finished")
    assert ["nothing listens" in item for item in items] == [True, False]


def test_error_names_a_forbidden_forward(tmp_path, servers, service):
    write(tmp_path, inventory(servers.get("AllowTcpForwarding no"), ["a"]), ASK, service.port)
    assert f"forbids forwarding to 127.0.0.1:{service.port}" in results(tmp_path)[0]


def test_lost_line_is_a_reset_and_is_named(tmp_path, servers, service):
    server = servers.isolated()
    body = """
        with handle.forward(port) as address:
            ask(address, b"count\\n")
    """
    write(tmp_path, inventory(server, ["a"]), body, service.port)
    with RunningCommand(tmp_path, ["check", "site.yml"], events=True) as command:
        wait_until(lambda: service.open)
        server.cut()
        failure = str(command.wait_for("task_finished"))
    assert "ConnectionResetError" in failure
    assert "the connection was lost" in failure


async def test_cancel_spares_a_forward_that_is_marked_as_clean_up():
    forwards, target = Forwards(), make_target(Host(name="a", transport="local"))
    opened = [await forwards.open(ForwardParams(1, cleanup=mark), target) for mark in (False, True)]
    forwards.abort(spare_cleanup=True)
    listening = {each.laddr.port for each in psutil.Process().net_connections()}
    forwards.abort()
    assert [each["port"] in listening for each in opened] == [False, True]


def test_bad_addresses_are_refused(tmp_path):
    body = 'with handle.forward(port, "a b" if port == 1 else "127.0.0.1"): pass'
    write(tmp_path, LOCAL, body, 70000, 1)
    bad_port, bad_host = results(tmp_path)
    assert "<= 65535" in bad_port
    assert "'a b' is not a name or an IP address" in bad_host


def test_device_refuses(tmp_path, closed_port):
    device = {"name": "a", "transport": "none", "address": "127.0.0.1"}
    write(tmp_path, {"inventory": {"hosts": [device]}}, ASK, closed_port)
    assert "forward: the target is a device" in results(tmp_path)[0]


async def test_winrm_refuses():
    target = make_target(Host(name="a", address="127.0.0.1", transport="winrm"))
    with pytest.raises(TargetError, match="WinRM cannot forward"):
        await Forwards().open(ForwardParams(port=1), target)


def test_cancel_ends_it_and_clean_up_opens_another(tmp_path, hosts, service):
    body = """
        try:
            with handle.forward(port) as address:
                ask(address, b"count\\n")
        finally:
            assert socket.socket().connect_ex(address)
            with handle.forward(port) as again:
                ask(again)
            open("cleaned", "w").close()
    """
    write(tmp_path, hosts, body, service.port)
    with RunningCommand(tmp_path, ["check", "site.yml", "--cancel-grace", "30s"]) as command:
        wait_until(lambda: service.open)
        command.send(signal.SIGINT)
        assert command.end().code == 130
    assert (tmp_path / "cleaned").exists()
    wait_until(lambda: not service.open)


@pytest.mark.parametrize("kind", ["local", "ssh"])
async def test_slow_reader_does_not_make_memory_grow(servers, folder, service, kind):
    forwards, loop = Forwards(), asyncio.get_running_loop()
    async with make_target_fixture(kind, servers, folder).target as target:
        opened = await forwards.open(ForwardParams(port=service.port), target)
        with socket.socket() as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
            client.setblocking(False)
            await loop.sock_connect(client, (opened["host"], opened["port"]))
            await loop.sock_sendall(client, b"send 1000000000\n")
            received = 0
            tracemalloc.start()
            try:
                while received < 30_000_000:
                    await target.exec("true", short=True)  # the reader's slow work
                    received += len(await loop.sock_recv(client, 1 << 16))
                _, peak_bytes = tracemalloc.get_traced_memory()
            finally:
                tracemalloc.stop()
            assert peak_bytes < 8_000_000  # a channel's window has 2 MiB
            forwards.abort()
        assert not is_listening(opened["port"])


def test_replay_reaches_no_service(tmp_path, service):
    write(tmp_path, LOCAL, ASK, service.port)
    assert statuses(results(tmp_path, "--trace-wire", "trace")) == ["ok"]
    lines = [json.loads(line) for line in (tmp_path / "trace").read_text().splitlines()]
    (result,) = (r for line in lines if "port" in (r := line.get("frame", {}).get("result", {})))
    result["port"] = service.port  # as if a service had taken the recorded port since
    (tmp_path / "trace").write_text("".join(json.dumps(line) + "\n" for line in lines))
    outcome = preflight(tmp_path, "plugin", "replay", "trace", "--plugin", "client")
    assert (outcome.code, "which a replay refuses" in outcome.out) == (1, True), outcome
    assert len(service.accepted) == 1


def test_verify_finds_bad_params(tmp_path):
    command = [str(write(tmp_path, LOCAL, ASK))]
    kit = Kit(Subject(command=command, name="client", environment=os.environ, params={"port": "x"}))
    kit.handshake = {"capabilities": [FORWARD]}
    with pytest.raises(ConformanceError, match=r"forward: Expected `int \| null`, got `str`"):
        SCENARIOS["V2-EX-07"](kit)


@pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")
def test_plugin_in_another_language(tmp_path, service, closed_port):
    plugin = write(tmp_path, LOCAL, "", service.port, closed_port)
    check = """
    async function check(args, call) {
      const {host, port} = await call.request('forward', {port: args.port});
      const client = (await import('node:net')).connect(port, host);
      client.write('send 3\\n');
      await new Promise((resolve, reject) => client.on('data', resolve).on('error', reject));
      return {needs_change: false};
    }
    """
    code = blocks("docs/plugins/protocol.md", "js")[0].replace("browser_policy", "client")
    code = code.replace("function check(", "function unused(") + check
    plugin.write_text(code.replace("capabilities: []", f"capabilities: ['{FORWARD}']"))
    reached, refused = results(tmp_path)
    assert statuses([reached]) == ["ok"], reached
    assert "nothing listens" in refused
    plugin.write_text(code)
    assert "unknown method: forward" in results(tmp_path)[0]


def test_harness_gives_the_address_of_the_test():
    class Plugin:
        def check(self, ctx, args, handle):
            with handle.forward(args["port"]) as address:
                return CheckResult(False, str(address))

    target = FakeTarget()
    target.on_forward(6379, ("127.0.0.1", 7))
    harness = Harness(Plugin, target)
    outcome = harness.check({"port": 6379})
    assert outcome.result.message == "('127.0.0.1', 7)"
    assert [(op.method, op.options["port"]) for op in outcome.ops] == [("forward", 6379)]
    assert "add one with on_forward()" in harness.check({"port": 1}).error
    assert harness.check({"port": 6379}, cancel_after=1).cancelled


def test_host_without_the_extension_gives_a_clear_error():
    with pytest.raises(HandleError, match=f"needs a host with {FORWARD}"):
        Handle(None, Context(), POSIX).forward(1)


def test_forward_is_not_counted_as_a_command_or_a_file(tmp_path, service):
    write(tmp_path, LOCAL, ASK + "\nhandle.run_command('true')", service.port)
    usages = [json.loads(event)["used"] for event in results(tmp_path, kind="plugin_usage")]
    assert [sum(used.get(name, 0) for used in usages) for name in ("operations", FORWARD)] == [1, 1]
