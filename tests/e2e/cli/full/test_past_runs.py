"""The expensive tests of ``../test_past_runs.py``."""

from __future__ import annotations

import json
import re
import signal
from pathlib import Path

from tests.support.command import RunningCommand, environment, preflight
from tests.support.disk import full_disk

WAITING = 'tasks: [{shell: {cmd: sh, args: [-c, "echo begun; sleep 300"]}}]\n'


def test_default_run_of_a_project_is_never_a_demo(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").touch()
    assert preflight(tmp_path, "demo").code == 0
    assert json.loads(preflight(tmp_path, "runs", "--output", "json").out) == []
    retried = preflight(tmp_path, "retry")
    assert (retried.code, retried.out) == (2, "")
    assert "no runs were found for" in retried.err
    (tmp_path / "own.yml").write_text("tasks: [{shell: {cmd: 'false'}}]\n", encoding="utf-8")
    assert preflight(tmp_path, "apply", "own.yml").code == 1
    assert preflight(tmp_path, "demo").code == 0
    assert "own: apply" in preflight(tmp_path, "replay").out
    assert len(json.loads(preflight(tmp_path, "runs", "--output", "json").out)) == 1


def test_relative_xdg_state_home_is_ignored(tmp_path: Path) -> None:
    result = preflight(tmp_path, "demo", env=environment(tmp_path, XDG_STATE_HOME="here"))
    assert result.code == 0
    assert not (tmp_path / "here").exists()


def test_run_is_selected_by_a_prefix_or_suffix(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").touch()
    (tmp_path / "p.yml").write_text("tasks: [{shell: {cmd: 'true'}}]\n", encoding="utf-8")
    for name in ("2026-ab", "2026-cd", "2025-ab2026"):
        assert preflight(tmp_path, "apply", "p.yml", "--run-id", name).code == 0

    def resolve(name: str) -> str:
        result = preflight(tmp_path, "replay", name)
        return result.out.split("run ")[1].split()[0] if result.code == 0 else result.err

    assert [resolve(name) for name in ("2025", "cd", "2026-a")] == [
        "2025-ab2026",
        "2026-cd",
        "2026-ab",
    ]
    assert resolve("last") == resolve("") == "2025-ab2026"
    for path in (".preflight/runs/2026-cd", ".preflight/runs/2026-cd/events.ndjson"):
        assert resolve(path) == "2026-cd"
    candidates = "2025-ab2026, 2026-cd, 2026-ab"
    assert resolve("2026") == f"'2026' matches several runs; use a full id: {candidates}\n"
    assert "run '2027' was not found" in resolve("2027")
    assert preflight(tmp_path, "apply", "p.yml", "--run-id", "ab").code == 0
    assert resolve("ab") == "ab"  # a whole id is never ambiguous
    offered = preflight(tmp_path, "completion", "bash", "--for", "retry", "2026").out.splitlines()
    assert offered == ["2026-cd\tapply p: ok", "2026-ab\tapply p: ok"]


def test_only_a_verbose_report_of_the_demo_has_whole_digests(tmp_path: Path) -> None:
    report = preflight(tmp_path, "demo").out
    assert re.search(r"01\.txt  new: sha256 [0-9a-f]{12}…", report)
    assert not re.search("[0-9a-f]{64}", report)
    assert re.search("sha256 [0-9a-f]{64}", preflight(tmp_path, "replay", "-v").out)


def test_runs_distinguishes_running_cancelled_and_dead_runs(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").touch()
    (tmp_path / "wait.yml").write_text(WAITING, encoding="utf-8")

    def start(name: str) -> RunningCommand:
        flags = "-v", "--run-id", name, "--if-busy", "go"
        running = RunningCommand(tmp_path, ["apply", "wait.yml", *flags])
        running.until("begun")
        return running

    with start("goes-on"), start("stopped") as stopped, start("killed") as killed:
        stopped.send(signal.SIGINT)
        assert stopped.end().code == 130
        killed.send(signal.SIGKILL)
        killed.end()
        listed = json.loads(preflight(tmp_path, "runs", "--output", "json").out)
        output = [line.split() for line in preflight(tmp_path, "runs").out.splitlines()]
    assert {run["run"]: (run["status"], run["now"]) for run in listed} == {
        "goes-on": ("unfinished", "running"),  # status is as in 0.1.0
        "stopped": ("cancelled", None),
        "killed": ("unfinished", "died"),
    }
    assert {line[0]: line[6] for line in output[1:]} == {
        "goes-on": "running",
        "stopped": "cancelled",
        "killed": "died",
    }


def test_run_on_a_full_disk_is_incomplete_not_dead(tmp_path: Path) -> None:
    (tmp_path / "preflight.yml").touch()
    (tmp_path / "p.yml").write_text("tasks: [{shell: {cmd: 'true'}}]\n", encoding="utf-8")
    env = environment(tmp_path, PYTHONDONTWRITEBYTECODE="1")  # it would be truncated
    with full_disk(100):
        result = preflight(tmp_path, "apply", "p.yml", "--run-id", "full", env=env)
    assert result.code == 0, result
    (listed,) = json.loads(preflight(tmp_path, "runs", "--output", "json").out)
    assert (listed["run"], listed["now"]) == ("full", "incomplete")
    retried = preflight(tmp_path, "retry")
    assert retried.code == 2
    assert (
        "request.json is missing, perhaps because the disk was full: apply the playbook"
        in retried.err
    )
    (tmp_path / ".preflight/runs/full/request.json").write_text('{"playbook": ', encoding="utf-8")
    assert "request.json is truncated, perhaps because the disk" in preflight(tmp_path, "retry").err
