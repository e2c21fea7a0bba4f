"""Follow docs/plugins/postgres-plugin.md, and set a player's volume, with the real servers."""

import json
import os
import shutil
import socket
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.command import preflight
from tests.support.fleet import inventory
from tests.support.pages import files
from tests.support.sshd import ACCOUNTS, accounts_skip_reason
from tests.support.waiting import wait_until

PLUGINS = {
    "postgres_role": dict(files("docs/plugins/postgres-plugin.md"))[
        "preflight-plugin-postgres_role"
    ],
    "mpv_volume": Path(__file__).with_name("preflight-plugin-mpv_volume").read_text(),
}
INITDB = max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=None)
LOGIN = "free"
SKIP_REASON = accounts_skip_reason() or ("" if INITDB and shutil.which("mpv") else "no servers")

pytestmark = pytest.mark.skipif(bool(SKIP_REASON), reason=SKIP_REASON or "-")


@contextmanager
def running(server, folder, script):
    """Run a service as the login account, with no network. Its processes die with the test."""
    os.chown(folder, ACCOUNTS[LOGIN], ACCOUNTS[LOGIN])
    enter = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--ipc", "--mount", "--pid"]
    become = f"setpriv --reuid {LOGIN} --regid {LOGIN} --clear-groups --pdeathsig KILL"
    etc = server.key_file.parent / "etc"
    setup = f'mount --bind {etc} /etc && exec {become} sh -c "$0"'
    command = [*enter, "--kill-child", "sh", "-c", setup, script]
    environment = {"PATH": os.environ["PATH"], "HOME": str(folder)}
    with subprocess.Popen(command, cwd=folder, env=environment) as service:
        try:
            yield
        finally:
            service.kill()


@pytest.fixture
def mpv(servers, folder):
    script = "exec mpv --no-config --idle --no-terminal --vo=null --ao=null --input-ipc-server=ipc"
    with running(servers.isolated(), folder, script):
        wait_until((folder / "ipc").exists)
        yield folder / "ipc"


def volume_of(path):
    with socket.socket(socket.AF_UNIX) as client, client.makefile() as lines:
        client.connect(str(path))
        client.sendall(b'{"command": ["get_property", "volume"]}\n')
        return next(reply["data"] for reply in map(json.loads, lines) if "data" in reply)


def install(project, servers, name, params, code=None):
    """Install the plugin for this Python, which has the library already."""
    plugin = project / f"plugins/preflight-plugin-{name}"
    plugin.parent.mkdir(exist_ok=True)
    body = (code or PLUGINS[name]).partition("\n")[2].rpartition("# ///\n")[2]
    plugin.write_text(f"#!{sys.executable}\n{body}")
    plugin.chmod(0o755)
    (project / "preflight.yml").write_text(json.dumps(inventory(servers.isolated(), ["a"])))
    task = {"name": "Set it", "module": name, "params": params}
    (project / "site.yml").write_text(json.dumps({"tasks": [task]}, ensure_ascii=False))


def run(project, command):
    outcome = preflight(project, command, "site.yml", "--output", "json", "--trace-wire", "trace")
    assert outcome.code == 0, outcome
    assert "Tiger" not in outcome.out + outcome.err + (project / "trace").read_text()
    events = map(json.loads, outcome.out.splitlines())
    (status,) = (event["status"] for event in events if event["type"] == "task_finished")
    return status


@pytest.mark.parametrize("name", PLUGINS)
def test_plugin_is_short(name):
    assert len(PLUGINS[name].splitlines()) <= 60


def test_volume_of_a_running_mpv(tmp_path, servers, mpv):
    install(tmp_path, servers, "mpv_volume", {"socket": str(mpv), "volume": 35})
    assert (run(tmp_path, "check"), volume_of(mpv)) == ("changed", 100)
    assert (run(tmp_path, "apply"), volume_of(mpv)) == ("changed", 35)
    assert run(tmp_path, "apply") == "ok"
