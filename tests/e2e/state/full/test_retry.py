"""The expensive tests of ``../test_retry.py``."""

from __future__ import annotations

import json
import signal
from pathlib import Path

from tests.e2e.state.test_retry import apply
from tests.e2e.state.test_retry import project as project
from tests.support.command import RunningCommand, environment, preflight


def test_the_demo_is_retried_from_anywhere(tmp_path: Path) -> None:
    args = ["demo", "--probe", "300", "--output", "json", "--run-id", "first"]
    state = {"XDG_STATE_HOME": str(tmp_path / "state")}
    with RunningCommand(tmp_path, args, env=state) as first:
        first.until("probe starts")
        first.send(signal.SIGINT)
        assert first.end().code == 130
    elsewhere = tmp_path / "elsewhere"
    elsewhere.mkdir()
    retry = ["retry", "first", "--output", "json", "--run-id", "second"]
    with RunningCommand(elsewhere, retry, env=state) as second:
        assert '"retry_of":"first"' in second.until("run_started")
        second.until("probe starts")
        second.send(signal.SIGINT)
        assert second.end().code == 130


def test_run_is_found_from_its_working_directory_despite_a_newer_demo(
    tmp_path: Path,
) -> None:
    top, deploy, elsewhere = (tmp_path / name for name in ("top", "top/deploy", "elsewhere"))
    deploy.mkdir(parents=True)
    elsewhere.mkdir()
    (deploy / "site.yml").write_text("tasks: [{shell: {cmd: 'false'}}]\n", encoding="utf-8")
    env = environment(tmp_path)
    assert preflight(top, "demo", "--run-id", "demo1", env=env).code == 0
    assert preflight(top, "replay", env=env).code == 0  # the newest thing here was the demo
    assert preflight(top, "apply", "deploy/site.yml", "--run-id", "first", env=env).code == 1
    for args in (["replay"], ["replay", "first"], ["retry"], ["retry", "first"]):
        done = preflight(top, *args, env=env)
        assert (done.code, done.err) == (1, "")
        assert "site" in done.out.splitlines()[0]
    listed = json.loads(preflight(top, "runs", "--output", "json", env=env).out)
    assert [run["run"] for run in listed][-2:] == ["first", "demo1"]
    for command in ("replay", "retry"):
        refused = preflight(elsewhere, command, env=env)
        assert (refused.code, refused.out) == (2, "")
        assert f"no runs were found for {elsewhere}" in refused.err
        assert preflight(elsewhere, command, "demo1", env=env).code == 0


def test_an_empty_retry_names_the_run_that_is_still_unfinished(project: Path) -> None:
    def hint() -> list[str]:
        done = preflight(project, "retry")
        assert (done.code, done.out) == (0, "")
        return done.err.splitlines()[1:]

    advice = "run first is unfinished; to continue where it stopped: preflight retry first -t alpha"
    assert apply(project, "first") == 1
    (project / "alpha.fixed").touch()
    assert preflight(project, "retry", "--only", "gate").code == 0
    assert hint() == [advice]
    assert apply(project, "other-target", "-t", "beta") == 0
    (project / "other.yml").write_text("tasks: [{shell: {cmd: 'true'}}]\n", encoding="utf-8")
    assert preflight(project, "apply", "other.yml").code == 0
    assert hint() == [advice]
    assert preflight(project, *advice.partition(": preflight ")[2].split()).code == 0
    assert hint() == []
