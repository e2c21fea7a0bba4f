"""The expensive tests of ``../test_socket_plugins.py``."""

import os
import signal
import subprocess

import pytest

from tests.e2e.ssh.test_socket_plugins import INITDB, LOGIN, PLUGINS, install, run, running
from tests.e2e.ssh.test_socket_plugins import pytestmark as pytestmark
from tests.support.command import RunningCommand
from tests.support.waiting import wait_until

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
