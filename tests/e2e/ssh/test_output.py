"""Streaming of output over SSH."""

from __future__ import annotations

import pytest

from tests.support.processes import LineCollector, until_exists
from tests.support.ssh_fixtures import Servers, ssh_target
from tests.support.sshd import sshd_skip_reason
from tests.support.waiting import default_timeout

pytestmark = pytest.mark.skipif(bool(sshd_skip_reason()), reason=sshd_skip_reason() or "-")


async def test_each_line_arrives_before_the_next_is_written(servers, folder):
    script = f"for i in $(seq 20); do echo $i; until [ -e {folder}/$i ]; do sleep 0.01; done; done"
    async with default_timeout(), ssh_target(servers.get()) as target:
        result = await target.exec(script, on_line=lambda _, text: (folder / text).touch())
    assert len(result.text.split()) == 20


async def test_progress_without_a_newline_is_shown_after_a_pause(servers, folder) -> None:
    watch = LineCollector()

    def on_line(stream, text):
        watch(stream, text)
        (folder / text.strip("\r")).touch()

    first, second = until_exists(folder / "20%"), until_exists(folder / "30%")
    script = rf"printf '10%%\r20%%\r'; {first}; printf '\r30%%'; {second}; printf '\r100%%\n'"
    async with default_timeout(), ssh_target(servers.get()) as target:
        result = await target.exec(script, on_line=on_line)
    assert [text.strip("\r") for text in watch.of("out")] == ["20%", "30%", "100%"]
    assert result.stdout == b"10%\r20%\r\r30%\r100%\n"


@pytest.mark.usefixtures("whole_lines")
async def test_line_written_in_two_parts_arrives_whole(servers: Servers) -> None:
    watch = LineCollector()
    async with ssh_target(servers.get()) as target:
        await target.exec("printf half; sleep 0.1; echo ' whole'", on_line=watch)
    assert watch.of("out") == ["half whole"]
