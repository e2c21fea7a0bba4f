"""The state is recorded for each target and playbook."""

import json

import pytest

from preflight.engine.lifecycle import Engine
from preflight.engine.preparation import prepare
from preflight.errors import ConfigError
from preflight.events import Diagnostic
from preflight.request import Request
from preflight.run.state.files import StatePaths
from preflight.status.state_diff import diff_states

PLAYBOOK = """
vars: {{word: {word}}}
tasks:
  - name: one
    file: {{dest: "{folder}/one", content: "{{{{ vars.word }}}}"}}
    tags: [a]
  - name: two
    file: {{dest: "{folder}/two", content: "s3cret-{word}"}}
    tags: [b]
"""


@pytest.fixture
def project(tmp_path):
    (tmp_path / "preflight.yml").write_text("project: state\n")
    return tmp_path


def playbook(project, name="site.yml", word="hello"):
    path = project / name
    path.write_text(PLAYBOOK.format(folder=project, word=word))
    return path


async def apply(path, **options):
    events = []
    async with Engine(prepare(Request(playbook=path, folder=path.parent, **options))) as engine:
        engine.add_sink(events.append)
        await engine.run()
    return events


async def verdicts(path, **options):
    prepared = prepare(Request(playbook=path, folder=path.parent, **options))
    return {
        task.key: (task.verdict, list(task.params))
        for task in (await diff_states(prepared, {}))["localhost"]
    }


async def test_results_are_saved_while_the_target_is_running(project):
    """The second task waits until the first one's result is on disk."""
    wait_for_state = f"until grep -rq one {project}/.preflight/state; do sleep 0.01; done"
    tasks = f"""
tasks:
  - {{name: one, shell: {{cmd: "true"}}}}
  - {{name: two, shell: {{cmd: sh, args: [-c, "{wait_for_state}"]}}}}
"""
    (project / "site.yml").write_text(tasks)
    await apply(project / "site.yml")
    assert await verdicts(project / "site.yml") == {"one": ("same", []), "two": ("same", [])}


async def test_check_does_not_change_the_state(project):
    site = playbook(project)
    await apply(site, dry_run=True)
    assert (await verdicts(site))["one"] == ("new", [])


async def test_deleted_task_is_removed_from_the_state(project):
    site = playbook(project)
    await apply(site)
    site.write_text(site.read_text().partition("  - name: two")[0])
    assert await verdicts(site) == {"one": ("same", []), "two": ("removed", [])}
    await apply(site)
    assert await verdicts(site) == {"one": ("same", [])}


@pytest.mark.parametrize("name", [".", "..", "../../x", "a/b"])
def test_names_cannot_escape_the_state_folder(tmp_path, name):
    path = StatePaths(tmp_path, tmp_path, None, single_target=True).of(name, name)
    assert path.parent.parent == tmp_path / ".preflight/state"
    assert ".." not in path.parts


async def test_state_of_preflight_1_is_read(project):
    site = playbook(project)
    summary = {"dest": f"{project}/one", "content": "hello"}
    task = {"task_key": "one", "task_name": "one", "module": "file", "status": "changed"}
    masked = {**summary, "dest": f"{project}/two", "content": "[redacted]"}
    tasks = {
        "one": {**task, "param_summary": summary},
        "two": {**task, "param_summary": {"become": {"user": "root"}, "params": masked}},
        "gone": task,
    }
    (project / "state").mkdir()
    old = {"version": 2, "last_applied": "2026-11-30T21:02:34.03Z", "tasks": tasks}
    (project / "state/provision.json").write_text(json.dumps(old))
    assert await verdicts(site) == {
        "one": ("same", []),
        "two": ("same", []),
        "gone": ("removed", []),
    }


async def test_state_file_of_another_target_is_refused(project):
    hosts = [{"name": name, "transport": "local"} for name in ("one", "two")]
    (project / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    site, mine = playbook(project), project / "mine.json"
    await apply(site, state_file=mine, targets=["one"])
    stored = mine.read_bytes()
    other = await apply(site, state_file=mine, targets=["two"])
    (warning,) = [event.summary for event in other if isinstance(event, Diagnostic)]
    assert (
        warning
        == f"cannot save the state of two: {mine} holds the state of one: specify another file"
    )
    assert mine.read_bytes() == stored
    with pytest.raises(ConfigError, match="holds the state of one"):
        await diff_states(prepare(Request(playbook=site, state_file=mine, targets=["two"])), {})


async def test_unwritable_state_file_causes_a_warning(project):
    (project / "file").touch()
    events = await apply(playbook(project), state_file=project / "file/state.json")
    (warning,) = [event.summary for event in events if isinstance(event, Diagnostic)]
    assert (
        warning == f"cannot save the state of localhost: {project}/file/state.json: Not a directory"
    )


async def test_unrelated_file_is_not_overwritten(project):
    theirs = project / "settings.json"
    theirs.write_text('{"colour": "green"}')
    events = await apply(playbook(project), state_file=theirs)
    (warning,) = [event.summary for event in events if isinstance(event, Diagnostic)]
    assert warning.endswith(f"{theirs} is not a state file: specify another file")
    assert theirs.read_text() == '{"colour": "green"}'
