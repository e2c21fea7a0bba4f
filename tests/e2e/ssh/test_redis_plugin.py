"""Follow docs/plugins/redis-plugin.md with a real Redis, in a target's own network namespace."""

import json
import shutil
import signal
import subprocess
import sys

import pytest

from tests.support.command import RunningCommand, preflight
from tests.support.pages import files
from tests.support.services import is_listening
from tests.support.sshd import SSHD, accounts_skip_reason, new_key
from tests.support.waiting import wait_until

PAGE = dict(files("docs/plugins/redis-plugin.md"))
NAME = "preflight-plugin-redis_config"
SKIP_REASON = accounts_skip_reason() or ("" if shutil.which("redis-server") else "no redis-server")

pytestmark = pytest.mark.skipif(bool(SKIP_REASON), reason=SKIP_REASON or "-")

# The namespace has only its loopback. A ProxyCommand leads into it, to the target or to a jump
# host, from which port 22 is the target. All of its processes die with the first.
MACHINE = """
ip link set lo up && mkdir -p /run/sshd && "$0" -f "$PWD/sshd_config" -E "$PWD/sshd.log" &&
exec redis-server --bind 127.0.0.1 --save '' --unixsocket redis.sock
"""
WAITING = """try:
            return self.look(ctx, args, handle)
        finally:
            open("gate").read()

    def look(self, ctx, args, handle):
        """


@pytest.fixture
def project(tmp_path):
    (tmp_path / "home/.ssh").mkdir(parents=True)
    (tmp_path / "plugins").mkdir()
    (tmp_path / "key.pub").write_bytes(new_key(tmp_path / "key").export_public_key())
    settings = f"HostKey {tmp_path}/key\nAuthorizedKeysFile {tmp_path}/key.pub\nStrictModes no\n"
    settings += f"SetEnv HOME={tmp_path}/home\nPidFile none\nListenAddress 127.0.0.1\n"
    (tmp_path / "sshd_config").write_text(settings)
    (tmp_path / "redis.yml").write_text(PAGE["redis.yml"])
    enter = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--pid", "--kill-child"]
    with subprocess.Popen(
        [*enter, "sh", "-c", MACHINE, SSHD], cwd=tmp_path, stdout=subprocess.DEVNULL
    ) as machine:
        try:
            log = tmp_path / "sshd.log"
            wait_until(
                lambda: (tmp_path / "redis.sock").exists() and "listening" in log.read_text()
            )
            proxy = f"nsenter -t {machine.pid} -n {SSHD} -i -f {tmp_path}/sshd_config"
            (tmp_path / "home/.ssh/config").write_text(
                f"Host direct gate\nProxyCommand {proxy}\nHost behind\nProxyJump gate\n"
                f"Host *\nHostName 127.0.0.1\nUser root\nIdentityFile {tmp_path}/key\n"
            )
            yield tmp_path
        finally:
            machine.kill()


def install(project, address, code=PAGE[NAME]):
    """Install the plugin for this Python, which has the library already."""
    plugin = project / "plugins" / NAME
    plugin.write_text(f"#!{sys.executable}" + code.partition("\n# ///")[2].partition("\n# ///")[2])
    plugin.chmod(0o755)
    host = {"name": "a", "address": address}
    (project / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": [host]}}))


def redis_cli(project, *args):
    command = ["redis-cli", "-s", "redis.sock", *args]
    return subprocess.check_output(command, cwd=project, text=True)


@pytest.mark.parametrize("address", ["direct", "behind"])
def test_check_apply_and_nothing_to_do(project, address):
    def run(command):
        outcome = preflight(project, command, "redis.yml", "--output", "json")
        events = map(json.loads, outcome.out.splitlines())
        (status,) = (event["status"] for event in events if event["type"] == "task_finished")
        return status, redis_cli(project, "config", "get", "maxmemory-policy").split()[1]

    install(project, address)
    assert run("check") == ("changed", "noeviction")
    assert run("apply") == ("changed", "allkeys-lru")
    assert run("apply") == ("ok", "allkeys-lru")
    assert ("Accepted publickey" in (project / "sshd.log").read_text()) == (address == "behind")


def test_cancel_of_a_blocking_command_leaves_nothing(project):
    blocking = "client.set('port', client.get_connection_kwargs()['port']) and client.blpop('k')"
    code = PAGE[NAME].replace("client.config_get(name).get(name)", blocking)
    # The clean-up keeps the plugin and the SSH connection alive while the test looks.
    install(project, "direct", code.replace("name, wanted =", WAITING + "name, wanted ="))
    subprocess.run(["mkfifo", project / "gate"], check=True)
    with RunningCommand(project, ["check", "redis.yml", "--cancel-grace", "60s"]) as command:
        wait_until(lambda: "cmd=blpop" in redis_cli(project, "client", "list"))
        port = int(redis_cli(project, "get", "port"))
        command.send(signal.SIGINT)
        wait_until(lambda: not redis_cli(project, "client", "list").count("127.0.0.1"))
        assert not is_listening(port)
        (project / "gate").write_text("")
        assert command.end().code == 130
