"""What the notes of halts cost over SSH. Each script is one round trip."""

import json
from unittest import mock

import pytest

from preflight.errors import EXIT_CANCELLED
from preflight.notes.storage import are_as_at_login, write_file
from preflight.run.rollout import driver, turn
from preflight.run.task import check_batching
from preflight.targets.ssh.shell import RemoteShell
from preflight.targets.ssh.target import SshTarget
from preflight_tui.command.main import run
from tests.support.site import Site, sh
from tests.support.ssh_fixtures import host_of
from tests.support.sshd import sshd, sudo_skip_reason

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


def test_no_login_is_kept_while_another_target_needs_its_slot(cost, monkeypatch):
    monkeypatch.setattr(driver, "_MAX_STAY_S", None)
    assert cost(f"{ROLLOUT} --concurrency 1", "good 1")[0] == 6


@pytest.mark.parametrize("event", ["cut", "note", "change note"])
def test_a_kept_login_is_replaced_if_it_is_dead_or_outdated(cost, folder, monkeypatch, event):
    async def after_event(target, prefix):
        if event == "cut":
            target._connections.abort()
        else:
            name = target.note_file if event == "note" else f"{prefix}{folder.name}.json"
            assert await write_file(target, name, b"{}\n")
        return await are_as_at_login(target, prefix)

    monkeypatch.setattr(turn, "are_as_at_login", after_event)
    assert cost(ROLLOUT, "good 1")[0] == 6
    assert (folder / "a").read_text() == "good 1"


@pytest.mark.parametrize("command", ["halt", "cancel"])
def test_a_stopped_rollout_closes_its_kept_logins(cost, folder, monkeypatch, command):
    def stop(rollout):
        if command == "halt":
            rollout._obey("halt")
        else:
            rollout._control.cancel("", "operator")

    logouts = mock.create_autospec(SshTarget.__aexit__, side_effect=SshTarget.__aexit__)
    monkeypatch.setattr(SshTarget, "__aexit__", logouts)
    monkeypatch.setattr(driver, "_MAX_STAY_S", None)
    monkeypatch.setattr(driver.Rollout, "_emit_plan", stop)  # just before the first wave
    assert cost(ROLLOUT, "good 1", code=EXIT_CANCELLED)[0] == logouts.call_count == 2
    assert {(folder / name).read_text() for name in NAMES} == {"good"}


def test_a_halt_that_was_reverted_costs_no_round_trip(cost):
    """The waiting target keeps its entry, since the revert changes nothing there."""
    before = [cost(command, "good") for command in ("check", "apply")]
    cost(ROLLOUT, "bad", code=1)
    assert cost("check", "bad", code=1) == before[0]
    cost(ROLLOUT, "good")
    assert [cost(command, "good") for command in ("check", "apply")] == before


def test_a_soak_costs_one_round_trip_to_note_its_end(cost):
    """0.9.0 took 24 scripts. One more saves a login, two end journals, and two take locks."""
    cost("apply", "good 1")
    assert cost("apply --waves 1,rest --soak 1ms", "good 2") == (6, 27 + 2 * len(NAMES))


def test_the_answers_of_the_first_check_end_with_its_login(cost, folder, tmp_path, monkeypatch):
    async def log_in_again(target, prefix):
        (folder / "setting").write_text("wrong")
        await target.log_out()
        return await are_as_at_login(target, prefix)

    monkeypatch.setattr(turn, "are_as_at_login", log_in_again)
    monkeypatch.setattr(turn, "_AT_ONCE_S", 3600)
    (folder / "setting").write_text("right")
    (folder / "setting").chmod(0o666)
    files = {"setting": "right", "a": "new"}
    tasks = [{"file": {"dest": f"{folder}/{name}", "content": files[name]}} for name in files]
    (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
    assert run([*ROLLOUT.split(), "-t", "a", "site.yml", "--no-ui"]) == 0
    assert (folder / "setting").read_text() == "right"


@pytest.mark.skipif(bool(sudo_skip_reason()), reason=sudo_skip_reason() or "-")
def test_without_a_soak_the_second_login_still_proves_sudo(tmp_path):
    """The health check after the task still has its shell from before."""
    site = Site(tmp_path)
    revoke = {"file_line": {"path": "/etc/sudoers", "line": "free ALL=(ALL) !ALL"}}
    site.playbook(revoke, become=True, health=[sh("true")])
    with sshd(isolated=True) as server:
        host = host_of(server, "free")
        fields = "name", "address", "port", "username", "private_key", "known_hosts_file"
        hosts = [{field: getattr(host, field) for field in (*fields, "ssh_config")}]
        site.write("preflight.yml", json.dumps({"inventory": {"hosts": hosts}}))
        output = site.apply("--waves", "1", "--soak", "0", code=1)
    assert "health: healthy" in output
    assert "sudo" in output.partition("health: healthy")[2]


def test_a_run_without_a_halt_spends_no_round_trip_on_halts(cost):
    """The rollout leaves a note on both targets. The first keeps its login, for one script."""
    assert cost("check", "good 1") == (2, 2)
    assert cost("apply", "good 1") == (2, 14)
    assert cost(ROLLOUT, "good 2") == (5, 25)
    assert cost("check", "good 3") == (2, 2)
    assert cost("apply", "good 3") == (2, 16)
    assert cost("apply", "good 3") == (2, 4)
