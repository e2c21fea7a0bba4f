"""Unfinished work belongs to the target and the task: any playbook with that task finishes it."""

import json

import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.events import Diagnostic, TaskFinished
from preflight.request import Request
from preflight.run.state import files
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


async def test_half_made_path_outlasts_a_playbook_that_skips_it_and_is_deleted(museum):
    museum.write("players", {**SETUP, "tags": ["late"]})
    await museum.apply("players")
    await museum.apply("site", skip_tags=["late"])
    (museum.folder / "site.yml").unlink()
    assert await museum.apply("players") == {"setup": "failed"}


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
