"""The expensive tests of ``../test_late_requests.py``."""

from __future__ import annotations

import os

from preflight.targets.posix import lease
from tests.e2e.ssh.test_late_requests import EACH_WAY, STREAMED
from tests.e2e.ssh.test_late_requests import file as file
from tests.e2e.ssh.test_late_requests import pytestmark as pytestmark
from tests.support.ssh_fixtures import ssh_over
from tests.support.tcp_proxy import proxy
from tests.support.waiting import default_timeout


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
