"""The expensive tests of ``../test_late_requests.py``."""

from __future__ import annotations

import asyncio
import os

import pytest

from preflight.interfaces.target import UNCONFIRMED, Become
from preflight.interfaces.transfers import Meter, Transfers
from preflight.targets.posix import lease
from preflight.targets.ssh.connection import Channel
from tests.e2e.ssh.test_late_requests import (
    EACH_WAY,
    INLINE,
    STREAMED,
    behind_a_tunnel,
    lose_connection,
    start_and_hold,
    stop_waiting_soon,
)
from tests.e2e.ssh.test_late_requests import file as file
from tests.e2e.ssh.test_late_requests import pytestmark as pytestmark
from tests.support.builtin_run import run_tasks
from tests.support.ssh_fixtures import ssh_over
from tests.support.tcp_proxy import proxy
from tests.support.waiting import advance_clock, default_timeout, eventually


async def test_a_line_slower_than_the_lease_runs_everything_once(servers, file, monkeypatch):
    monkeypatch.setattr(lease, "LEASE_S", 0.02)
    server = servers.get()
    async with (
        default_timeout(),
        proxy(server.port, delay_s=0.02) as line,
        ssh_over(line, server) as target,
    ):
        for content in EACH_WAY.values():
            with (file.parent / "source").open("w+b") as source:
                source.write(content)
                script = f"wc -c <{file}"
                result = await target.put_file_then(
                    str(file), source, script, mode=None, become=None
                )
            assert (int(result.text), file.read_bytes()) == (len(content), content)
        await target.exec(f"cat >>{file}", stdin=b"once")
    assert file.read_bytes() == STREAMED + b"once"
    assert sorted(os.listdir(file.parent)) == [file.name, "source"]


@pytest.mark.parametrize(
    ("action", "become"), [("write", None), ("write", Become(user="root")), ("remove", None)]
)
async def test_a_lost_request_never_starts_later(servers, file, monkeypatch, action, become):
    async with behind_a_tunnel(servers.isolated(), monkeypatch) as (line, target):
        await target.exec("true", become=become)
        if action == "write":
            request = target.put_file(str(file), INLINE, become=become)
        else:
            request = target.exec(f"rm {file}", become=become)
        task = await start_and_hold(request, line, monkeypatch)
        delivered = file.with_name("delivered")  # the shell reads this after the request
        target._session._pools[become].first._work.channel.write(f": >{delivered}\n".encode())
        await lose_connection(target, task)
        file.write_text("by hand")
        line.thaw()
        await eventually(delivered.exists)
        assert file.read_text() == "by hand"


@pytest.mark.parametrize("content", EACH_WAY.values(), ids=EACH_WAY)
async def test_a_cancelled_write_on_a_silent_line_is_unconfirmed(
    servers, file, monkeypatch, content
):
    reports = []
    async with behind_a_tunnel(servers.get(), monkeypatch) as (line, target):
        with Meter(Transfers(), reports.append).running(lambda _rate: None):
            request = target.put_file(str(file), content)
            task = await start_and_hold(request, line, monkeypatch, content)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
    assert [(report.op, report.how) for report in reports] == [("put_file", UNCONFIRMED)]


async def test_a_task_says_that_its_write_may_still_happen(servers, file, tmp_path, monkeypatch):
    server, write = servers.get(), Channel.write
    task = {"file_line": {"path": str(file), "line": "volume=5"}, "timeout": 600}
    is_held = asyncio.Event()

    def hold_the_write(channel, data):
        if b"TEXT='old" in data:
            line.freeze()
            stop_waiting_soon(monkeypatch)
            is_held.set()
        write(channel, data)

    monkeypatch.setattr(Channel, "write", hold_the_write)
    async with proxy(server.port) as line:
        running = asyncio.create_task(run_tasks(ssh_over(line, server), tmp_path, task))
        await eventually(is_held.is_set)
        await advance_clock(600)
        [finished] = await running
    assert "may still be running: its end could not be confirmed" in finished.error
