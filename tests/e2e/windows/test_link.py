"""WinRM over an unreliable connection: nothing is lost and nothing runs twice."""

import pytest

from preflight.errors import TargetError, TargetUnreachable
from tests.support.waiting import default_timeout
from tests.support.windows.scripts import assert_responds
from tests.support.windows.targets import connect
from tests.support.wsman.commands import Command


@pytest.fixture(autouse=True)
def short_pauses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("preflight.targets.winrm.link.BACKOFF_S", (0.0, 0.01, 0.05))
    monkeypatch.setattr("preflight.targets.windows.receiver.RESEND_S", 0.1)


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


async def test_login_rejected_on_reconnect(fake_server):
    async with connect(fake_server) as target:
        await assert_responds(target)
        fake_server.refused = True
        fake_server.cut()
        with pytest.raises((TargetError, TargetUnreachable), match="refused the login"):
            await assert_responds(target)
