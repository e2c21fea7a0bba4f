"""The expensive tests of ``../test_everyday_cost.py``."""

import json
from unittest import mock

import pytest

from preflight.fetch.download import Fetch
from preflight.launchers.last_change import announce_change
from preflight.run.task import check_batching
from preflight.targets.posix import lease
from preflight.targets.ssh.shell import RemoteShell
from tests.bench.fetch import write_logs
from tests.bench.handlers import GOAL, layouts
from tests.e2e.ssh.test_everyday_cost import pytestmark as pytestmark
from tests.support.bench_run import Usage
from tests.support.builtin_run import run_tasks
from tests.support.command import preflight
from tests.support.fleet import inventory
from tests.support.releases import Release
from tests.support.ssh_fixtures import host_of, ssh_target
from tests.support.sshd import sshd


def small_tasks(folder):
    """Return four each of folders, files, templates, lines in one file, and commands."""
    folder.mkdir()
    folder.chmod(0o777)
    for number in range(4):
        own = folder / str(number)
        yield {"directory": {"path": str(own), "mode": "0755"}}
        yield {"file": {"dest": f"{own}/file", "content": "x", "mode": "0644"}}
        yield {"file": {"dest": f"{own}/rendered", "content_template": "name.j2"}}
        yield {"file_line": {"path": f"{folder}/conf", "line": f"key{number}=1"}}
        yield {"shell": {"cmd": "touch", "args": [f"{own}/made"], "creates": f"{own}/made"}}


def test_first_apply_of_small_tasks(folder, tmp_path_factory):
    release = Release("0.17.0", tmp_path_factory.mktemp("release"))
    counts = {}
    with sshd() as server:
        for name, run in ("old", release.preflight), ("new", preflight):
            site = tmp_path_factory.mktemp(name)
            (site / "preflight.yml").write_text(json.dumps(inventory(server, [name])))
            (site / "site.yml").write_text(json.dumps({"tasks": list(small_tasks(folder / name))}))
            (site / "name.j2").write_text("{{ target.name }}")
            before = Usage.of(server)
            assert run(site, "apply", "site.yml").code == 0
            counts[name] = Usage.of(server).since(before).processes
    print(counts)
    assert 0 < counts["new"] <= 0.8 * counts["old"]  # with room for the heartbeats of a slow run


@pytest.fixture
def scripts(monkeypatch):
    """Counts the scripts, each of which is one round trip."""
    monkeypatch.setattr(lease, "LEASE_S", 3600.0)
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    run = mock.create_autospec(RemoteShell.run, side_effect=RemoteShell.run)
    monkeypatch.setattr(RemoteShell, "run", run)
    return run


async def test_check_with_a_handler_after_each_file(folder, scripts):
    costs = []
    with sshd() as server:
        for tasks in layouts(server, folder, 80):
            keys = {task["name"]: str(number) for number, task in enumerate(tasks)}
            keyed = [
                task | {"on_change": [keys[name] for name in task.get("on_change", [])]}
                for task in tasks
            ]
            scripts.reset_mock()
            before, target = Usage.of(server), ssh_target(server, heartbeat_s=3600)
            finished = await run_tasks(target, folder, *keyed, dry_run=True)
            assert [task.status for task in finished] == ["changed"] * 160
            costs.append((Usage.of(server).since(before).processes, scripts.call_count))
    (paired_processes, paired_scripts), (grouped_processes, grouped_scripts) = costs
    assert paired_processes <= GOAL * grouped_processes
    assert paired_scripts <= GOAL * grouped_scripts


async def test_fetch_of_2000_small_files(folder, tmp_path, scripts):
    write_logs(folder, 2000)
    with sshd() as server:
        fetch = Fetch([host_of(server)], [str(folder)], tmp_path / "fetched", become=False)
        before = Usage.of(server)
        await fetch.run(tmp_path, 1)
        processes = Usage.of(server).since(before).processes
    assert (len(fetch.results[0].files), fetch.results[0].errors) == (2000, [])
    assert scripts.call_count <= 4  # the listing, and the packs
    assert processes <= 100  # with room for the heartbeats of a slow run


async def test_telling_the_launchers_of_a_change_takes_one_process():
    task, costs = mock.Mock(key="font", id="", actions=()), []
    with sshd() as server:
        token = server.folder / "etc/preflight/changed"
        token.parent.mkdir(exist_ok=True)
        token.write_text("")
        token.chmod(0o666)
        for status in ("ok", "changed"):
            before = Usage.of(server)
            async with ssh_target(server, heartbeat_s=3600) as target:
                await announce_change(target, [task], {"font": status})
            costs.append(Usage.of(server).since(before).processes)
        assert len(token.read_text().splitlines()) == 1
    assert costs[1] - costs[0] == 1


async def test_a_long_batch_of_checks_needs_no_file_on_the_target(servers, scripts):
    """Thirty checks of several kinds can be longer than an environment variable may be."""
    script = ": a line of a check\n" * 10_000 + "echo done"
    async with ssh_target(servers.get()) as target:
        assert (await target.exec(script, short=True)).text == "done\n"
        assert scripts.call_count == 1
        assert (await target.exec(script)).text == "done\n"
