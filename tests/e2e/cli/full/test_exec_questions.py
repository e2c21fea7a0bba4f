"""The expensive tests of ``../test_exec_questions.py``."""

from tests.e2e.cli.test_exec_questions import journaled_changes, listed_changes, running
from tests.e2e.cli.test_exec_questions import project as project
from tests.support.command import preflight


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
