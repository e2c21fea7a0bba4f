"""The processes and round trips that the fleet benchmark's workloads cost a target."""

from __future__ import annotations

import os
from unittest import mock

import pytest

from preflight.notes.changes import file_prefix
from preflight.notes.storage import write_file
from preflight.targets.posix import lease
from preflight.targets.ssh.connection import Channel
from preflight.targets.ssh.shell import RemoteShell
from tests.support.bench_run import Usage
from tests.support.builtin_run import run_tasks
from tests.support.ssh_fixtures import ssh_target
from tests.support.sshd import accounts_skip_reason, sshd

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")


async def test_a_login_brings_the_change_notes_without_another_script(servers, monkeypatch):
    server = servers.isolated("SetEnv XDG_STATE_HOME=")  # the notes go into the account's home
    async with ssh_target(server, "free") as target:
        assert await write_file(target, f"{file_prefix(target.name)}test.json", b"noted\n")
        assert await write_file(target, "0123.json", "né \\ $x".encode())
    scripts = mock.create_autospec(RemoteShell.run, side_effect=RemoteShell.run)
    monkeypatch.setattr(RemoteShell, "run", scripts)
    target = ssh_target(server, "free")
    target.note_file = "0123.json"
    async with target:
        assert "noted" in target.account.change_notes
        assert target.account.note == "né \\ $x"
        assert scripts.call_count == 0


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
