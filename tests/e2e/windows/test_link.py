"""WinRM over an unreliable connection: nothing is lost and nothing runs twice."""

import threading

import pytest

from preflight.errors import TargetError, TargetUnreachable
from tests.support.waiting import default_timeout, eventually
from tests.support.windows.scripts import COUNT, assert_responds
from tests.support.windows.targets import connect
from tests.support.wsman.commands import Command
from tests.support.wsman.server import wsman


@pytest.fixture(autouse=True)
def short_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("preflight.targets.winrm.link.BACKOFF_S", (0.0, 0.01, 0.05))
    monkeypatch.setattr("preflight.targets.windows.receiver.RESEND_S", 0.1)


def count_runs(server):
    """Return how often ``COUNT`` has run."""
    return len(server.machine.path("C:/count").read_text())


async def test_output_consumed_by_an_abandoned_receive_is_requested_again(fake_server, monkeypatch):
    """The server keeps the Receive of a broken connection, and may answer it after the recovery."""
    receive, answers = Command.receive, []

    def lose_second_answer(command, *args):
        output = receive(command, *args)
        if " 2 answer " in str(output) and not answers:
            answers.append(output)
            return None  # the client's own Receive times out
        return output

    monkeypatch.setattr(Command, "receive", lose_second_answer)
    fake_server.inject("Receive", "drop")
    async with default_timeout(), connect(fake_server) as target:
        await assert_responds(target)
        await assert_responds(target)
    assert answers


async def test_oversized_response_is_rejected(fake_server):
    async with connect(fake_server) as target:
        await assert_responds(target)
        fake_server.inject("Send", (200, b"x" * 50_000_000), times=99)
        with pytest.raises(TargetError, match="larger than 8 MiB"):
            await assert_responds(target)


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


async def test_login_rejected_on_reconnect(fake_server):
    async with connect(fake_server) as target:
        await assert_responds(target)
        fake_server.refused = True
        fake_server.cut()
        with pytest.raises((TargetError, TargetUnreachable), match="refused the login"):
            await assert_responds(target)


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
