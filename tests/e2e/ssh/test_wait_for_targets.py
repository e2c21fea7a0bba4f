import json
import signal
import socket
import time

import pytest

from preflight.records.last_seen import read_last_seen
from tests.support.command import RunningCommand, preflight
from tests.support.sshd import new_key, sshd
from tests.support.waiting import wait_until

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


@pytest.mark.full_except(boot_s=0)
@pytest.mark.parametrize(
    ("boot_s", "jump", "flags"), [(10, False, []), (0, True, ["--processes", "2", "--fail-fast"])]
)
def test_late_sshd_gets_its_apply_exactly_once(servers, folder, closed_port, boot_s, jump, flags):
    keys = servers.isolated()
    login = {"address": "127.0.0.1", "username": "free", "private_key": str(keys.key_file)}
    route = {"jump": {**login, "port": keys.port}} if jump else {}
    write_project(folder, port=closed_port, **login, **route)
    with RunningCommand(folder, [*APPLY, "5m", *flags]) as run:
        run.until("offline, waiting up to")
        wait_until((folder / "early").exists)  # it got the only slot
        time.sleep(boot_s)  # the scenario itself: several attempts fail meanwhile
        with sshd(f"Port {closed_port}", f"AuthorizedKeysFile {keys.folder}/authorized_keys"):
            outcome = run.end()
    assert outcome.code == 0, outcome.out
    assert (folder / "late").read_text() == (folder / "early").read_text() == "x\n"
    assert read_last_seen(folder)["late"].reachable


@pytest.mark.parametrize("transport", ["ssh", "winrm"])
def test_waiting_can_be_cancelled(folder, closed_port, transport):
    write_project(folder, port=closed_port, transport=transport, password="hunter2")
    with RunningCommand(folder, [*APPLY, "8h"]) as run:
        run.until("offline, waiting up to")
        run.send(signal.SIGINT)
        assert run.end().code == 130
    assert "refused by 127.0.0.1" in read_last_seen(folder)["late"].error
    assert " offline " in preflight(folder, "status", "late").out


def test_rejected_login_is_not_waited_for(servers, folder):
    new_key(folder / "other")
    write_project(folder, port=servers.isolated().port, private_key=str(folder / "other"))
    outcome = preflight(folder, *APPLY, "8h")
    assert (outcome.code, "UNREACHABLE" in outcome.out, "waiting" in outcome.out) == (
        1,
        True,
        False,
    )
    assert " no login " in preflight(folder, "status", "late").out


def test_facts_update_the_last_contact(folder, closed_port):
    write_project(folder, port=closed_port, password="hunter2")
    assert preflight(folder, "facts").code == 1
    seen = read_last_seen(folder)
    assert (seen["late"].reachable, seen["early"].facts["os"]["family"]) == (False, "linux")
