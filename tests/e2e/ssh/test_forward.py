"""``handle.forward``, on a local target and over SSH."""

import json
import os
import socket
import sys
import textwrap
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
from tests.support.services import line_service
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


async def test_winrm_refuses():
    target = make_target(Host(name="a", address="127.0.0.1", transport="winrm"))
    with pytest.raises(TargetError, match="WinRM cannot forward"):
        await Forwards().open(ForwardParams(port=1), target)


def test_verify_finds_bad_params(tmp_path):
    command = [str(write(tmp_path, LOCAL, ASK))]
    kit = Kit(Subject(command=command, name="client", environment=os.environ, params={"port": "x"}))
    kit.handshake = {"capabilities": [FORWARD]}
    with pytest.raises(ConformanceError, match=r"forward: Expected `int \| null`, got `str`"):
        SCENARIOS["V2-EX-07"](kit)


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
