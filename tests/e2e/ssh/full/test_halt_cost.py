"""The expensive tests of ``../test_halt_cost.py``."""

import json
from unittest import mock

import pytest

from preflight.errors import EXIT_CANCELLED
from preflight.notes.storage import are_as_at_login, write_file
from preflight.run.rollout import driver, turn
from preflight.targets.ssh.target import SshTarget
from preflight_tui.command.main import run
from tests.e2e.ssh.test_halt_cost import NAMES, ROLLOUT
from tests.e2e.ssh.test_halt_cost import cost as cost
from tests.support.site import Site, sh
from tests.support.ssh_fixtures import host_of
from tests.support.sshd import sshd, sudo_skip_reason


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
