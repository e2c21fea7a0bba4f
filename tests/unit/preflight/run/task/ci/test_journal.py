"""What one apply leaves for the next: due handlers, and commands that may be half done."""

import json

import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.errors import ConfigError
from preflight.events import ItemFinished, TaskFinished
from preflight.records.run_folders import RecordWriter, list_runs
from preflight.request import Request, retry_request
from preflight.run.task import retries

RESTART = {"name": "restart", "on_change": "cause", "file": {"dest": "restarted", "content": ""}}
each_shape = pytest.mark.parametrize("shape", [{}, {"for_each": ["a"]}], ids=["single", "loop"])


@pytest.fixture
def apply(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(retries, "FIRST_DELAY_S", 0.0)
    (tmp_path / "preflight.yml").write_text("project: journal\n")

    async def apply(*tasks, **options):
        (tmp_path / "site.yml").write_text(json.dumps({"tasks": tasks}))
        events = []
        request = Request(playbook=tmp_path / "site.yml", folder=tmp_path, **options)
        async with Engine(prepare(request)) as engine:
            engine.add_sink(events.append)
            await engine.run()
        return events

    return apply


def results(events, kind=TaskFinished):
    return [(event.status, event.reason) for event in events if isinstance(event, kind)]


@each_shape
@pytest.mark.parametrize("obstacle", ["state", "key"])
async def test_change_is_not_made_if_its_trigger_cannot_be_saved(apply, tmp_path, shape, obstacle):
    (tmp_path / ".preflight/state").mkdir(parents=True)
    if obstacle == "state":
        (tmp_path / ".preflight/state/localhost").touch()
    else:
        (tmp_path / ".preflight/state/key/file").mkdir(parents=True)
    events = await apply({"name": "cause", **shape, "file": {"dest": "f", "content": ""}}, RESTART)
    assert results(events)[0] == ("failed", "state_not_saved")
    assert results(events, ItemFinished) == [("skipped", "state_not_saved")] * len(shape)
    assert not (tmp_path / "f").exists()


def setup(script, shape, **keys):
    command = {"script": script, "working_dir": "work", "creates": "db"}
    return {"name": "setup", **shape, **keys, "shell": command}


@each_shape
@pytest.mark.parametrize("attempts", [{}, {"retries": 1}])
async def test_attempt_that_never_started_hides_no_earlier_one(apply, tmp_path, shape, attempts):
    (tmp_path / "work").mkdir()
    await apply(setup("touch db; mv ../work ../moved; false", shape, **attempts))
    assert results(await apply(setup("true", shape))) == [("failed", "module_error")]
    (tmp_path / "moved").rename(tmp_path / "work")
    assert results(await apply(setup("true", shape))) == [("changed", "")]


@each_shape
async def test_command_with_creates_does_not_start_if_that_cannot_be_saved(apply, tmp_path, shape):
    (tmp_path / "work").mkdir()
    (tmp_path / ".preflight/state").mkdir(parents=True)
    (tmp_path / ".preflight/state/localhost").touch()
    events = await apply(setup("touch db; false", shape))
    assert results(events) == [("failed", "state_not_saved")]
    assert not (tmp_path / "work/db").exists()


async def test_run_whose_record_is_cut_short_cannot_be_retried(apply, tmp_path, monkeypatch):
    write = RecordWriter.__call__

    def fill_the_disk(history, event):
        if isinstance(event, TaskFinished):
            history.close()  # writing now fails
        write(history, event)

    monkeypatch.setattr(RecordWriter, "__call__", fill_the_disk)
    await apply({"shell": {"script": "echo once >>log"}})
    (run,) = list_runs(tmp_path)
    with pytest.raises(ConfigError, match="the disk was full: apply the playbook again"):
        retry_request(run, [])
