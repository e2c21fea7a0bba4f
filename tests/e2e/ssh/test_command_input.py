"""``stdin`` and ``env`` of a plugin's ``run_command``."""

import os
import signal
from base64 import b64encode

import psutil
import pytest

from preflight.plugins.command_input import without_input
from preflight.plugins.verify.kit import Kit, Subject
from preflight.plugins.verify.targets import LocalTarget
from preflight_sdk import CheckResult, Context, Handle, HandleError, RunResult
from preflight_sdk.testing import POSIX, FakeTarget, Harness
from tests.e2e.ssh.test_forward import LOCAL, results, statuses, write
from tests.support.command import RunningCommand, gone, preflight
from tests.support.fleet import inventory
from tests.support.sshd import PASSWORD
from tests.support.waiting import wait_until

SECRET = "tiger-lily-42"
WITHOUT_EXTENSIONS = "from preflight_sdk import protocol; protocol.EXTENSIONS = ()\nimport os,"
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


def test_host_refuses_input_that_it_cannot_pass_on(tmp_path):
    body = """
        env = {1: {"A B": "x"}, 2: {"A": "\\0"}, 3: {"A": "x"}}[port]
        handle._request("run_command", {"script": f"touch {os.getcwd()}/ran", "env": env}, None)
    """
    plugin = write(tmp_path, LOCAL, body, 1, 2, 3)
    plugin.write_text(plugin.read_text().replace("import os,", WITHOUT_EXTENSIONS))
    name, nul, inactive = results(tmp_path)
    assert "not a valid variable name" in name
    assert "contains a NUL" in nul
    assert "list preflight-tui/input in" in inactive
    assert not (tmp_path / "ran").exists()


@pytest.mark.parametrize("given", [{"stdin": "x"}, {"env": {"A": "x"}}])
def test_sdk_sends_nothing_to_a_host_without_the_capability(given):
    with pytest.raises(HandleError, match="need a host with preflight-tui/input"):
        Handle(None, Context(), POSIX).run_command("cat", **given)


@pytest.mark.parametrize(
    "line",
    [
        b'stray{"id":1,"method":"run_command","params":{"stdin":"hunter2"}}',
        b'{"id":1,"params":{"env": {"A":"hunter2',
        b'{"id":1,"method":"run_command","params":{"env":["A=hunter2"]}}',
    ],
)
def test_malformed_frame_hides_its_input(line):
    assert b"hunter2" not in without_input(line)


def test_other_frames_keep_members_of_the_same_name():
    line = b'{"id": 1, "result": {"data": {"env": "production"}}}'
    assert without_input(line) == line


def test_harness_records_the_input():
    class Plugin:
        def check(self, ctx, args, handle):
            return CheckResult(handle.run_command("chpasswd", stdin="a:b", env={"A": "1"}).ok)

    target = FakeTarget()
    target.on_run("chpasswd", RunResult())
    (op,) = Harness(Plugin, target).check().ops
    assert (op.stdin, op.env) == (b"a:b", {"A": "1"})


@pytest.mark.parametrize("is_listed", [True, False])
def test_verify_passes_the_input_as_a_run_does(tmp_path, is_listed):
    body = """
        params = {"script": 'test "$(cat)$A" = hiti', "stdin": "aGk=", "env": {"A": "ti"}}
        assert handle._request("run_command", params, None)["exit_code"] == 0
    """
    plugin = write(tmp_path, LOCAL, body, 1)
    if not is_listed:
        plugin.write_text(plugin.read_text().replace("import os,", WITHOUT_EXTENSIONS))
    subject = Subject(
        command=[str(plugin)], name="client", environment=os.environ, target=LocalTarget()
    )
    with Kit(subject).ready() as conversation:
        error = conversation.call("check", {"args": {"port": 1}}).error
        frames = "".join(conversation.log.frames)
    assert error == "" if is_listed else "list preflight-tui/input in" in error
    assert '"stdin":"******"' in frames
    assert "aGk=" not in frames
