"""The expensive tests of ``../ci/test_state.py``."""

import pytest

from preflight.engine.preparation import prepare
from preflight.errors import ConfigError
from preflight.events import Diagnostic
from preflight.request import Request
from preflight.status.state_diff import load_states
from tests.unit.preflight.run.state.ci.test_state import apply, playbook, verdicts
from tests.unit.preflight.run.state.ci.test_state import project as project


async def test_changed_variable_is_detected_without_storing_values(project):
    site = playbook(project)
    assert await verdicts(site) == {"one": ("new", []), "two": ("new", [])}
    await apply(site)
    assert await verdicts(site) == {"one": ("same", []), "two": ("same", [])}
    playbook(project, word="other")
    assert await verdicts(site) == {
        "one": ("changed", ["content"]),
        "two": ("changed", ["content"]),
    }
    stored = b"".join(path.read_bytes() for path in project.rglob("state/**/*") if path.is_file())
    assert b"s3cret" not in stored


async def test_skipped_task_keeps_its_entry(project):
    site = playbook(project)
    await apply(site)
    playbook(project, word="other")
    await apply(site, tags=["a"])
    assert await verdicts(site) == {"one": ("same", []), "two": ("changed", ["content"])}
    assert await verdicts(site, tags=["a"]) == {"one": ("same", [])}


async def test_each_playbook_has_its_own_state(project):
    first, second = playbook(project), playbook(project, "other.yml")
    await apply(first)
    await apply(second)
    assert await verdicts(first) == {"one": ("same", []), "two": ("same", [])}
    paths = prepare(Request(playbook=first)).state_paths
    states = load_states(paths, ["localhost"])[0]["localhost"]
    assert [state.playbook for state in states] == ["other.yml", "site.yml"]


async def test_failed_task_is_unfinished_and_later_tasks_keep_their_entries(project):
    site = playbook(project)
    await apply(site)
    (project / "one").unlink()
    (project / "one").mkdir()
    await apply(site)
    assert await verdicts(site) == {"one": ("unfinished", []), "two": ("same", [])}


async def test_damaged_file_is_reported_and_preserved(project):
    site = playbook(project)
    await apply(site)
    (path,) = project.rglob("state/localhost/*.json")
    path.write_text("{")
    with pytest.raises(ConfigError, match="is damaged"):
        await verdicts(site)
    warnings = [event.summary for event in await apply(site) if isinstance(event, Diagnostic)]
    assert len(warnings) == 1
    assert "is damaged" in warnings[0]
    assert path.read_text() == "{"


async def test_state_file_option_replaces_the_default(project):
    site = playbook(project)
    await apply(site, state_file=project / "mine.json")
    assert (project / "mine.json").is_file()
    assert (await verdicts(site))["one"] == ("new", [])
    assert (await verdicts(site, state_file=project / "mine.json"))["one"] == ("same", [])
