"""The expensive tests of ``../test_forward_delivery.py``."""

import asyncio
import json

from preflight.plugins import timeouts
from tests.e2e.ssh.test_forward_delivery import LOCAL, run, write
from tests.e2e.ssh.test_forward_delivery import call as call
from tests.e2e.ssh.test_forward_delivery import closed_port as closed_port
from tests.e2e.ssh.test_forward_delivery import listener as listener
from tests.support.command import preflight
from tests.support.fleet import inventory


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
