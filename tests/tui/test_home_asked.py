"""By itself, home repeats only the health checks as they were last asked for."""

import asyncio
from pathlib import Path

import pytest

from preflight.plugins.discovery import PluginSearch
from preflight.run.sudo.messages import Nobody
from preflight.watch.refresh.messages import Done, Order, Orders
from preflight.watch.refresh.visits import Visits
from tests.support.secret_project import encrypt, make_project, ssh_key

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


async def test_checks_that_cannot_be_loaded_count_as_edited():
    await refresh("beta", asked=["alpha"])
    edit("site.yml", "health:", "health:\n  - {directory: {path: misplaced}}")
    assert (await refresh(), checked()) == ("edited", [])
    assert (await refresh(asked=["alpha"]), checked()) == ("", [])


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
