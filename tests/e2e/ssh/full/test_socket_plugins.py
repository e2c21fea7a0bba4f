"""The expensive tests of ``../test_socket_plugins.py``."""

import json
import os
import signal
import socket
import subprocess
import sys
from contextlib import contextmanager

import pytest

from tests.e2e.ssh.test_socket_plugins import INITDB, PLUGINS
from tests.e2e.ssh.test_socket_plugins import pytestmark as pytestmark
from tests.support.command import RunningCommand, preflight
from tests.support.fleet import inventory
from tests.support.sshd import ACCOUNTS
from tests.support.waiting import wait_until

LOGIN = "free"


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


PASSWORD = "it's-a-Tiger-lilÿ"


@pytest.fixture
def postgres(servers, folder):
    """Return the socket's path. The login account uses peer authentication, as on Debian."""
    script = f"""
        {INITDB} --no-sync -E UTF8 -A trust data >log &&
        printf 'local all {LOGIN} peer\\nlocal all admin trust\\nlocal all all scram-sha-256\\n' \\
            >data/pg_hba.conf &&
        echo 'CREATE ROLE admin SUPERUSER LOGIN' | {INITDB.parent}/postgres --single -F -D data \\
            postgres >log &&
        exec {INITDB.parent}/postgres -F -D data -k "$PWD" -h '' -c log_statement=all 2>log
    """
    with running(servers.isolated(), folder, script):
        wait_until(lambda: psql(folder, "SELECT 1") == "1")
        yield folder / ".s.PGSQL.5432"


def psql(folder, query, user="admin", password=""):
    command = ["psql", "-XwAt", "-h", folder, "-p", "5432", "-U", user, "-c", query, "postgres"]
    environment = {"PATH": os.environ["PATH"], "PGPASSWORD": password}
    found = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    return found.stdout.strip()


def test_role_gets_its_password_which_is_kept_nowhere(tmp_path, servers, postgres):
    def can_log_in():
        return psql(postgres.parent, "SELECT current_user", "kiosk", PASSWORD) == "kiosk"

    params = {"name": "kiosk", "password": PASSWORD, "socket": str(postgres)}
    install(tmp_path, servers, "postgres_role", params)
    assert (run(tmp_path, "check"), can_log_in()) == ("changed", False)
    assert (run(tmp_path, "apply"), can_log_in()) == ("changed", True)
    assert run(tmp_path, "apply") == "ok"
    psql(postgres.parent, "ALTER ROLE kiosk PASSWORD 'other'")
    assert (run(tmp_path, "apply"), can_log_in()) == ("changed", True)
    kept = [path for path in (*tmp_path.rglob("*"), postgres.parent / "log") if path.is_file()]
    assert [path.name for path in kept if b"Tiger" in path.read_bytes()] == ["site.yml"]


def test_cancel_ends_a_query_that_blocks(tmp_path, servers, postgres):
    def sleepers():
        query = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
        return psql(postgres.parent, query)

    notice_hang_up = 'db.execute("SET client_connection_check_interval = 50")'
    sleep = f'{notice_hang_up}; db.execute("SELECT pg_sleep(600)")'
    code = PLUGINS["postgres_role"].replace('role = find(db, args["name"])', sleep)
    params = {"name": "kiosk", "password": PASSWORD, "socket": str(postgres)}
    install(tmp_path, servers, "postgres_role", params, code)
    with RunningCommand(tmp_path, ["check", "site.yml"]) as command:
        wait_until(lambda: sleepers() == "1")
        processes = subprocess.check_output(["ps", "-eww", "-o", "args"])
        assert PASSWORD.encode() not in processes
        command.send(signal.SIGINT)
        assert command.end().code == 130
    wait_until(lambda: sleepers() == "0")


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


def test_volume_of_a_running_mpv(tmp_path, servers, mpv):
    install(tmp_path, servers, "mpv_volume", {"socket": str(mpv), "volume": 35})
    assert (run(tmp_path, "check"), volume_of(mpv)) == ("changed", 100)
    assert (run(tmp_path, "apply"), volume_of(mpv)) == ("changed", 35)
    assert run(tmp_path, "apply") == "ok"
