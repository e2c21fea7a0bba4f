"""The expensive tests of ``../test_retry.py``."""

from __future__ import annotations

import json
import os
import signal
from pathlib import Path

import pytest

from tests.e2e.state.test_retry import CONFIG, PLAYBOOK, apply, ended, record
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


def test_retry_runs_unfinished_tasks_from_any_folder(project: Path) -> None:
    assert apply(project, "first") == 1
    (project / "alpha.fixed").touch()
    elsewhere = project / "elsewhere"
    elsewhere.mkdir()
    folder = str(project / ".preflight" / "runs" / "first")
    done = preflight(elsewhere, "retry", folder, "--run-id", "second")
    assert (done.code, done.err) == (0, "")
    assert "a retry of first" in done.out.splitlines()[0]
    assert ended(project, "second") == [
        ("alpha", "gate", "changed"),
        ("alpha", "after", "changed"),
        ("alpha", "last", "changed"),
    ]
    assert record(project, "second")[0]["retry_of"] == "first"
    counted = (project / "counted").read_text(encoding="utf-8").split()
    assert sorted(counted) == ["alpha", "beta"]  # completed tasks are not repeated
    runs = json.loads(preflight(project, "runs", "--output", "json").out)
    assert [(run["run"], run["retry_of"]) for run in runs] == [("second", "first"), ("first", "")]
    assert "RETRY OF" in preflight(project, "runs").out


def test_retry_defaults_to_the_newest_run_and_succeeds_if_nothing_is_left(
    project: Path,
) -> None:
    assert apply(project, "first") == 1
    script = project / ".preflight/runs/first/command-1.yml"  # where the console's ! writes it
    script.write_text("tasks: [{shell: {cmd: 'true'}}]\n", encoding="utf-8")
    assert preflight(project, "apply", str(script), "--run-id", "a-look").code == 0
    check = "check", "fix.yml", "-e", f"folder={project}", "-e", "pause=0"
    assert "would change" in preflight(project, *check).out
    (project / "alpha.fixed").touch()
    assert preflight(project, "retry", "--run-id", "second").code == 0
    again = preflight(project, "retry")
    assert (again.code, again.out) == (0, "")
    assert again.err == "nothing is left to retry in run second\n"
    some = preflight(project, "retry", "first", "--only", "beta")  # beta never failed
    assert (some.code, some.err) == (0, "nothing is left to retry in beta\n")


def test_a_check_is_retried_as_a_check(project: Path) -> None:
    config = project / "preflight.yml"
    config.write_text(
        CONFIG.replace("{name: beta,", "{name: beta, vars: {pause: 0},"), encoding="utf-8"
    )
    args = ("check", "fix.yml", "-e", f"folder={project}", "--run-id", "first", "--exit-code")
    assert preflight(project, *args).code == 1  # pause is missing on alpha
    config.write_text(f"{CONFIG}  vars: {{pause: 0}}\n", encoding="utf-8")
    done = preflight(project, "retry", "first", "--run-id", "second")
    assert done.code == 4
    assert record(project, "second")[0]["mode"] == "check"
    assert not (project / "counted").exists()


def test_retry_reloads_the_playbook(project: Path) -> None:
    assert apply(project, "first") == 1
    fixed = PLAYBOOK.replace(
        "  - name: gate\n",
        "  - name: fix\n    file: {dest: '{{ vars.folder }}/{{ target.name }}.fixed'}\n"
        "  - name: gate\n",
    )
    (project / "fix.yml").write_text(fixed, encoding="utf-8")
    assert preflight(project, "retry", "--run-id", "second", "--only", "alpha").code == 0
    assert [result[1] for result in ended(project, "second")] == ["fix", "gate", "after", "last"]


def barrier_task(name: str, healthy_target: str) -> str:
    fixed = "test -e '{{ vars.folder }}/{{ target.name }}.fixed'"
    script = f"test {{{{ target.name }}}} = {healthy_target} || {fixed}"
    return f'  - {{name: {name}, barrier: true, shell: {{cmd: sh, args: [-c, "{script}"]}}}}\n'


def test_target_past_a_barrier_does_not_block_it(project: Path) -> None:
    tasks = [barrier_task("first", "beta"), barrier_task("second", "alpha")]
    (project / "fix.yml").write_text("tasks:\n" + "".join(tasks), encoding="utf-8")
    (project / "beta.fixed").unlink()
    assert apply(project, "first") == 1
    (project / "alpha.fixed").touch()
    (project / "beta.fixed").touch()
    assert preflight(project, "retry", "--run-id", "second").code == 0
    assert sorted(result[:2] for result in ended(project, "second")) == [
        ("alpha", "first"),
        ("alpha", "second"),
        ("beta", "second"),
    ]


def test_action_with_an_ignored_failure_is_not_retried(tmp_path: Path) -> None:
    action = tmp_path / "actions" / "fragile" / "action.yml"
    action.parent.mkdir(parents=True)
    action.write_text("tasks: [{shell: {cmd: 'false'}}, {shell: {cmd: 'true'}}]", encoding="utf-8")
    playbook = "tasks: [{uses: fragile, ignore_errors: true}]"
    (tmp_path / "site.yml").write_text(playbook, encoding="utf-8")
    assert preflight(tmp_path, "apply", "site.yml").code == 0
    again = preflight(tmp_path, "retry")
    assert (again.code, again.out) == (0, "")
    assert "nothing is left to retry" in again.err


def test_killed_run_can_be_retried(project: Path) -> None:
    args = ["apply", "fix.yml", "-t", "beta", "-e", f"folder={project}", "-e", "pause=300"]
    with RunningCommand(project, [*args, "--run-id", "first", "--output", "json"]) as first:
        first.until('"task":"last"')
        os.kill(first.pid, 9)
    (project / "quick").touch()
    done = preflight(project, "retry", "first", "--only", "beta", "--run-id", "second")
    assert [result[1] for result in ended(project, "second")] == ["last"]
    assert done.code == 0


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("fix.yml", "its playbook"),
        (".preflight/runs/first/request.json", "request.json is missing"),
    ],
)
def test_error_names_the_missing_file(project: Path, name: str, message: str) -> None:
    assert apply(project, "first") == 1
    (project / name).unlink()
    refused = preflight(project, "retry", "first")
    assert (refused.code, refused.out, refused.err.count("\n")) == (2, "", 1)
    assert message in refused.err
    assert "run first can't be retried" in refused.err


def test_request_file_is_private(project: Path) -> None:
    apply(project, "first")
    path = project / ".preflight" / "runs" / "first" / "request.json"
    assert path.stat().st_mode & 0o777 == 0o600


def test_tasks_that_later_runs_have_done_are_not_called_unfinished(project: Path) -> None:
    assert apply(project, "first") == 1
    (project / "alpha.fixed").touch()
    assert preflight(project, "retry", "--only", "after", "--only", "last").code == 0
    assert "unfinished" not in preflight(project, "retry").err
