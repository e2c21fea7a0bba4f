"""Streaming of output over SSH."""

from __future__ import annotations

import pytest

from tests.support.processes import LineCollector
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import sshd_skip_reason

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


@pytest.mark.usefixtures("whole_lines")
async def test_line_written_in_two_parts_arrives_whole(servers: Servers) -> None:
    watch = LineCollector()
    async with ssh_target(servers.get()) as target:
        await target.exec("printf half; sleep 0.1; echo ' whole'", on_line=watch)
    assert watch.of("out") == ["half whole"]
