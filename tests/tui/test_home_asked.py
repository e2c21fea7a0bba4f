"""By itself, home repeats only the health checks as they were last asked for."""

import asyncio
import json
import signal
import subprocess
from pathlib import Path

import pytest

from preflight.plugins.discovery import PluginSearch
from preflight.run.sudo.messages import Nobody
from preflight.watch.refresh.messages import Done, Order, Orders
from preflight.watch.refresh.sources import Sources
from preflight.watch.refresh.visits import Visits
from tests.support.command import RunningCommand, preflight
from tests.support.secret_project import encrypt, make_project, ssh_key
from tests.support.waiting import eventually

FILES = {
    "preflight.yml": """\
inventory: {hosts: [{name: alpha, transport: local}, {name: beta, transport: local}]}
""",
    "site.yml": """\
targets: all
vars: {word: first, folder: films}
tasks:
  - {file: {src: film, dest: "{{ vars.folder }}-{{ target.name }}"}}
health:
  - {shell: {script: "echo {{ target.name }} >> checks; : {{ vars.word }}"}}
  - {uses: probe, tags: [deep]}
""",
    "actions/probe/action.yml": "tasks: [{shell: {script: ': probe'}, read_only: true}]",
    "film": "winter",
}


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("actions/probe").mkdir(parents=True)
    for name, text in FILES.items():
        Path(name).write_text(text)


def edit(name="site.yml", old="first", new="second"):
    Path(name).write_text(FILES.get(name, "").replace(old, new))


def checked():
    """Return the machines that were checked since the last call."""
    (log := Path("checks")).touch()
    names = sorted(log.read_text().split())
    log.write_text("")
    return names


async def carry_out(order, asked=()):
    replies = asyncio.Queue()
    visits = Visits(PluginSearch(), replies.put_nowait, Nobody)
    await visits.begin(Orders({0: order}, {}, {}, [*asked]))
    while not isinstance(reply := await replies.get(), Done):
        continue
    return reply


async def refresh(name="alpha", *, asked=()):
    reply = await carry_out(Order(target=name, kind="health"), asked)
    assert not reply.error
    return reply.skipped


async def run(*args):
    return await asyncio.to_thread(preflight, Path.cwd(), *args)


def git(*args):
    identity = ["-c", "user.name=A", "-c", "user.email=a@example.org"]
    subprocess.run(["git", *identity, *args], check=True, capture_output=True)


@pytest.mark.full_for("variable")
@pytest.mark.parametrize(
    "change",
    [
        ("site.yml", "; :", "; true"),
        ("site.yml", "first", "second"),
        ("actions/probe/action.yml", "probe", "draft"),
        ("preflight.yml", "inventory:", "facts: {draft: echo}\ninventory:"),
    ],
    ids=["check", "variable", "action", "fact"],
)
async def test_a_git_switch_runs_nothing_new_before_it_is_asked_for(change):
    git("init", "-b", "main")
    git("add", *FILES)
    git("commit", "-m", "First")
    git("switch", "-c", "draft")
    edit(*change)
    git("commit", "-am", "Draft")
    for branch, skipped in (("main", "unasked"), ("draft", "edited"), ("main", "edited")):
        git("switch", branch)
        assert (await refresh(), checked()) == (skipped, [])
        assert (await refresh(asked=["alpha"]), checked()) == ("", ["alpha"])


@pytest.mark.parametrize(
    "change",
    [
        ("film", "winter", "spring"),
        ("site.yml", "films", "videos"),
        ("site.yml", "tasks:", "tasks:\n  - {shell: {script: date}}"),
        ("site.yml", "src:", "misspelt:"),
    ],
)
async def test_an_edit_of_a_task_or_a_film_stops_nothing(change):
    await refresh("beta", asked=["alpha"])
    edit(*change)
    assert (await refresh(), checked()) == ("", ["alpha"])


async def test_checks_that_cannot_be_loaded_count_as_edited():
    await refresh("beta", asked=["alpha"])
    edit("site.yml", "health:", "health:\n  - {directory: {path: misplaced}}")
    assert (await refresh(), checked()) == ("edited", [])
    assert (await refresh(asked=["alpha"]), checked()) == ("", [])


@pytest.mark.parametrize(
    ("command", "skipped"),
    [
        ("apply", ""),
        ("health", ""),
        ("check", "unasked"),
        ("watch", "unasked"),
        ("health --skip-tags deep", "unasked"),
    ],
)
async def test_a_run_asks_only_for_the_checks_that_it_ran(command, skipped):
    await run(*command.split(), "site.yml", "-t", "alpha")
    assert checked() == ([] if command == "check" else ["alpha"])
    assert [await refresh("alpha"), await refresh("beta")] == [skipped, "unasked"]


async def test_only_the_machine_that_a_rollout_is_changing_is_left_out():
    task = "{shell: {script: 'touch began; until [ -e go ]; do sleep 0.1; done'}}"
    edit("site.yml", "tasks:", f"rollout: {{waves: [1, rest], soak: 0}}\ntasks:\n  - {task}")
    apply = asyncio.create_task(run("apply", "site.yml"))
    try:
        await eventually(Path("began").exists)
        checked()
        assert [await refresh(name, asked=[name]) for name in ("alpha", "beta")] == ["busy", ""]
        assert set(checked()) == {"beta"}
    finally:
        Path("go").touch()
        await apply


async def test_checks_that_only_the_command_health_has_run_are_repeated():
    edit("site.yml", "targets: all\n", "")
    edit("other.yml", "", "targets: all\ntasks: [{debug: {msg: hello}}]")
    await run("health", "site.yml", "-t", "alpha")
    assert checked() == ["alpha"]
    assert (await refresh(), checked()) == ("", ["alpha"])
    await refresh("beta", asked=["beta"])
    assert checked() == []


@pytest.mark.parametrize("is_asked", [False, True])
async def test_only_an_order_of_the_operator_asks_to_unlock_the_sudo_password(tmp_path, is_asked):
    host = {"name": "alpha", "transport": "local", "vars": {"become_password": "secret:sudo"}}
    make_project(tmp_path, {"sudo": "rosebud"}, inventory={"hosts": [host]})
    Path("key.txt").unlink()
    encrypt("rosebud", tmp_path / "secrets/sudo.age", ssh_key(tmp_path / "locked", "sesame"))
    Path("locked").rename("key.txt")
    reply = await carry_out(Order(target="alpha", kind="login", is_asked=is_asked))
    assert bool(reply.question) == is_asked
    assert is_asked or not reply.error


async def test_asking_keeps_what_a_run_has_asked_for_meanwhile():
    edit("site.yml", "targets: all\n", "")
    edit("other.yml", "", "targets: all\ntasks: [{debug: {msg: hello}}]")
    sources = Sources(Orders({}, {}, {}, ["alpha"]), PluginSearch(), "", None)
    assert await sources.health.playbooks_of("alpha") == []
    await run("health", "site.yml", "-t", "alpha")
    await sources.health.record_asked()
    assert (await refresh(), checked()) == ("", ["alpha", "alpha"])


@pytest.mark.parametrize(("command", "meanwhile"), [("health", "healthy"), ("apply", "unknown")])
async def test_an_awaited_verdict_counts_once_its_run_has_changed_something_or_died(
    command, meanwhile
):
    async def verdict():
        (status,) = json.loads((await run("status", "-t", "alpha", "--output", "json")).out)
        return status["health"]["verdict"]

    await run("health", "site.yml", "-t", "alpha")
    waits = "{shell: {script: 'touch began; until [ -e go ]; do sleep 0.1; done'}}"
    edit("new.yml", "", f"health: [{waits}]\ntasks: [{{file: {{dest: page, content: new}}}}]")
    with RunningCommand(Path.cwd(), [command, "new.yml", "-t", "alpha"]) as running:
        try:
            await eventually(Path("began").exists)
            assert await verdict() == meanwhile
            running.send(signal.SIGKILL)
        finally:
            Path("go").touch()
        running.finish()
    assert await verdict() == "unknown"
