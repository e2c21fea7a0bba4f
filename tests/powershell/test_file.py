"""The ``file``, ``file_key`` and ``file_line`` modules on Windows."""

from unittest import mock

from preflight.modules import BUILTINS
from preflight.run.task.check_batching import PreparedCheck, check_batch
from tests.support.folders import write_tree
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-modules")


async def test_cache_that_is_written_after_the_check_stays(bench, machine, tmp_path):
    write_tree(tmp_path / "films", {"Intro.mp4": b"film"})
    machine.write(r"C:\Show\cache\old", b"")
    task = {"src": "films", "dest": r"C:\Show", "delete": True}
    bench.change_context(checked_state=(await bench.check("sync", **task)).state)
    machine.write(r"C:\Show\cache\new", b"")
    await bench.apply("sync", **task)
    assert {path.name for path in machine.path(r"C:\Show").rglob("*")} == {
        "Intro.mp4",
        "cache",
        "new",
    }


async def test_large_file_is_compared_by_hash(bench, machine):
    machine.write(r"C:\big", b"x" * 100_000)
    (change,) = (await bench.check("file", dest=r"C:\big", content="a")).changes
    assert str(change.before).endswith("100000 bytes")


async def test_batch_of_lines_inspects_and_downloads_a_large_file_once(bench, machine):
    path = r"C:\hosts"
    machine.write(path, b"".join(b"host%d\r\n" % number for number in range(10_000)))
    module, target, ctx = BUILTINS["file_line"].module, bench.target, bench.ctx
    batch = [
        PreparedCheck(module=module, args={"path": path, "line": line}, ctx=ctx)
        for line in ("host1", "new", "host2")
    ]
    with (
        mock.patch.object(target, "call", wraps=target.call) as call,
        mock.patch.object(target, "get_file", wraps=target.get_file) as get_file,
    ):
        results = await check_batch(batch)
    assert [result.needs_change for result in results] == [False, True, False]
    assert len(call.call_args_list[0].args[1]["calls"]) == 1
    assert get_file.call_count == 1
