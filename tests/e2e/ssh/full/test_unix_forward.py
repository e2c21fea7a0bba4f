"""The expensive tests of ``../test_unix_forward.py``."""

import signal
from pathlib import Path

from tests.e2e.ssh.test_forward import LOCAL, write
from tests.e2e.ssh.test_unix_forward import ASK, send_and_leave
from tests.e2e.ssh.test_unix_forward import hosts as hosts
from tests.e2e.ssh.test_unix_forward import service as service
from tests.support.command import RunningCommand, preflight
from tests.support.ssh_fixtures import ssh_target
from tests.support.waiting import wait_until


def test_bundle_and_replay(tmp_path, service):
    write(tmp_path, LOCAL, ASK.replace('"local"', f"'{tmp_path}/local'"), service.server_address)
    assert preflight(tmp_path, "stage", "site.yml").code == 0
    (bundle,) = tmp_path.rglob("*.zip")
    applied = preflight(tmp_path, "apply", "--bundle", str(bundle), "-t", "a", "--trace-wire", "t")
    assert applied.code == 0, applied
    assert Path((tmp_path / "local").read_text()).name == "shout.sock"
    replayed = preflight(tmp_path, "plugin", "replay", "t", "--plugin", "client")
    assert "after a forward, which a replay refuses" in replayed.out + replayed.err


def test_cancel_closes_it(tmp_path, hosts, service):
    body = ASK.replace("\n    ", "\n        ") + "            client.recv(1)\n"
    body = f"    try:{body}    finally:\n        open('left', 'w').write(str(os.path.exists(path)))"
    write(tmp_path, hosts, body, service.server_address)
    with RunningCommand(tmp_path, ["check", "site.yml", "--cancel-grace", "30s"]) as command:
        wait_until(lambda: service.clients)
        command.send(signal.SIGINT)
        assert command.end().code == 130
    assert (tmp_path / "left").read_text() == "False"
    wait_until(lambda: not service.clients)


async def test_error_names_the_settings_that_forbid_it(servers, service):
    async with ssh_target(servers.get("AllowStreamLocalForwarding no")) as target:
        assert "AllowStreamLocalForwarding" in await send_and_leave(target, service.server_address)
