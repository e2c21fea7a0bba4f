"""The expensive tests of ``../test_command_input.py``."""

import signal
from base64 import b64encode

import psutil
import pytest

from tests.e2e.ssh.test_forward import LOCAL, results, statuses, write
from tests.support.command import RunningCommand, gone, preflight
from tests.support.fleet import inventory
from tests.support.sshd import PASSWORD
from tests.support.waiting import wait_until
from tests.support.windows.machine import Machine
from tests.support.windows.targets import windows_sshd

SECRET = "tiger-lily-42"

# The secret is put together at run time, since a bundle and a review hold the plugin's source.
USE = """
    import hashlib
    secret = "tiger-" + "lily-42"
    value = secret + " '$(x)\\n\\u00e4"
    for data in (secret.encode(), bytes(range(256)) * 4000):
        for stream in (False, True):
            script = '{ cat; printf %s "$WORD"; } | sha256sum'
            found = handle.run_command(script, stdin=data, env={"WORD": value}, stream=stream)
            assert found.stdout[:64] == hashlib.sha256(data + value.encode()).hexdigest()
    assert handle.run_command('cat; printf %s "$WORD"').stdout == ""
    open("done", "w").close()
"""


def test_bundle(tmp_path):
    write(tmp_path, LOCAL, USE.replace('"done"', f"'{tmp_path}/done'"), 1)
    assert preflight(tmp_path, "stage", "site.yml").code == 0
    (bundle,) = tmp_path.rglob("*.zip")
    assert preflight(tmp_path, "apply", "--bundle", str(bundle), "-t", "a").code == 0
    assert (tmp_path / "done").exists()


def test_windows(tmp_path):
    body = """
        script = "[Console]::In.ReadToEnd() + $env:WORD"
        found = handle.run_command(script, stdin="one ", env={"WORD": "'two'"})
        assert found.stdout.strip() == "one 'two'", found
    """
    (tmp_path / "machine").mkdir()
    with windows_sshd(Machine(tmp_path / "machine")) as server:
        write(tmp_path, inventory(server, ["a"]), body, 1)
        assert statuses(found := results(tmp_path)) == ["ok"], found


@pytest.fixture(params=["local", "ssh"])
def hosts(request, servers):
    return LOCAL if request.param == "local" else inventory(servers.get(), ["a"])


def test_input_arrives_is_not_recorded_and_replays(tmp_path, hosts):
    write(tmp_path, hosts, USE, 1)
    assert statuses(found := results(tmp_path, "--trace-wire", "trace")) == ["ok"], found
    assert '"stdin":"******","env":{"WORD":"******"}' in (tmp_path / "trace").read_text()
    for file in filter(lambda path: path.is_file(), tmp_path.rglob("*")):
        assert SECRET.encode() not in file.read_bytes(), file
        assert b64encode(SECRET.encode()) not in file.read_bytes(), file
    replayed = preflight(tmp_path, "plugin", "replay", "trace", "--plugin", "client")
    assert replayed.code == 0, replayed


def test_input_arrives_behind_the_password_for_sudo(tmp_path, servers):
    host = {"username": "asks", "vars": {"become_password": PASSWORD}}
    hosts = inventory(servers.isolated(), ["a"], a=host)
    body = USE + '    assert handle.run_command("id -u").stdout == "0\\n"\n'
    plugin = write(tmp_path, hosts, body, {"params": {"port": 1}, "become": {"user": "root"}})
    plugin.write_text(
        plugin.read_text().replace("serve(C", "Client.supports_become = True\nserve(C")
    )
    assert statuses(found := results(tmp_path)) == ["ok"], found


def test_cancel_ends_a_command_that_reads_its_input(tmp_path, folder, hosts):
    script = f"cd {folder}; read -r line; : >started; while read -r line; do sleep 60; done"
    call = f"handle.run_command({script!r}, stdin='{SECRET}\\n' * 99999, env={{'A': '{SECRET}'}})"
    write(tmp_path, hosts, call, 1)

    def pids():  # $$ would be the number in the server's own pid namespace
        found = psutil.process_iter(["cwd"])
        return [process.pid for process in found if process.info["cwd"] == str(folder)]

    with RunningCommand(tmp_path, ["check", "site.yml"]) as command:
        wait_until((folder / "started").exists)
        assert pids()
        for process in psutil.process_iter(["cmdline"]):
            assert SECRET not in " ".join(process.info["cmdline"] or ())
        command.send(signal.SIGINT)
        assert command.end().code == 130
    wait_until(lambda: gone(pids()))
