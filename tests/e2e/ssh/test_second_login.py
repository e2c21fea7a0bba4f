"""What the second login of a rollout without a soak costs, and that it still proves sudo."""

import json
from unittest import mock

import pytest

from preflight.run.task import check_batching
from preflight.targets.ssh.connection import Channel
from preflight.targets.ssh.shell import RemoteShell
from preflight.targets.ssh.target import SshTarget
from preflight_tui.command.main import run
from tests.support.site import Site, sh
from tests.support.ssh_fixtures import host_of
from tests.support.sshd import sshd, sudo_skip_reason

pytestmark = pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")

CHANGE = {"file": {"dest": "/etc/setting", "content": "new"}}


@pytest.fixture
def roll_out(tmp_path, monkeypatch):
    """Return a function that applies a task, and counts the last login's channels and scripts."""
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    monkeypatch.setattr("gc.freeze", lambda: None)  # the command runs in the process of the tests
    monkeypatch.setattr("gc.set_threshold", lambda _: None)
    monkeypatch.chdir(tmp_path)
    channels = mock.create_autospec(Channel.open, side_effect=Channel.open)
    scripts = mock.create_autospec(RemoteShell.run, side_effect=RemoteShell.run)
    log_in = SshTarget.__aenter__

    async def count_anew(target):
        channels.reset_mock()
        scripts.reset_mock()
        return await log_in(target)

    monkeypatch.setattr(Channel, "open", channels)
    monkeypatch.setattr(RemoteShell, "run", scripts)
    monkeypatch.setattr(SshTarget, "__aenter__", count_anew)

    def apply(task, account="free", become=True, code=0):
        site, host = Site(tmp_path), host_of(server, account)
        fields = "name", "address", "port", "username", "private_key", "known_hosts_file"
        hosts = [{field: getattr(host, field) for field in (*fields, "ssh_config")}]
        site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
        site.playbook(task, become=become, health=[sh("true")])
        assert run(["apply", "site.yml", "--waves", "1", "--soak", "0", "--no-ui"]) == code
        return channels.call_count, scripts.call_count

    with sshd("SetEnv LANG=C") as server:  # with XDG_STATE_HOME, nothing would be shared
        server.power_off()
        (server.folder / "var-lib").mkdir()
        server.power_on()
        yield apply


def test_sudo_without_a_password_takes_one_script_and_no_shells_of_its_own(roll_out):
    assert roll_out(CHANGE) == (2, 1)
