"""What the notes of halts cost over SSH. Each script is one round trip."""

import json
from unittest import mock

import pytest

from preflight.run.task import check_batching
from preflight.targets.ssh.shell import RemoteShell
from preflight.targets.ssh.target import SshTarget
from preflight_tui.command.main import run
from tests.support.ssh_fixtures import host_of

NAMES = "ab"
ROLLOUT = "apply --waves 1,rest --soak 0"


@pytest.fixture
def cost(servers, folder, tmp_path, monkeypatch):
    """Return a function that runs a command with a setting, and counts its logins and scripts."""
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    monkeypatch.setattr(check_batching, "_PREPARE_S", None)
    monkeypatch.setattr("gc.freeze", lambda: None)  # the commands run in the process of the tests
    monkeypatch.setattr("gc.set_threshold", lambda _: None)
    monkeypatch.chdir(tmp_path)
    scripts = mock.create_autospec(RemoteShell.run, side_effect=RemoteShell.run)
    logins = mock.create_autospec(SshTarget.__aenter__, side_effect=SshTarget.__aenter__)
    monkeypatch.setattr(RemoteShell, "run", scripts)
    monkeypatch.setattr(SshTarget, "__aenter__", logins)

    server = servers.isolated("SetEnv XDG_STATE_HOME=")  # the notes go into the account's home
    host = host_of(server, "plain")
    fields = "address", "port", "username", "private_key", "known_hosts_file", "ssh_config"
    config = {
        "project": folder.name,  # the server keeps the notes of other tests too
        "warnings": {"rollout_stopped": "error"},
        "inventory": {
            "hosts": [{"name": name} | {f: getattr(host, f) for f in fields} for name in NAMES]
        },
    }
    (tmp_path / "preflight.yml").write_text(json.dumps(config))
    for name in NAMES:
        (folder / name).write_text("good")

    def measure(command, setting, code=0):
        dest = f"{folder}/{{{{ target.name }}}}"
        playbook = {
            "tasks": [{"name": "Setting", "file": {"dest": dest, "content": setting}}],
            "health": [{"shell": {"cmd": "grep", "args": ["good", dest]}}],
        }
        (tmp_path / "site.yml").write_text(json.dumps(playbook))
        scripts.reset_mock()
        logins.reset_mock()
        assert run([*command.split(), "site.yml", "--no-ui"]) == code
        return logins.call_count, scripts.call_count

    return measure


def test_a_run_without_a_halt_spends_no_round_trip_on_halts(cost):
    """The rollout leaves a note on both targets. The first keeps its login, for one script."""
    assert cost("check", "good 1") == (2, 2)
    assert cost("apply", "good 1") == (2, 14)
    assert cost(ROLLOUT, "good 2") == (5, 25)
    assert cost("check", "good 3") == (2, 2)
    assert cost("apply", "good 3") == (2, 16)
    assert cost("apply", "good 3") == (2, 4)
