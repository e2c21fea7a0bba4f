"""An archive is compared member by member, since its own bytes change throughout."""

import pytest

from tests.support.content import write_archive
from tests.support.folders import read_tree
from tests.support.modules import workbench
from tests.support.ssh_fixtures import ssh_over
from tests.support.tcp_proxy import proxy
from tests.support.two_releases import UPDATE_BYTES, two_releases


@pytest.mark.parametrize("name", ["show.zip", "show.tar.gz"])
async def test_update_sends_only_new_parts(servers, folder, tmp_path, monkeypatch, name):
    (old, new), server = two_releases(), servers.get()
    task = {"src": name, "dest": str(folder / "show"), "delete": True}
    async with (
        proxy(server.port) as line,
        workbench(tmp_path) as bench,
        ssh_over(line, server) as target,
    ):
        bench.change_context(target=target)
        write_archive(tmp_path / name, old)
        await bench.apply("archive", **task)
        assert line.sent_bytes < 1.05 * (tmp_path / name).stat().st_size

        monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "another controller"))
        line.sent_bytes = line.received_bytes = 0
        write_archive(tmp_path / name, new)
        await bench.apply("archive", **task)
        assert line.sent_bytes + line.received_bytes < UPDATE_BYTES
    assert read_tree(folder / "show") == new
