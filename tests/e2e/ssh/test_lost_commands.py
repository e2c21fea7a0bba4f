"""A task is not started while a command of an earlier attempt still runs on the target."""

import json
import os
import signal

import pytest

from tests.support.command import RunningCommand
from tests.support.processes import kill_and_wait
from tests.support.site import Site
from tests.support.sshd import accounts_skip_reason

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")

DAEMON = "sleep 301"
SCRIPT = f"setsid {DAEMON} >&- 2>&- & echo $$ >>starts; echo ready; [ -e quick ] || exec sleep 300"


@pytest.fixture
def server(servers):
    server = servers.isolated("ClientAliveInterval 95")  # a dedicated server
    yield server
    kill_and_wait(*(process.pid for process in server.processes()))


def hang_control_shell(server):
    """Keep the target from noticing the cut, as on a half-open line."""
    for process in server.processes():
        if not process.marked and "sh" in process.command:
            os.kill(process.pid, signal.SIGSTOP)


@pytest.mark.full_for(keys={})
@pytest.mark.parametrize(
    ("keys", "flags"),
    [({}, []), ({"for_each": [1], "become": {"user": "root"}}, ["--processes", "2"])],
)
def test_task_is_held_back_until_its_lost_command_has_ended(server, folder, keys, flags):
    site = Site(folder)
    host = {"name": "pc", "address": "127.0.0.1", "port": server.port, "username": "free"}
    host |= {"private_key": str(server.key_file)}
    site.write("preflight.yml", json.dumps({"inventory": {"hosts": [host]}}))
    command = {"script": SCRIPT, "working_dir": str(folder), "creates": "starts"}
    site.playbook({"name": "Playlist", "shell": command, **keys})
    with RunningCommand(folder, ["apply", "site.yml", *flags], events=True) as run:
        run.wait_for("task_output")
        hang_control_shell(server)
        server.cut()
        assert run.finish() == 1
    (pid,) = site.read("starts").split()
    site.write("quick", "")

    for again in (["retry"], ["apply", "site.yml", *flags]):
        assert f"is still running on the target (pid {pid})" in site.run(*again, code=1)
    assert site.read("starts").split() == [pid]

    kill_and_wait(*(process.pid for process in server.ops() if process.command != DAEMON))
    assert [process.command for process in server.ops()] == [DAEMON]
    assert "tasks 1 changed" in site.run("retry")
    assert len(site.read("starts").split()) == 2
    states = [file.read_text() for file in (folder / ".preflight/state").rglob("*.json")]
    assert states
    assert "lost_commands" not in "".join(states)
