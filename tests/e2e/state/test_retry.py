"""Retrying a failed run after fixing its cause."""

from __future__ import annotations

import json
import os
from pathlib import Path

import pytest

from tests.support.command import RunningCommand, preflight
from tests.support.site import Site, sh

CONFIG = """\
inventory:
  hosts:
    - {name: alpha, transport: local}
    - {name: beta, transport: local}
"""
PLAYBOOK = """\
name: Fix
tasks:
  - name: count
    shell: {cmd: sh, args: [-c, "echo {{ target.name }} >> '{{ vars.folder }}/counted'"]}
  - name: gate
    shell: {cmd: test, args: [-e, "{{ vars.folder }}/{{ target.name }}.fixed"]}
  - name: after
    depends_on: [gate]
    shell: {cmd: "true"}
  - name: last
    shell: {cmd: sh, args: [-c, "test -e '{{ vars.folder }}/quick' || sleep {{ vars.pause }}"]}
"""


@pytest.fixture
def project(tmp_path: Path) -> Path:
    (tmp_path / "preflight.yml").write_text(CONFIG, encoding="utf-8")
    (tmp_path / "fix.yml").write_text(PLAYBOOK, encoding="utf-8")
    (tmp_path / "beta.fixed").touch()
    return tmp_path


def apply(project: Path, run_id: str, *args: str) -> int:
    flags = ("-e", f"folder={project}", "-e", "pause=0", "--run-id", run_id, *args)
    return preflight(project, "apply", "fix.yml", *flags).code


def record(project: Path, run_id: str) -> list[dict[str, object]]:
    path = project / ".preflight" / "runs" / run_id / "events.ndjson"
    return [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()]


def ended(project: Path, run_id: str) -> list[tuple[object, object, object]]:
    return [
        (event["target"], event["task"], event["status"])
        for event in record(project, run_id)
        if event["type"] == "task_finished"
    ]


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


def test_only_option_limits_a_retry_and_its_retries(project: Path) -> None:
    (project / "beta.fixed").unlink()
    assert apply(project, "first") == 1
    assert preflight(project, "retry", "--only", "alpha/after", "--run-id", "second").code == 1
    assert [(result[0], result[1]) for result in ended(project, "second")] == [
        ("alpha", "gate"),
        ("alpha", "after"),
    ]
    (project / "alpha.fixed").touch()
    assert preflight(project, "retry", "--run-id", "third").code == 0
    assert [result[1] for result in ended(project, "third")] == ["gate", "after"]
    outside = preflight(project, "retry", "third", "--only", "beta")
    assert (outside.code, outside.err) == (2, "--only beta: run third did not include it\n")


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


def test_active_run_cannot_be_retried(project: Path) -> None:
    args = ["apply", "fix.yml", "-t", "beta", "-e", f"folder={project}", "-e", "pause=300"]
    with RunningCommand(project, [*args, "--run-id", "first", "--output", "json"]) as first:
        first.until('"phase":"apply"')
        first.until('"task":"last"')
        refused = preflight(project, "retry", "first")
        assert refused.code == 2
        assert "run first is still in progress: wait for it to finish" in refused.err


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


def test_retry_leaves_out_a_new_host_unless_it_is_named(project: Path) -> None:
    assert apply(project, "first") == 1
    (project / "preflight.yml").write_text(CONFIG + "    - {name: gamma, transport: local}\n")
    for run_id in ("second", "third"):
        done = preflight(project, "retry", "--run-id", run_id)
        assert "gamma: left out, as not part of run" in done.out + done.err
        assert {target for target, _, _ in ended(project, run_id)} == {"alpha"}
    preflight(project, "retry", "first", "-t", "gamma", "--run-id", "named")
    assert {target for target, _, _ in ended(project, "named")} == {"gamma"}


def test_retry_reports_an_unfinished_host_that_is_no_longer_selected(project: Path) -> None:
    assert apply(project, "first") == 1
    (project / "fix.yml").write_text(f"targets: beta\n{PLAYBOOK}")
    done = preflight(project, "retry")
    assert done.code == 2
    assert "alpha: unfinished in run first, but no longer among" in done.err
    (project / "fix.yml").write_text(f"targets: alpha\n{PLAYBOOK}")
    (project / "alpha.fixed").touch()
    done = preflight(project, "retry")
    assert done.code == 0
    assert "no longer among" not in done.out + done.err


def test_retry_chooses_among_the_targets_of_the_run_by_pattern(project: Path) -> None:
    (project / "beta.fixed").unlink()
    assert apply(project, "first") == 1
    (project / "preflight.yml").write_text(CONFIG + "    - {name: gamma, transport: local}\n")
    preflight(project, "retry", "first", "-t", "*a,!alpha", "--run-id", "second")
    assert {target for target, _, _ in ended(project, "second")} == {"beta"}
    refused = preflight(project, "retry", "first", "-t", "g*")
    assert (refused.code, refused.err) == (2, "-t g* matches none of the targets of run first\n")


def test_retry_warns_about_renamed_tasks_and_left_out_targets(tmp_path):
    site = Site(tmp_path)
    site.targets("a", "b")
    site.playbook({"name": "Count", **sh("true")}, {"name": "Bad", **sh("test -e fixed")})
    site.apply("--run-id", "first", code=1)
    assert "warning" not in site.run("retry", "-t", "a", code=1)
    site.write("fixed", "")
    site.edit("site.yml", "Count", "Tally")
    output = site.run("retry")
    assert "playbook: count; new tasks run even if they were only renamed: tally" in output
    assert "preflight retry first -t b\n" in site.run("retry")


def test_tasks_that_later_runs_have_done_are_not_called_unfinished(project: Path) -> None:
    assert apply(project, "first") == 1
    (project / "alpha.fixed").touch()
    assert preflight(project, "retry", "--only", "after", "--only", "last").code == 0
    assert "unfinished" not in preflight(project, "retry").err
