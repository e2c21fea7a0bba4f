"""``handle.forward(path=…)``, on a local target and over SSH."""

import asyncio
import os
import socket
import socketserver
import threading
from contextlib import suppress
from pathlib import Path

import pytest

from preflight.errors import TargetError
from preflight.plugins.extensions import FORWARD, ForwardParams, require_extension
from preflight.plugins.forwards import Forwards
from preflight.plugins.protocol import Response
from preflight_sdk import CheckResult, Context, Handle, HandleError
from preflight_sdk.testing import POSIX, FakeTarget, Harness
from tests.e2e.ssh.test_forward import LOCAL, results, statuses, write
from tests.support.fleet import inventory
from tests.support.ssh_fixtures import make_target_fixture, ssh_target
from tests.support.sshd import accounts_skip_reason

ASK = """
    with handle.forward(path=port) as path, socket.socket(socket.AF_UNIX) as client:
        open("local", "w").write(path)
        assert os.stat(os.path.dirname(path)).st_mode & 0o777 == 0o700
        client.connect(path)
        client.sendall(b"hello\\n")
        assert client.recv(9) == b"HELLO\\n"
"""


class Shout(socketserver.StreamRequestHandler):
    def handle(self):
        self.server.clients.add(self)
        with suppress(ConnectionError):  # a cancel may close the socket before the answer
            for line in self.rfile:
                self.wfile.write(line.upper())
        self.server.clients.remove(self)


@pytest.fixture
def service(folder):
    with socketserver.ThreadingUnixStreamServer(str(folder / "shout.sock"), Shout) as server:
        os.chmod(server.server_address, 0o666)
        server.clients, server.daemon_threads = set(), True
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(params=["local", "ssh"])
def hosts(request, servers):
    return LOCAL if request.param == "local" else inventory(servers.get(), ["a"])


def test_private_socket_reaches_the_service_and_errors_give_the_cause(
    tmp_path, folder, hosts, service
):
    with socket.socket(socket.AF_UNIX) as stale:
        stale.bind(str(folder / "stale"))
    (folder / "stale").chmod(0o666)
    broken = {
        f"{folder}/no/such": "the target has no socket",
        f"{folder}/stale": "nothing listens on it",
        str(folder): "is not a socket",
        "run/x": "is not an absolute path",
    }
    write(tmp_path, hosts, ASK, *broken, service.server_address)
    *failed, last = results(tmp_path)
    assert statuses([last]) == ["ok"], last
    for event, message in zip(failed, broken.values(), strict=True):
        assert message in event
    local = Path((tmp_path / "local").read_text())
    assert local.name == "shout.sock"
    assert not local.parent.exists()


async def send_and_leave(target, path):
    """Send a cue without reading, and return the error of that apply."""
    forwards = Forwards()
    forwards.begin_call("apply", lambda index, text: None)
    opened = await forwards.open(ForwardParams(path=path), target)
    with socket.socket(socket.AF_UNIX) as client:
        client.connect(opened["path"])
        client.sendall(b"go\n")
    await asyncio.sleep(0)
    await forwards.close_all()
    return forwards.judged(Response()).error


@pytest.mark.parametrize("kind", ["local", "ssh"])
async def test_lost_cue_fails_the_apply(servers, folder, service, kind):
    async with make_target_fixture(kind, servers, folder).target as target:
        assert await send_and_leave(target, service.server_address) == ""
        assert "was lost: the target has no" in await send_and_leave(target, f"{folder}/gone")


@pytest.mark.skipif(bool(accounts_skip_reason()), reason="needs a second account")
async def test_denied_socket_names_the_group_or_owner(servers, folder, service):
    path = service.server_address
    async with ssh_target(servers.isolated(), "plain") as target:
        os.chmod(path, 0o660)
        assert "add plain to the group root" in await send_and_leave(target, path)
        os.chmod(path, 0o600)
        assert f"log in as root, or open {path} to" in await send_and_leave(target, path)
        os.chown(path, 0, int((await target.exec("id -g")).text))
        os.chmod(path, 0o660)
        assert await send_and_leave(target, path) == ""
        (folder / "closed").mkdir(0o700)
        assert f"open {folder}/closed to" in await send_and_leave(target, f"{folder}/closed/a/b")


async def test_target_without_unix_sockets_is_refused():
    class Windows:
        async def connect_tcp(self, host, port, protocol):
            raise AssertionError

    with pytest.raises(TargetError, match="runs Windows"):
        await Forwards().open(ForwardParams(path="/run/x"), Windows())


def test_both_sides_need_the_capability():
    with pytest.raises(HandleError, match="needs a host with preflight-tui/unix-forward"):
        Handle(None, Context(capabilities=[FORWARD]), POSIX).forward(path="/run/x")
    with pytest.raises(ValueError, match="list preflight-tui/unix-forward"):
        require_extension(ForwardParams(path="/run/x"), [FORWARD])


def test_harness_gives_the_tests_socket():
    class Plugin:
        def check(self, ctx, args, handle):
            with handle.forward(path=args["path"]) as path:
                return CheckResult(path == "/tmp/mine")

    target = FakeTarget()
    target.on_forward("/run/mpv", "/tmp/mine")
    assert Harness(Plugin, target).check({"path": "/run/mpv"}).needs_change
    assert "on_forward()" in Harness(Plugin, target).check({"path": "/run/other"}).error
