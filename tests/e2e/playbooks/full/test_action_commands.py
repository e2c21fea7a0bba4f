"""The expensive tests of ``../test_action_commands.py``."""

from __future__ import annotations

import json
import signal
from pathlib import Path

import psutil
import pytest

from tests.e2e.playbooks.test_action_commands import server as server
from tests.support.command import Outcome, RunningCommand, is_running, preflight
from tests.support.git_server import GitServer
from tests.support.waiting import TIMEOUT_S, wait_until


def test_apply_fetches_and_then_works_without_a_network(server: GitServer, tmp_path: Path) -> None:
    ref = f"{server.host}/org/repo/a@v1"
    for command in (["validate"], ["plan"], ["state", "diff"]):
        refused = preflight(tmp_path, *command, "play.yml")
        assert refused.code == 2
        assert f"{ref} has not been fetched: run preflight action fetch {ref}" in refused.err
    assert server.requests == []
    result = preflight(tmp_path, "apply", "play.yml")
    assert result.code == 0, result.err
    assert f"fetching {ref}\nfetched {ref}: " in result.err
    assert (tmp_path / "made").read_text() == "hello"
    server.requests.clear()
    for command in ("validate", "plan", "check", "apply"):
        again = preflight(tmp_path, command, "play.yml")
        assert (again.code, "fetch" in again.err) == (0, False)
    assert server.requests == []


def lines(outcome: Outcome) -> list[list[str]]:
    return [line.split(maxsplit=2) for line in outcome.out.splitlines()]


@pytest.mark.parametrize("argument", ["play.yml", "outer"])
def test_fetch_follows_nested_uses(server: GitServer, tmp_path: Path, argument: str) -> None:
    ref = f"{server.host}/org/repo/a@v1"
    result = preflight(tmp_path, "action", "fetch", argument)
    commit = json.loads((tmp_path / "preflight.lock").read_text())["actions"][ref]["sha"]
    assert lines(result) == [["USES", "COMMIT"], [ref, commit]]
    newer = server.commit("org/repo", {"a/text": "new"}, "v1")
    kept = preflight(tmp_path, "action", "fetch", argument, "--output", "json")
    assert json.loads(kept.out) == [{"uses": ref, "commit": commit}]
    updated = preflight(tmp_path, "action", "fetch", argument, "--update", "--output", "json")
    assert json.loads(updated.out) == [{"uses": ref, "commit": newer}]


def test_each_action_of_a_chain_is_fetched_once(server: GitServer, tmp_path: Path) -> None:
    deep, near = f"{server.host}/org/deep@v1", f"{server.host}/org/near/in/it@v1"
    server.commit("org/deep", {"action.yml": "tasks: [{shell: {cmd: 'true'}}]\n"}, "v1")
    server.commit(
        "org/near", {"in/it/action.yml": f"tasks: [{{uses: {deep}}}, {{uses: mine}}]\n"}, "v1"
    )
    mine = tmp_path / "actions" / "mine" / "action.yml"
    mine.parent.mkdir()
    mine.write_text("tasks: [{shell: {cmd: echo, args: [of the project]}}]\n")
    uses = ", ".join(f"{{uses: {item}}}" for item in (near, near, deep, "outer"))
    (tmp_path / "play.yml").write_text(f"tasks: [{uses}]\n")
    result = preflight(tmp_path, "apply", "play.yml")
    assert result.code == 0, result
    fetched = [line.split()[1] for line in result.err.splitlines() if line.startswith("fetching ")]
    assert fetched == [near, deep, f"{server.host}/org/repo/a@v1"]
    assert "tasks 6 changed" in result.out


def test_missing_repository_does_not_stop_other_fetches(server: GitServer, tmp_path: Path) -> None:
    refused = preflight(tmp_path, "action", "fetch", f"{server.host}/org/none@v1", "outer")
    assert refused.code == 2
    assert f"cannot fetch {server.host}/org/none@v1: " in refused.err
    assert f"{server.host}/org/repo/a@v1" in refused.out, "the other action was not fetched"


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_signal_also_kills_git(server: GitServer, tmp_path: Path, number: signal.Signals) -> None:
    server.hangs = True
    with RunningCommand(tmp_path, ["apply", "play.yml"]) as running:
        assert server.called.wait(TIMEOUT_S)
        children = psutil.Process(running.pid).children(recursive=True)
        running.send(number)
        assert running.end().code == 130
    assert children
    wait_until(lambda: not any(is_running(child.pid) for child in children))
    assert not list((tmp_path / "home/.preflight/actions").iterdir())


def test_list_and_info(server: GitServer, tmp_path: Path) -> None:
    preflight(tmp_path, "action", "fetch", "outer")
    ref = f"{server.host}/org/repo/a@v1"
    listed = json.loads(preflight(tmp_path, "action", "list", "--output", "json").out)
    assert [item["name"] for item in listed[:2]] == ["outer", ref]
    assert listed[1]["description"] == "Inner"
    assert "place" in preflight(tmp_path, "action", "info", ref).out
    (tmp_path / "preflight.lock").unlink()
    for name in ("outer", ref):
        refused = preflight(tmp_path, "action", "info", name)
        assert f"{ref} has not been fetched: run preflight action fetch {ref}" in refused.err
