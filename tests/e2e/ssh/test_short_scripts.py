"""Short scripts share the work shell's process group, and can still be cancelled."""

from __future__ import annotations

import asyncio

import pytest

from tests.support.processes import (
    LineCollector,
    until_exists,
)
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import accounts_skip_reason
from tests.support.waiting import default_timeout

pytestmark = pytest.mark.skipif(bool(accounts_skip_reason()), reason=accounts_skip_reason() or "-")


async def test_lines_are_streamed(servers: Servers, folder) -> None:
    async with default_timeout(), ssh_target(servers.isolated(), "free") as target:
        watch = LineCollector()
        running = asyncio.create_task(
            target.exec(
                f"echo one; read -r x; echo $?; echo two >&2; {until_exists(folder / 'gate')}",
                short=True,
                on_line=watch,
            )
        )
        await watch.wait(lambda seen: seen.of("out") == ["one", "1"] and seen.of("err") == ["two"])
        assert not running.done()
        (folder / "gate").touch()
        assert (await running).exit_code == 0
