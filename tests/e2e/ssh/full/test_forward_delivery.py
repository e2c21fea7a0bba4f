"""The expensive tests of ``../test_forward_delivery.py``."""

import asyncio
import json
import shutil
import socket

import pytest

from preflight.plugins import timeouts
from preflight.plugins.extensions import FORWARD
from preflight.plugins.launch import plugin_environment
from tests.e2e.ssh.test_forward_delivery import LOCAL, Run, distant, run, write
from tests.e2e.ssh.test_forward_delivery import call as call
from tests.e2e.ssh.test_forward_delivery import closed_port as closed_port
from tests.e2e.ssh.test_forward_delivery import hosts as hosts
from tests.e2e.ssh.test_forward_delivery import listener as listener
from tests.e2e.ssh.test_forward_delivery import service as service
from tests.e2e.ssh.test_forward_delivery import silent_port as silent_port
from tests.support.command import preflight
from tests.support.fleet import inventory
from tests.support.pages import blocks


async def test_cue_fails_in_a_worker(tmp_path, servers, closed_port):
    write(tmp_path, inventory(servers.get(), ["a", "b"]), "", closed_port)
    assert (await run(tmp_path, "apply", "--processes", "2")).statuses() == ["failed", "failed"]


def test_verify_sees_the_failure_of_a_run(tmp_path, closed_port):
    write(tmp_path, LOCAL, "", closed_port)
    params = json.dumps({"port": closed_port})
    outcome = preflight(tmp_path, "plugin", "verify", "client", "--params", params, "--local")
    assert "was lost: nothing listens" in " ".join(outcome.out.split()), outcome.out


async def test_closing_waits_while_data_moves(call, listener, monkeypatch):
    monkeypatch.setattr(timeouts, "FORWARD_STALL_S", 2.0)
    loop = asyncio.get_running_loop()
    await call.send(listener.getsockname()[1], 100_000_000)
    closing = asyncio.create_task(call.error())
    received = 0
    with (await loop.sock_accept(listener))[0] as service:
        while data := await loop.sock_recv(service, 1 << 16):
            received += len(data)
            await asyncio.wait([closing], timeout=len(data) / 2_000_000)  # read 2 MB/s
    assert (await closing, call.warnings, received) == ("", [], call.sent)


async def test_cue_fails_if_nothing_listens(tmp_path, hosts, closed_port):
    write(tmp_path, hosts, "", closed_port)
    applied = await run(tmp_path)
    assert (applied.code, applied.statuses()) == (1, ["failed"]), applied.text
    assert f"was lost: nothing listens on 127.0.0.1:{closed_port}" in applied.text


async def test_cue_fails_if_forwarding_is_forbidden(tmp_path, servers, service):
    async with distant(servers.get("AllowTcpForwarding no")) as hosts:
        write(tmp_path, hosts, "", service.port)
        applied = await run(tmp_path)
    assert applied.code == 1, applied.text
    assert "was lost: the target's SSH server forbids forwarding" in applied.text


async def test_polling_until_the_service_is_up_succeeds(tmp_path, hosts, closed_port):
    members = """
        def talk(self, address, port):
            cue(address)
            assert not is_up(address)
            with socket.create_server(("127.0.0.1", port)) as server:
                cue(address)
                server.accept()[0].makefile().read()
    """
    write(tmp_path, hosts, members, closed_port)
    applied = await run(tmp_path)
    assert (applied.statuses(), applied.has_warned) == (["changed"], False), applied.text


async def test_refusal_without_data_is_no_problem(tmp_path, hosts, closed_port):
    members = "def talk(self, address, port): socket.create_connection(address).close()"
    write(tmp_path, hosts, members, closed_port)
    applied = await run(tmp_path)
    assert (applied.statuses(), applied.has_warned) == (["changed"], False), applied.text


@pytest.mark.parametrize("items", [1, 3])
async def test_check_keeps_its_result(tmp_path, hosts, closed_port, items):
    """In a loop, the later items are checked again within the call that applies."""
    members = """
        def check(self, ctx, args, handle):
            with handle.forward(args["port"]) as address:
                cue(address)
                return CheckResult(not is_up(address))
        def apply(self, ctx, args, handle):
            return ApplyResult()
    """
    write(tmp_path, hosts, members, *[closed_port] * items)
    applied = await run(tmp_path)
    assert (applied.statuses(), applied.has_warned) == (["changed"], False), applied.text


@pytest.mark.skipif(not shutil.which("node"), reason="node is not installed")
async def test_forward_that_a_plugin_in_another_language_leaves_open(tmp_path, hosts, closed_port):
    plugin = write(tmp_path, hosts, "", closed_port)
    handlers = """
    async function check() { return {needs_change: true}; }
    async function apply(args, call) {
      const {host, port} = await call.request('forward', {port: args.port});
      const client = (await import('node:net')).connect(port, host).on('error', () => {});
      await new Promise(resolve => client.end('GO', resolve));
      client.destroy();
      return {};
    }
    """
    code = blocks("docs/plugins/protocol.md", "js")[0].replace("browser_policy", "client")
    for name in ("check", "apply"):
        code = code.replace(f"function {name}(", f"function unused_{name}(")
    plugin.write_text(code.replace("capabilities: []", f"capabilities: ['{FORWARD}']") + handlers)
    applied = await run(tmp_path)
    assert applied.statuses() == ["failed"], applied.text
    assert "was lost: nothing listens" in applied.text


async def test_own_timeout_ends_the_wait_for_a_silent_address(tmp_path, hosts, silent_port):
    members = """
        def apply(self, ctx, args, handle):
            try:
                with handle.forward(args["port"]) as address:
                    cue(address)
                    raise TimeoutError
            except TimeoutError:
                return ApplyResult()
    """
    write(tmp_path, hosts, members, silent_port)
    applied = await run(tmp_path)
    assert (applied.statuses(), applied.has_warned) == (["changed"], True), applied.text
    assert "no answer in 2 s" in applied.text
    assert "Traceback" not in applied.text


def test_trace_from_before_check_was_marked_still_replays(tmp_path):
    members = """
        def check(self, ctx, args, handle):
            try:
                with handle.forward(args["port"]):
                    pass
            except Exception:
                return CheckResult(True)
        def apply(self, ctx, args, handle):
            return ApplyResult()
    """
    write(tmp_path, LOCAL, members, 70000, 70001)
    assert Run(tmp_path, "apply", "--trace-wire", "trace").code == 0
    lines = [json.loads(line) for line in (tmp_path / "trace").read_text().splitlines()]
    frames = [line["frame"] for line in lines if line.get("frame", {}).get("method") == "forward"]
    marks = [frame["params"].pop("check", False) for frame in frames]
    assert any(marks)
    (tmp_path / "trace").write_text("".join(json.dumps(line) + "\n" for line in lines))
    outcome = preflight(tmp_path, "plugin", "replay", "trace", "--plugin", "client")
    assert outcome.code == 0, outcome


async def test_data_that_the_target_has_accepted_counts_as_delivered(call, listener):
    await call.send(listener.getsockname()[1], 1000)
    assert (await call.error(), call.warnings) == ("", [])


async def test_apply_fails_if_the_service_dies_with_data_left(call, listener):
    await call.send(listener.getsockname()[1], 100_000_000)
    closing = asyncio.create_task(call.error())
    (await asyncio.get_running_loop().sock_accept(listener))[0].close()
    assert "ended the connection early" in await closing


async def test_service_that_listens_only_on_ipv6_is_reached(call):
    try:
        server = socket.create_server(("::1", 0), family=socket.AF_INET6)
    except OSError:
        pytest.skip("this machine has no IPv6")
    with server:
        await call.send(server.getsockname()[1], 10)
        assert await call.error() == ""
        with server.accept()[0] as service:
            assert service.recv(99) == bytes(10)


@pytest.mark.parametrize(
    ("given", "lower", "upper"),
    [
        ({}, "127.0.0.1", "127.0.0.1"),
        ({"no_proxy": "a,.b"}, "a,.b,127.0.0.1", "a,.b,127.0.0.1"),
        ({"NO_PROXY": "a", "no_proxy": ""}, "a,127.0.0.1", "a,127.0.0.1"),
        ({"no_proxy": "a", "NO_PROXY": "b, 127.0.0.1"}, "a,127.0.0.1", "b,127.0.0.1"),
        ({"no_proxy": "127.0.0.10"}, "127.0.0.10,127.0.0.1", "127.0.0.10,127.0.0.1"),
        ({"no_proxy": "*"}, "*", "*"),
    ],
)
@pytest.mark.parametrize("variable", ["http_proxy", "HTTPS_PROXY", "all_proxy"])
def test_forwards_are_exempt_from_a_proxy(variable, given, lower, upper):
    environment = plugin_environment({variable: "http://127.0.0.1:1", **given})
    assert (environment["no_proxy"], environment["NO_PROXY"]) == (lower, upper)
