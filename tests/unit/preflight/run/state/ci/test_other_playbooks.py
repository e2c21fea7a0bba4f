"""Unfinished work belongs to the target and the task: any playbook with that task finishes it."""

import json
import random

import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.events import Diagnostic, TaskFinished
from preflight.request import Request
from preflight.run.state import files, other_playbooks
from preflight.status.state_diff import diff_states

CONF = {"name": "conf", "file": {"dest": "conf", "content": "{{ volume }}"}}
RESTART = {
    "name": "restart",
    "on_change": ["conf"],
    "tags": ["late"],
    "shell": {"script": "printf {{ service }} >>log"},
}
SETUP = {"name": "setup", "shell": {"script": "touch db; test -e go", "creates": "db"}}
VARS = {"volume": "40", "service": "a"}

both_ways = pytest.mark.parametrize(
    ("first", "second"), [("players", "site"), ("site", "players")], ids=["up", "down"]
)


class Museum:
    """A project in which ``site.yml`` imports ``players.yml``."""

    def __init__(self, folder):
        self.folder = folder
        (folder / "preflight.yml").write_text("project: museum\n")
        self.write("players", CONF, RESTART, vars=VARS)
        self.write("site", imports=["players.yml"])

    def write(self, name, *tasks, imports=(), **keys):
        playbook = {"import": imports, "tasks": tasks, **keys}
        (self.folder / f"{name}.yml").write_text(json.dumps(playbook))

    def prepare(self, name, **options):
        return prepare(Request(playbook=self.folder / f"{name}.yml", folder=self.folder, **options))

    async def apply(self, name, **options):
        """Return the status of each task, and keep the warnings."""
        events = []
        async with Engine(self.prepare(name, **options)) as engine:
            engine.add_sink(events.append)
            await engine.run()
        self.warnings = [event.summary for event in events if isinstance(event, Diagnostic)]
        return {event.task: event.status for event in events if isinstance(event, TaskFinished)}

    async def diff(self, name):
        (rows,) = (await diff_states(self.prepare(name), {})).values()
        return [(row.key, row.verdict) for row in rows if row.verdict != "same"]

    @property
    def log(self):
        path = self.folder / "log"
        return path.read_text() if path.exists() else ""


@pytest.fixture
def museum(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(files, "atomic_write", lambda path, data, durable: path.write_bytes(data))
    monkeypatch.setattr(files, "sync_directory", lambda _folder: None)
    return Museum(tmp_path)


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


async def test_half_made_path_outlasts_a_playbook_that_skips_it_and_is_deleted(museum):
    museum.write("players", {**SETUP, "tags": ["late"]})
    await museum.apply("players")
    await museum.apply("site", skip_tags=["late"])
    (museum.folder / "site.yml").unlink()
    assert await museum.apply("players") == {"setup": "failed"}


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


async def test_work_stays_with_a_target_that_the_other_playbook_leaves_out(museum):
    hosts = [{"name": name, "transport": "local"} for name in ("one", "two")]
    (museum.folder / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    conf = {**CONF, "file": {"dest": "{{ target.name }}", "content": ""}}
    restart = {**RESTART, "shell": {"script": "printf {{ target.name }} >>log"}}
    museum.write("players", conf, restart)
    museum.write("hall", imports=["players.yml"], targets="one")
    museum.write("site", {"file": {"dest": "other", "content": ""}}, imports=["hall.yml"])
    await museum.apply("players", skip_tags=["late"])
    await museum.apply("site")
    assert museum.log == "one"
    await museum.apply("players")
    assert museum.log == "onetwo"


async def test_named_state_file_stands_alone(museum):
    await museum.apply("players", skip_tags=["late"])
    await museum.apply("site", state_file=museum.folder / "state.json")
    assert museum.log == ""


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


async def test_task_that_left_an_import_is_not_mistaken_for_one_of_the_importer(museum):
    museum.write("players", CONF, {"file": {"dest": "theirs", "content": ""}}, vars=VARS)
    ours = {"file": {"dest": "ours", "content": ""}, "tags": ["ours"]}
    museum.write("site", ours, imports=["players.yml"])
    await museum.apply("players")
    await museum.apply("site", tags=["ours"])
    museum.write("players", CONF, vars=VARS)
    await museum.apply("site")
    (warning,) = museum.warnings
    assert warning.startswith("no longer in site.yml: 'file'.")


async def test_task_that_was_renamed_in_an_import_is_not_removed(museum):
    museum.write("players", CONF, vars=VARS)
    await museum.apply("players")
    museum.write("players", CONF | {"name": "volume"}, vars=VARS)
    await museum.apply("site")
    assert (museum.warnings, await museum.diff("site")) == ([], [])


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
