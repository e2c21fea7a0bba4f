"""The expensive tests of ``../test_forward.py``."""

import asyncio
import json
import shutil
import signal
import socket
import tracemalloc

import pytest

from preflight.plugins.extensions import FORWARD, ForwardParams
from preflight.plugins.forwards import Forwards
from tests.e2e.ssh.test_forward import ASK, LOCAL, results, statuses, write
from tests.e2e.ssh.test_forward import closed_port as closed_port
from tests.e2e.ssh.test_forward import service as service
from tests.support.command import RunningCommand, preflight
from tests.support.fleet import inventory
from tests.support.pages import blocks
from tests.support.services import is_listening
from tests.support.ssh_fixtures import make_target_fixture
from tests.support.waiting import wait_until
from tests.support.windows.machine import Machine
from tests.support.windows.targets import windows_sshd


def test_workers_forward(tmp_path, servers, service):
    write(tmp_path, inventory(servers.get(), ["a", "b"]), ASK, service.port)
    assert statuses(results(tmp_path, "--processes", "2")) == ["ok", "ok"]


def test_windows_over_ssh_forwards(tmp_path, service):
    (tmp_path / "machine").mkdir()
    with windows_sshd(Machine(tmp_path / "machine")) as server:
        body = f"assert handle.info.family == 'windows'\n{ASK}"
        write(tmp_path, inventory(server, ["a"]), body, service.port)
        assert statuses(found := results(tmp_path)) == ["ok"], found


def test_bundle_forwards(tmp_path, service):
    write(tmp_path, LOCAL, ASK, service.port)
    staged = preflight(tmp_path, "stage", "site.yml")
    assert staged.code == 0, staged
    (bundle,) = tmp_path.rglob("*.zip")
    outcome = preflight(tmp_path, "apply", "--bundle", str(bundle), "-t", "a")
    assert (outcome.code, len(service.accepted)) == (0, 1), outcome


@pytest.mark.parametrize("flags", [[], ["--local"], ["-t", "a"]])
def test_verify_forwards_only_to_a_real_target(tmp_path, servers, service, flags):
    write(tmp_path, inventory(servers.get(), ["a"]), ASK)
    params = json.dumps({"port": service.port})
    outcome = preflight(tmp_path, "plugin", "verify", "client", "--params", params, *flags)
    assert outcome.code == 0, outcome.out
    assert bool(service.accepted) == bool(flags)
    assert ("no service to forward to" in " ".join(outcome.out.split())) != bool(flags)


@pytest.fixture(params=["local", "ssh"])
def hosts(request, servers):
    return LOCAL if request.param == "local" else inventory(servers.get(), ["a"])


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


def test_device_refuses(tmp_path, closed_port):
    device = {"name": "a", "transport": "none", "address": "127.0.0.1"}
    write(tmp_path, {"inventory": {"hosts": [device]}}, ASK, closed_port)
    assert "forward: the target is a device" in results(tmp_path)[0]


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


def test_forward_is_not_counted_as_a_command_or_a_file(tmp_path, service):
    write(tmp_path, LOCAL, ASK + "\nhandle.run_command('true')", service.port)
    usages = [json.loads(event)["used"] for event in results(tmp_path, kind="plugin_usage")]
    assert [sum(used.get(name, 0) for used in usages) for name in ("operations", FORWARD)] == [1, 1]
