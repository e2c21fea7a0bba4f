"""An update sends a Windows target only what is new."""

from tests.support.content import write_archive
from tests.support.folders import read_tree, write_tree
from tests.support.small_updates import check_small_updates
from tests.support.tcp_proxy import proxy
from tests.support.two_releases import UPDATE_BYTES, two_releases
from tests.support.windows.modules import module_bench
from tests.support.windows.targets import connect, shares_powershell

pytestmark = shares_powershell("powershell-agent")


async def test_few_bytes_cross_winrm(server, tmp_path, monkeypatch):
    (old, new), dest = two_releases(), server.machine.path(r"C:\Show")
    write_archive(tmp_path / "old.zip", old)
    write_archive(tmp_path / "new.zip", new)
    write_tree(tmp_path, {"edited.pak": 2 * new["v2.pak"]})
    async with (
        proxy(server.port) as line,
        connect(server, port=line.port) as target,
        module_bench(target, tmp_path) as bench,
    ):

        async def bytes_of_update(module, **task):
            monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / f"controller of {module}"))
            line.sent_bytes = line.received_bytes = 0
            await bench.apply(module, **task)
            return line.sent_bytes + line.received_bytes

        site = server.machine.path(r"C:\Site")
        await check_small_updates(bench, line, site, r"C:\Site", encoding=1.9)
        task = {"dest": r"C:\Show", "delete": True}
        await bench.apply("archive", src="old.zip", **task)
        assert await bytes_of_update("archive", src="new.zip", **task) < UPDATE_BYTES
        assert read_tree(dest) == new
        assert (
            await bytes_of_update("file", src="edited.pak", dest=r"C:\Show\v2.pak") < UPDATE_BYTES
        )
    assert read_tree(dest) == new | {"v2.pak": 2 * new["v2.pak"]}
