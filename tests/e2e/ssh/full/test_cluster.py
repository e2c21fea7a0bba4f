"""The expensive tests of ``../test_cluster.py``."""

from __future__ import annotations

import os
import signal
from contextlib import ExitStack
from pathlib import Path

import psutil
import pytest

from preflight.engine.workers.cluster import connect, start_workers
from preflight.engine.workers.messages import WorkerSetup
from preflight.plan.planner import TargetPlan
from preflight.project.inventory.hosts import Host
from tests.e2e.ssh.test_cluster import NAMES, start
from tests.e2e.ssh.test_cluster import dask as dask
from tests.e2e.ssh.test_cluster import pytestmark as pytestmark
from tests.support.dask_cluster import Cluster, cluster
from tests.support.fleet import by_target, ends, inventory, shell, write_project
from tests.support.probe_plugin import probe, write
from tests.support.services import line_service
from tests.support.ssh_fixtures import Servers
from tests.support.waiting import TIMEOUT_S, default_timeout, wait_until

WORKER = "preflight.engine.workers.worker"
UNTIL_GO = "echo up; until [ -e {0}/go ]; do sleep 0.05; done"


def test_record_matches_a_single_process_run(
    dask: Cluster, servers: Servers, folder: Path, tmp_path: Path
) -> None:
    tasks = [
        shell("Say", "echo {{ target.name }}"),
        shell("Meet", "echo met", barrier=True),
        shell("Fail", "exit 3", when="target.name == 'c'"),
        shell("Last", "true"),
    ]
    # A run that cannot store its tracking files says so once, for whichever target is first.
    server = servers.isolated("SetEnv XDG_STATE_HOME=")
    args = write_project(tmp_path, inventory(server, NAMES), *tasks)
    records = []
    for flags in ([], ["--cluster", dask.address]):
        with start(tmp_path, [*args, *flags]) as command:
            assert command.finish(within_s=TIMEOUT_S) == 1, command.stderr()
        records.append(by_target(command.events))
    assert records[0] == records[1]


def test_every_worker_masks_what_one_plugin_names(
    dask: Cluster, servers: Servers, folder: Path, tmp_path: Path
) -> None:
    token, file = "tok-9f3Kq7ZpW2xv", folder / "token"
    file.write_text(token)
    masks = probe(f"handle.mask(open('{file}').read()) or CheckResult(False)")
    tasks = {**masks, "when": "target.name == 'a'"}, shell("Read", f"cat {file}", barrier=True)
    project = tmp_path / "project"
    project.mkdir()
    write(project)
    args = write_project(project, inventory(servers.get(), NAMES), *tasks)
    flags = "--debug", "--plugin-dir", str(project / "plugins"), "--cluster", dask.address
    with start(project, [*args, *flags]) as command:
        assert command.finish(within_s=TIMEOUT_S) == 0, command.stderr()
        assert token not in command.stderr()
    written = b"".join(path.read_bytes() for path in project.rglob("*") if path.is_file())
    assert written.count(b"******") >= len(NAMES)
    assert token.encode() not in written


def test_plugins_on_workers_forward(dask: Cluster, servers: Servers, tmp_path: Path) -> None:
    with line_service() as service:
        address = f"(block := handle.forward({service.port})).__enter__()"
        client = f"(client := __import__('socket').create_connection({address}))"
        task = probe(f"{client}.sendall(b'count' + bytes([10, 0])) or CheckResult(False)")
        write(tmp_path)
        args = write_project(tmp_path, inventory(servers.get(), NAMES), task)
        flags = "--plugin-dir", str(tmp_path / "plugins"), "--cluster", dask.address
        with start(tmp_path, [*args, *flags]) as command:
            assert command.finish(within_s=TIMEOUT_S) == 0, command.stderr()
        wait_until(lambda: service.counts == [1] * len(NAMES))


def test_frozen_process_cannot_outlast_a_cancel(
    dask: Cluster, servers: Servers, folder: Path, tmp_path: Path
) -> None:
    tasks = shell("W", UNTIL_GO.format(folder)), shell("Later", "true")
    args = write_project(tmp_path, inventory(servers.get(), NAMES), *tasks)
    with start(tmp_path, [*args, "--cluster", dask.address]) as command, ExitStack() as stack:
        for name in NAMES:
            command.wait_for("task_output", target=name, within_s=TIMEOUT_S)
        os.kill(dask.pids[0], signal.SIGSTOP)
        stack.callback(os.kill, dask.pids[0], signal.SIGCONT)
        command.send(signal.SIGINT)
        assert command.finish(within_s=45) == 130, command.stderr()
        children = psutil.Process(dask.pids[0]).children()
        (worker,) = (child for child in children if WORKER in child.cmdline())
        wait_until(lambda: worker.status() == psutil.STATUS_ZOMBIE)  # it has stopped its targets
    assert sorted(ends(command).values()) == ["cancelled", "cancelled", "failed", "failed"]
    for name, status in ends(command).items():
        results = [e for e in command.events if e["type"] == "task_finished"]
        reasons = [event["reason"] for event in results if event["target"] == name]
        # A worker that is cut off cannot begin the later task.
        assert reasons == (["unknown_outcome"] if status == "failed" else ["cancelled"] * 2)


def test_lost_process_is_reported_and_retry_finishes_the_run(
    dask: Cluster, servers: Servers, folder: Path, tmp_path: Path
) -> None:
    args = write_project(
        tmp_path, inventory(servers.get(), NAMES), shell("W", UNTIL_GO.format(folder))
    )
    with start(tmp_path, [*args, "--cluster", dask.address]) as command:
        for name in NAMES:
            command.wait_for("task_output", target=name, within_s=TIMEOUT_S)
        os.kill(dask.pids[0], signal.SIGKILL)
        command.wait_for("target_finished", within_s=TIMEOUT_S)
        (folder / "go").touch()
        assert command.finish(within_s=TIMEOUT_S) == 1
    failed = [name for name, status in ends(command).items() if status == "failed"]
    assert len(failed) == 2
    for name in failed:
        task = command.wait_for("task_finished", target=name)
        assert (task["status"], task["reason"]) == ("failed", "unknown_outcome")
    with start(tmp_path, ["retry"]) as again:  # on the surviving or the restarted process
        assert again.finish(within_s=TIMEOUT_S) == 0, again.stderr()
    assert ends(again) == dict.fromkeys(failed, "ok")


def test_lost_scheduler_is_reported_without_dask_logs(
    servers: Servers, folder: Path, tmp_path: Path
) -> None:
    args = write_project(
        tmp_path, inventory(servers.get(), NAMES), shell("W", UNTIL_GO.format(folder))
    )
    with ExitStack() as stack:
        running = stack.enter_context(cluster(tmp_path))
        with start(tmp_path, [*args, "--cluster", running.address]) as command:
            command.wait_for("task_output", within_s=TIMEOUT_S)
            stack.close()
            assert command.finish(within_s=TIMEOUT_S) == 1
            assert command.stderr() == ""
    assert set(ends(command).values()) == {"failed"}


async def test_run_starts_without_a_process_that_exits_during_startup(
    dask: Cluster, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    plans = [TargetPlan(host=Host(name=name), vars={}, tasks=[]) for name in NAMES]
    setup = WorkerSetup(config=None, folder=str(tmp_path), secrets=[])  # pyright: ignore[reportArgumentType]  # no target runs
    async with connect(dask.address) as client:
        identity = client.scheduler.identity
        initial = await identity(n_workers=-1)
        address, _ = addresses = list(initial["workers"])

        async def list_then_kill(**args: int) -> object:
            monkeypatch.setattr(client.scheduler, "identity", identity)
            (pid,) = (await client.run(os.getpid, workers=[address])).values()
            os.kill(pid, signal.SIGKILL)
            async with default_timeout():
                while address in (await identity(**args))["workers"]:
                    pass  # each poll is a round trip
            return initial

        monkeypatch.setattr(client.scheduler, "identity", list_then_kill)
        specs, (warning,) = await start_workers(client, dask.address, 1, setup, plans, {})
        assert warning.text.startswith(f"--cluster: the worker at {address} can't be used: ")
        assert {spec.channel._address for spec in specs} & set(addresses) == {addresses[1]}
        for spec in specs:
            await spec.channel.close()
