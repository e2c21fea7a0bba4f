"""The expensive tests of ``../ci/test_other_playbooks.py``."""

import random

import pytest

from preflight.run.state import other_playbooks
from tests.unit.preflight.run.state.ci.test_other_playbooks import CONF, RESTART, SETUP, VARS
from tests.unit.preflight.run.state.ci.test_other_playbooks import museum as museum

both_ways = pytest.mark.parametrize(
    ("first", "second"), [("players", "site"), ("site", "players")], ids=["up", "down"]
)


@both_ways
async def test_due_task_is_shown_and_run_once(museum, first, second):
    await museum.apply(first, skip_tags=["late"])
    assert await museum.diff(second) == [("restart", "unfinished")]
    assert (await museum.apply(second, dry_run=True))["restart"] != "skipped"
    await museum.apply(second)
    assert museum.log == "a"
    assert await museum.diff(first) == []
    await museum.apply(first)
    assert museum.log == "a"


@both_ways
@pytest.mark.parametrize("shape", [{}, {"for_each": ["a"]}], ids=["single", "loop"])
async def test_half_made_path_is_made_again_once(museum, first, second, shape):
    museum.write("players", {**SETUP, **shape})
    assert await museum.apply(first) == {"setup": "failed"}
    assert await museum.apply(second) == {"setup": "failed"}
    (museum.folder / "go").touch()
    assert await museum.apply(first) == {"setup": "changed"}
    assert await museum.apply(second) == {"setup": "ok"}
    assert await museum.diff(first) == await museum.diff(second) == []


@pytest.mark.parametrize(
    ("tasks", "keys", "log"),
    [
        ([CONF, RESTART], {"vars": VARS}, ""),  # a copy in another file
        ([], {"imports": ["players.yml"], "vars": {"service": "b"}}, ""),
        ([], {"imports": ["players.yml"], "vars": {"unused": "b"}}, "a"),
    ],
)
async def test_same_task_has_the_same_file_and_variables(museum, tasks, keys, log):
    museum.write("site", *tasks, **keys)
    await museum.apply("players", skip_tags=["late"])
    await museum.apply("site")
    assert museum.log == log
    await museum.apply("players")
    assert museum.log == "a"


async def test_task_is_found_under_another_key_with_its_cause(museum):
    cause = {"id": "made", "register": "made", "file": CONF["file"]}
    handler = {"on_change": ["made"], "tags": ["late"], "when": "made.changed"}
    museum.write("players", cause, {**handler, "shell": RESTART["shell"]}, vars=VARS)
    other = {"on_change": ["dir"], "shell": {"script": "printf wrong >>log"}}
    museum.write("base", {"id": "dir", "file": {"dest": "base", "content": ""}}, other)
    (museum.folder / "base").touch()
    museum.write("site", imports=["base.yml", "players.yml"])
    await museum.apply("players", skip_tags=["late"])
    statuses = await museum.apply("site")
    assert (statuses["shell"], statuses["shell-2"], museum.log) == ("skipped", "changed", "a")


async def test_renamed_task_is_still_due(museum):
    await museum.apply("players", skip_tags=["late"])
    museum.write("players", CONF, {**RESTART, "name": "renamed"}, vars=VARS)
    await museum.apply("site")
    await museum.apply("players")
    assert museum.log == "a"


@pytest.mark.parametrize("damaged", ["site.yml", ".preflight/state/localhost/site.yml.json"])
async def test_damage_to_another_playbook_stops_nothing(museum, damaged):
    await museum.apply("site", skip_tags=["late"])
    (museum.folder / damaged).write_text("{")
    assert await museum.apply("players") == {"conf": "ok", "restart": "skipped"}
    assert (museum.folder / damaged).read_text() == "{"


async def test_playbook_without_such_tasks_reads_no_other_state(museum, monkeypatch):
    await museum.apply("players", skip_tags=["late"])
    museum.write("site", CONF, vars=VARS)
    reads = []
    monkeypatch.setattr(other_playbooks, "read_state", lambda *args: reads.append(args))
    assert (await museum.apply("site"), reads) == ({"conf": "ok"}, [])


@both_ways
async def test_diff_compares_with_the_latest_apply_of_either_playbook(museum, first, second):
    await museum.apply(first)
    museum.write("players", CONF, RESTART, vars={**VARS, "volume": "25"})
    assert await museum.diff(second) == [("conf", "changed")]
    await museum.apply(second)
    assert await museum.diff(first) == []


@pytest.mark.parametrize("applied", [["players"], ["site", "players"], ["players", "site"]])
async def test_diff_lists_a_task_that_left_an_import_once_until_the_next_apply(museum, applied):
    extra = {"name": "extra", "file": {"dest": "extra", "content": ""}}
    museum.write("players", CONF, extra, vars=VARS)
    for name in applied:
        await museum.apply(name)
    museum.write("players", CONF, vars=VARS)
    assert await museum.diff("site") == [("extra", "removed")]
    await museum.apply("site", dry_run=True)
    (foreseen,) = museum.warnings
    assert foreseen.startswith("no longer in site.yml: 'extra'.")
    await museum.apply("site")
    (warning,) = museum.warnings
    assert warning.startswith("no longer in site.yml: 'extra'.")
    assert await museum.diff("site") == []
    for name in ("site", "players"):
        await museum.apply(name)
        assert museum.warnings == []


async def test_diff_does_not_call_a_task_removed_that_moved_to_the_importer(museum):
    await museum.apply("players")
    museum.write("players", vars=VARS)
    museum.write("site", CONF, RESTART, imports=["players.yml"])
    assert await museum.diff("site") == [("conf", "new")]
    await museum.apply("site")
    assert museum.warnings == []


@pytest.mark.parametrize("seed", range(4))
async def test_any_history_restarts_exactly_when_a_change_is_waiting(museum, seed):
    rng = random.Random(seed)
    museum.write("hall", imports=["players.yml"])
    is_due, restarts = False, 0
    for step in range(8):
        name, skips = rng.choice(["players", "site", "hall"]), rng.random() < 0.5
        if step == 0 or rng.random() < 0.4:
            museum.write("players", CONF, RESTART, vars={**VARS, "volume": str(step)})
            is_due = True
        await museum.apply(name, skip_tags=["late"] if skips else [])
        if is_due and not skips:
            is_due, restarts = False, restarts + 1
        assert museum.log == "a" * restarts
