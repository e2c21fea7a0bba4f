"""The failures of real programs show their cause in the grid, from a shell task or a plugin."""

import json

import pytest

from tests.support.probe_plugin import events, probe, run, write


def task_that_runs(script, through):
    if through == "shell":
        return {"name": "Run", "shell": {"script": script}}
    return probe(apply=f"handle.run_command({script!r}, check=True)", name="Run")


@pytest.mark.parametrize("through", ["shell", "plugin"])
def test_a_secret_that_the_cause_cuts_is_masked(tmp_path, through):
    (tmp_path / "preflight.yml").write_text("{}")
    (tmp_path / "log").write_text("error: bad key QZ7VKX\n92MWJ4 was sent\n")
    write(tmp_path, task_that_runs(f"cat {tmp_path}/log >&2; exit 1", through))
    outcome = run(tmp_path, "apply", "--secret-var", "key=QZ7VKX92MWJ4")
    (finished,) = events(outcome, "task_finished")
    assert "ended with exit code 1" in finished["error"]
    assert "QZ7VKX" not in json.dumps(finished)
    assert "92MWJ4" not in json.dumps(finished)
