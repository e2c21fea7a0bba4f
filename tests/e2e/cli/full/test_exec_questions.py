"""The expensive tests of ``../test_exec_questions.py``."""

import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from preflight.project.inventory.loader import find_project
from preflight.records.run_folders import list_runs
from preflight.status.targets import fleet_status
from preflight.watch.applies import Applies
from tests.e2e.cli.test_exec_questions import project as project
from tests.e2e.cli.test_exec_questions import rows_of
from tests.support.command import environment, preflight
from tests.support.waiting import wait_until


def listed_changes(project):
    return rows_of(preflight(project, "changes", "--output", "csv"))


def journaled_changes(project):
    """Ask from another checkout, which has no records."""
    other = project / "other"
    other.mkdir(exist_ok=True)
    shutil.copy(project / "preflight.yml", other)
    outcome = preflight(
        other, "changes", "--refresh", "-t", "a", "--output", "csv", env=environment(project)
    )
    assert outcome.code == 0, outcome.err
    return rows_of(outcome)


@contextmanager
def running(project, *flags):
    script = f"touch {project}/began; until [ -e {project}/end ]; do sleep 0.05; done"
    with ThreadPoolExecutor() as pool:
        command = pool.submit(preflight, project, "exec", "-t", "a", *flags, "--", script)
        try:
            wait_until((project / "began").exists)
            yield
        finally:
            (project / "end").touch()
    assert command.result().code == 0


def test_a_failed_question_and_its_retry_are_no_changes(project):
    ask = ["exec", "-t", "a", "--read-only", "--run-id", "q", "--", f"cat {project}/answer"]
    assert preflight(project, *ask).code == 1
    (project / "answer").write_text("forty-two")
    assert preflight(project, "retry", "q").code == 0
    assert (journaled_changes(project), listed_changes(project)) == ([], [])


def test_a_question_can_still_give_way_and_take_input(project):
    ask = ["exec", "-t", "a", "--read-only"]
    with running(project):
        assert "also using a" in preflight(project, *ask, "--if-busy=leave", "--", "true").err
    outcome = preflight(project, *ask, "--stdin", "--", "tr a-z A-Z", stdin="piped")
    assert (outcome.code, "PIPED" in outcome.out) == (0, True)


def test_only_a_command_without_the_flag_is_journaled_and_listed(project):
    outcome = preflight(project, "exec", "-t", "a", "--read-only", "--", "echo", "hello")
    assert (outcome.code, "hello" in outcome.out, "changed" in outcome.out) == (0, True, False)
    assert (journaled_changes(project), listed_changes(project)) == ([], [])
    assert preflight(project, "exec", "-t", "a", "--", "echo", "hello").code == 0
    assert len(journaled_changes(project)) == len(listed_changes(project)) == 1


@pytest.mark.parametrize("flags", [["--read-only"], []], ids=["question", "command"])
def test_a_question_is_in_nobodys_way(project, flags):
    (project / "site.yml").write_text("tasks: [{shell: {script: 'true'}}]")
    with running(project, *flags):
        [status] = fleet_status(project, find_project(project).hosts[:1], list_runs(project))
        seen_by = {
            "status": bool(status.active_run),
            "watch": bool(Applies(project).busy),
            "claims": bool(list(project.glob(".preflight/runs/*/claim.json"))),
            "apply": bool(preflight(project, "apply", "site.yml", "-ta", "--if-busy=leave").code),
        }
    assert seen_by == dict.fromkeys(seen_by, not flags)


def test_csv_has_a_row_for_each_machine_and_offline_ones_can_be_allowed(project):
    script = r"""[ {{ target.name }} = a ] && printf '1,"é"\n=1+1\n\033[31m@x;-y\n' || echo 1.10"""
    ask = ["exec", "-t", "all", "--read-only", "--template", "--output", "csv"]
    outcome = preflight(project, *ask, "--allow-offline", "--", script)
    a, b, off = rows_of(outcome)
    assert outcome.code == 0
    assert list(a.values()) == ["a", "ok", "0", "1,\"é\"\n'=1+1\n'@x;'-y", "", ""]
    assert b["stdout"] == '="1.10"'
    assert (off["status"], off["exit_code"], "refused" in off["note"]) == ("unreachable", "", True)
    assert preflight(project, *ask, "--", script).code == 1
