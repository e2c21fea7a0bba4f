"""The ``action`` commands, and runs that use remote actions."""

from __future__ import annotations

import json
import signal
from collections.abc import Generator
from pathlib import Path

import psutil
import pytest

from tests.support.command import Outcome, RunningCommand, is_running, preflight
from tests.support.git_server import GitServer, git_server
from tests.support.waiting import TIMEOUT_S, wait_until

INNER = """\
description: Inner
inputs: {place: {type: path, required: true, description: where}}
tasks:
  - file: {dest: '{{ place }}', src: text}
"""


@pytest.fixture
def server(tmp_path: Path) -> Generator[GitServer]:
    with git_server(tmp_path / "repositories") as server:
        server.configure(tmp_path / "home")
        server.commit("org/repo", {"a/action.yml": INNER, "a/text": "hello"}, "v1")
        outer = tmp_path / "actions" / "outer" / "action.yml"
        outer.parent.mkdir(parents=True)
        uses = f"{server.host}/org/repo/a@v1"
        outer.write_text(
            f"description: Outer\ntasks:\n  - name: In\n    uses: {uses}\n"
            f"    with: {{place: {tmp_path}/made}}\n"
        )
        (tmp_path / "preflight.yml").write_text("{}\n")
        (tmp_path / "play.yml").write_text("tasks: [{uses: outer}]\n")
        yield server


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


def test_ssh_is_tried_when_https_is_refused(server: GitServer, tmp_path: Path) -> None:
    server.requires_password = True
    over_ssh = f'[url "{server.root}/"]\n\tinsteadOf = ssh://git@git.test/\n'
    over_https = f'[url "http://{server.host}/"]\n\tinsteadOf = https://git.test/\n'
    server.configure(tmp_path / "home", over_ssh + over_https + "[safe]\n\tdirectory = *\n")
    result = preflight(tmp_path, "action", "fetch", "git.test/org/repo/a@v1")
    assert result.code == 0, result.err
    assert server.requests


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
