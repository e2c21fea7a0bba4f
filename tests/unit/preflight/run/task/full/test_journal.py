"""The expensive tests of ``../ci/test_journal.py``."""

import pytest

from preflight.plan.completed_tasks import unfinished_tasks
from tests.unit.preflight.run.task.ci.test_journal import RESTART, each_shape, results, setup
from tests.unit.preflight.run.task.ci.test_journal import apply as apply


@each_shape
@pytest.mark.parametrize("script", ["touch made; false", "false"])
async def test_failed_cause_keeps_its_trigger_if_it_changed(apply, tmp_path, shape, script):
    guarded = {"script": script, "unless": ["test", "-e", "made"]}
    await apply({"name": "cause", **shape, "shell": guarded}, RESTART)
    has_changed = (tmp_path / "made").exists()
    (tmp_path / "made").touch()
    await apply({"name": "cause", **shape, "shell": guarded}, RESTART)
    assert (tmp_path / "restarted").exists() == has_changed


@each_shape
@pytest.mark.parametrize("attempts", [{}, {"retries": 1}])
async def test_command_that_never_started_keeps_its_creates(apply, tmp_path, shape, attempts):
    task = setup("echo empty >db", shape, **attempts)
    events = await apply(task)
    assert results(events) == [("failed", "module_error")]
    assert unfinished_tasks(events, None) == ({"localhost": {"setup": [0]}} if shape else {})
    (tmp_path / "work").mkdir()
    (tmp_path / "work/db").write_text("visitors")
    assert results(await apply(task)) == [("ok", "")]
