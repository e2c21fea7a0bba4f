import json
import signal
import socket

import pytest

from preflight.records.last_seen import read_last_seen
from tests.support.command import RunningCommand, preflight

APPLY = ["apply", "site.yml", "--concurrency", "1", "--wait-for-targets"]


@pytest.fixture
def closed_port():
    """Reserve a port that refuses connections until a server listens on it."""
    with socket.socket() as holder:
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        yield holder.getsockname()[1]


def write_project(folder, **fields):
    late = {"name": "late", "address": "127.0.0.1", "username": "free", **fields}
    hosts = [late, {"name": "early", "transport": "local"}]
    task = {"shell": {"cmd": "sh", "args": ["-c", f"echo x >>{folder}/{{{{ target.name }}}}"]}}
    (folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    (folder / "site.yml").write_text(json.dumps({"tasks": [task]}))


@pytest.mark.parametrize("transport", ["ssh", "winrm"])
def test_waiting_can_be_cancelled(folder, closed_port, transport):
    write_project(folder, port=closed_port, transport=transport, password="hunter2")
    with RunningCommand(folder, [*APPLY, "8h"]) as run:
        run.until("offline, waiting up to")
        run.send(signal.SIGINT)
        assert run.end().code == 130
    assert "refused by 127.0.0.1" in read_last_seen(folder)["late"].error
    assert " offline " in preflight(folder, "status", "late").out
