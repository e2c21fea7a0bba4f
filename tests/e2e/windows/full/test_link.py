"""The expensive tests of ``../test_link.py``."""

import asyncio
import os
import threading
import time

import pytest

from preflight.errors import Reason, TargetError, TargetUnreachable
from tests.e2e.windows.test_link import short_pauses as short_pauses
from tests.support.processes import LineCollector
from tests.support.waiting import default_timeout, eventually
from tests.support.windows.machine import sh
from tests.support.windows.scripts import COUNT, assert_responds, script
from tests.support.windows.targets import connect
from tests.support.wsman.server import wsman
from tests.support.wsman.shells import Quotas


def count_runs(server):
    """Return how often ``COUNT`` has run."""
    return len(server.machine.path("C:/count").read_text())


HOUR_S = 3600


async def test_an_hour_without_output_is_not_an_error(tmp_path, monkeypatch):
    clock, watch = time.monotonic, LineCollector()
    waits = script("waits", "'ready'; while (-not (Test-Path C:/go)) { Start-Sleep 0.05 }; 'late'")
    with wsman(tmp_path, quotas=Quotas(timeout_s=0.05)) as server:
        async with connect(server) as target:
            running = asyncio.ensure_future(target.call(waits, {}, on_line=watch))
            await watch.wait(lambda seen: seen.of("out") == ["ready"])
            monkeypatch.setattr(time, "monotonic", lambda: clock() + HOUR_S)
            before = server.seen.count("Receive")
            await eventually(lambda: server.seen.count("Receive") > before + 6)
            server.machine.write("C:/go")
            await running
    assert watch.of("out") == ["ready", "late"]


async def test_reconnects_between_tasks(server):
    async with connect(server) as target:
        for number in (1, 2, 3):
            server.cut()
            assert await target.call(COUNT, {}) == {"calls": number}


@pytest.mark.parametrize("verb", ["Send", "Receive"])
async def test_lost_requests_and_replies_are_recovered_exactly_once(server, verb):
    watch = LineCollector()
    async with connect(server) as target:
        for fault in ["drop", "lose"] * 5:
            server.inject(verb, fault, times=2)
            await target.call(COUNT, {"lines": 300}, on_line=watch)
    assert watch.of("out") == [f"line{number}" for number in range(300)] * 10
    assert count_runs(server) == 10


async def test_lost_final_frame_is_requested_again(server):
    """No later frame would reveal the gap."""
    async with connect(server) as target:
        for number in range(1, 6):
            server.inject("Receive", "lose")
            assert await target.call(COUNT, {}) == {"calls": number}


async def test_file_transfer_survives_repeated_disconnects(server):
    data = os.urandom(1_500_000)
    async with connect(server) as target:
        server.inject("Send", "lose", times=3)
        server.inject("Receive", "drop", times=3)
        await target.put_file("C:/f.bin", data)
        server.inject("Receive", "lose", times=3)
        assert await target.get_file("C:/f.bin") == data


async def test_shell_lost_between_tasks_is_replaced(server):
    async with connect(server) as target:
        server.shells.close_all()
        assert await target.call(COUNT, {}) == {"calls": 1}
        assert server.seen.count("Create") == 2


async def test_shell_lost_during_a_task_has_an_unknown_outcome(server):
    watch = LineCollector()
    async with connect(server) as target:
        running = asyncio.ensure_future(
            target.exec(sh("printf x >>C/count; echo ready; sleep 60"), on_line=watch)
        )
        await watch.wait(lambda seen: seen.of("out") == ["ready"])
        server.shells.close_all()
        with pytest.raises(TargetError, match="outcome is unknown") as caught:
            await running
        assert caught.value.reason is Reason.UNKNOWN_OUTCOME
        await assert_responds(target)
        assert count_runs(server) == 1


@pytest.mark.parametrize("kib", [150, 32])
async def test_adapts_to_a_small_envelope_limit(tmp_path, kib):
    data = os.urandom(700_000)
    with wsman(tmp_path, quotas=Quotas(envelope_bytes=kib * 1024)) as server:
        async with connect(server) as target:
            await target.put_file("C:/f.bin", data)
            assert await target.get_file("C:/f.bin") == data
            assert (await target.exec("#" * 300_000 + "\nexit 3")).exit_code == 3


@pytest.mark.parametrize("auth", ["ntlm", "credssp"])
async def test_oversized_login_challenge_is_rejected(tmp_path, auth):
    with wsman(tmp_path, fake_agent=True, methods=(auth,)) as server:
        server.challenge_body = b"x" * 9_000_000
        with pytest.raises(TargetUnreachable, match="larger than 8 MiB"):
            async with connect(server, auth=auth):
                pass


async def test_busy_gateway_is_retried(fake_server):
    async with connect(fake_server) as target:
        fake_server.inject("Send", (503, b"<html>later</html>"), times=2)
        await assert_responds(target)


async def test_replaced_session_releases_its_shell_and_threads(fake_server, monkeypatch):
    earlier = set(threading.enumerate())
    monkeypatch.setattr("preflight.targets.winrm.link.RECONNECT_S", 0)
    async with connect(fake_server) as target:
        await assert_responds(target)
        threads = [new for new in set(threading.enumerate()) - earlier if "winrm" in new.name]
        assert len(threads) == 2
        outage = fake_server.inject("Send", "drop", times=99)
        with pytest.raises(TargetError, match="outcome is unknown"):
            await assert_responds(target)
        outage.times = 0
        await assert_responds(target)
        assert fake_server.seen.count("Create") == 2
        assert len(fake_server.shells.open) == 1
        await eventually(lambda: not any(thread.is_alive() for thread in threads))


async def test_silent_machine_does_not_block_disconnecting(fake_server, monkeypatch):
    monkeypatch.setattr("preflight.targets.winrm.link.CLOSE_S", 0.2)
    monkeypatch.setattr("preflight.targets.windows.session.SHUTDOWN_S", 0.2)
    for verb in ("Delete", "any"):
        async with default_timeout(), connect(fake_server):  # a stall outlasts this timeout
            fake_server.inject(verb, "stall", times=99)
        assert fake_server.shells.open
        fake_server.shells.close_all()


async def test_command_line_contains_no_secret(server):
    """Every account on the machine can read command lines."""
    async with connect(server) as target:
        await target.exec("exit 0", env={"TOKEN": "s3cret"})
        shell = next(iter(server.shells.open.values()))
        assert shell.command is not None
        assert "s3cret" not in shell.command.line
        assert len(shell.command.line) < 8192


async def test_twenty_tasks_use_one_shell_and_one_request_each(server):
    async with connect(server) as target:
        for _ in range(18):
            await target.call(COUNT, {})
        for _ in range(2):
            assert (await target.exec("exit 1")).exit_code == 1
        assert server.logins == 4  # disconnecting may use a new connection
    assert count_runs(server) == 18
    assert server.seen.count("Create") == server.seen.count("Command") == 1
    assert server.seen.count("Send") <= 22
    assert server.seen.count("Receive") <= 44
    assert len(server.seen) - server.seen.count("Receive") <= 26
    assert server.shells.open == {}
