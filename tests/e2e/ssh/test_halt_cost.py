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
    """The counts are those of 0.8.0, for two targets. The rollout leaves a note on each."""
    assert cost("check", "good 1") == (2, 2)
    assert cost("apply", "good 1") == (2, 10)
    assert cost(ROLLOUT, "good 2") == (6, 22)
    assert cost("check", "good 3") == (2, 2)
    assert cost("apply", "good 3") == (2, 12)
    assert cost("apply", "good 3") == (2, 4)


@pytest.mark.tier("full")
def test_a_halt_that_was_reverted_costs_no_round_trip(cost):
    """The waiting target keeps its entry, since the revert changes nothing there."""
    before = [cost(command, "good") for command in ("check", "apply")]
    cost(ROLLOUT, "bad", code=1)
    assert cost("check", "bad", code=1) == before[0]
    cost(ROLLOUT, "good")
    assert [cost(command, "good") for command in ("check", "apply")] == before


@pytest.mark.tier("full")
def test_a_soak_costs_one_round_trip_to_note_its_end(cost):
    """0.9.0 took 24 scripts for these two targets."""
    cost("apply", "good 1")
    assert cost("apply --waves 1,rest --soak 1ms", "good 2") == (7, 24 + len(NAMES))
