"""The expensive tests of ``../test_cost.py``."""

from __future__ import annotations

import asyncio
import json
import os
import shutil
from pathlib import Path
from unittest import mock

import pytest

from preflight.run.target import prefetch
from preflight.run.task import check_batching
from preflight.targets.posix import lease
from preflight.targets.ssh.connection import Channel
from preflight.targets.ssh.shell import RemoteShell
from preflight.transfers.delta.estimate import estimate_savings
from tests.e2e.ssh.test_cost import pytestmark as pytestmark
from tests.support.bench_peers import mixed_tasks
from tests.support.bench_run import Usage
from tests.support.builtin_run import run_tasks
from tests.support.command import preflight
from tests.support.reviews import ReviewedSite
from tests.support.ssh_fixtures import host_of, ssh_target
from tests.support.sshd import sshd

LOGIN_TRIPS = 11
# Each of the three commands with `creates` runs in a subshell, and `rm` then removes its mark.
MARK_PROCESSES = 3 * 2


async def test_first_and_second_apply(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each script is one round trip; logging in and out takes eleven more."""
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    monkeypatch.setattr(check_batching, "_PREPARE_S", None)
    scripts = mock.create_autospec(RemoteShell.run, side_effect=RemoteShell.run)
    monkeypatch.setattr(RemoteShell, "run", scripts)
    limits = ("changed", 22, 100 + MARK_PROCESSES), ("ok", 1, 16)
    with sshd() as server:
        for status, max_scripts, max_processes in limits:
            scripts.reset_mock()
            before, target = Usage.of(server), ssh_target(server, heartbeat_s=3600)
            finished = await run_tasks(target, folder, *mixed_tasks(f"{folder}/new"))
            assert [task.status for task in finished] == [status] * 20
            assert 0 < scripts.call_count <= max_scripts
            assert Usage.of(server).since(before).processes <= max_processes


@pytest.mark.parametrize("state", ["new", "outdated", "up to date"])
async def test_reviewed_apply_costs_at_most_a_check_and_a_plain_apply(
    servers, folder, tmp_path, monkeypatch, state
):
    """That is, one in which each change waits for its own check, as a reviewed one must."""
    monkeypatch.setattr(check_batching, "_TIMEOUT_S", None)
    monkeypatch.setattr(prefetch, "request_of", mock.AsyncMock(return_value=None))
    monkeypatch.setattr(prefetch.CheckPrefetcher, "_survives", lambda *_: False)
    scripts = mock.create_autospec(RemoteShell.run, side_effect=RemoteShell.run)
    monkeypatch.setattr(RemoteShell, "run", scripts)
    site, host, root = ReviewedSite(tmp_path), host_of(servers.get()), folder / "new"
    fields = "name", "address", "port", "username", "private_key", "known_hosts_file", "ssh_config"
    hosts = [{name: getattr(host, name) for name in fields}]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    site.playbook({f"task {n}": task for n, task in enumerate(mixed_tasks(str(root)))})
    await site.run()

    async def measure(**options):
        if state == "new":
            shutil.rmtree(root, ignore_errors=True)
        elif state == "outdated":
            for path in root.rglob("*.conf"):
                path.write_text("old")
        scripts.reset_mock()
        run = await site.run(**options)
        assert run.code == 0
        return run, scripts.call_count + LOGIN_TRIPS

    _, plain = await measure()
    check, checking = await measure(dry_run=True)
    _, reviewed = await measure(review=check.approve())
    assert reviewed <= checking + plain


async def test_only_an_operators_check_estimates(servers, folder, tmp_path, monkeypatch):
    estimate = mock.create_autospec(estimate_savings, side_effect=estimate_savings)
    monkeypatch.setattr("preflight.transfers.delta.estimate.estimate_savings", estimate)
    site, host = ReviewedSite(tmp_path), host_of(servers.get())
    fields = "name", "address", "port", "username", "private_key", "known_hosts_file", "ssh_config"
    hosts = [{name: getattr(host, name) for name in fields}]
    (tmp_path / "preflight.yml").write_text(json.dumps({"inventory": {"hosts": hosts}}))
    (tmp_path / "a.pak").write_bytes(bytes(2_000_000))
    (folder / "a.pak").write_bytes(bytes(1_900_000))
    site.playbook({"pak": {"file": {"src": "a.pak", "dest": f"{folder}/a.pak"}}})
    check = await site.run(dry_run=True, settings={"processes": 1})
    assert estimate.call_count == 1
    await asyncio.to_thread(preflight, tmp_path, "watch", "site.yml")
    (record,) = tmp_path.glob(".preflight/runs/watch-*/events.ndjson")
    (task,) = (
        e for e in map(json.loads, record.read_text().splitlines()) if e.get("to_send_bytes")
    )
    assert not task.get("to_save_bytes")
    assert (await site.run(review=check.approve())).code == 0
    assert estimate.call_count == 1


@pytest.mark.parametrize("name", ["picture.jpg", "data.pak"])
async def test_a_new_picture_takes_one_script_and_no_channel(folder, tmp_path, monkeypatch, name):
    scripts = mock.create_autospec(RemoteShell.run, side_effect=RemoteShell.run)
    channels = mock.create_autospec(Channel.open, side_effect=Channel.open)
    monkeypatch.setattr(RemoteShell, "run", scripts)
    monkeypatch.setattr(Channel, "open", channels)
    monkeypatch.setattr(lease, "LEASE_S", 3600.0)
    (tmp_path / name).write_bytes(os.urandom(3_000_000))
    task, costs = {"file": {"dest": str(folder / name), "src": name}}, []
    with sshd() as server:
        for status in ("changed", "ok"):
            before = Usage.of(server), scripts.call_count, channels.call_count
            (finished,) = await run_tasks(ssh_target(server, heartbeat_s=3600), tmp_path, task)
            assert finished.status == status
            processes = Usage.of(server).since(before[0]).processes
            costs.append(
                (processes, scripts.call_count - before[1], channels.call_count - before[2])
            )
    processes, more_scripts, more_channels = (new - same for new, same in zip(*costs, strict=True))
    assert processes <= 12
    assert more_scripts <= 2  # one of them writes the change note
    assert more_channels == 0
    assert (folder / name).read_bytes() == (tmp_path / name).read_bytes()
