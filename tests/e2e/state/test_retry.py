"""Retrying a failed run after fixing its cause."""

from __future__ import annotations

import json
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


def test_active_run_cannot_be_retried(project: Path) -> None:
    args = ["apply", "fix.yml", "-t", "beta", "-e", f"folder={project}", "-e", "pause=300"]
    with RunningCommand(project, [*args, "--run-id", "first", "--output", "json"]) as first:
        first.until('"phase":"apply"')
        first.until('"task":"last"')
        refused = preflight(project, "retry", "first")
        assert refused.code == 2
        assert "run first is still in progress: wait for it to finish" in refused.err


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
