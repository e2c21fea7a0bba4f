"""Files larger than one message, between the real host and the SDK."""

from __future__ import annotations

from pathlib import Path

from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.wire.integration.helpers import write_sdk_plugin

BIG = """
def check(self, ctx, args, handle):
    import hashlib
    with open(args["source"], "rb") as file:
        handle.put_file(args["dest"], file)
    total = hashlib.sha256()

    class Sink:
        size = 0
        def write(self, data):
            Sink.size += len(data)
            total.update(data)

    rest = handle.get_file(args["dest"], into=Sink())
    with open(args["source"], "rb") as file:
        same = total.digest() == hashlib.file_digest(file, "sha256").digest()
    peak = [line for line in open("/proc/self/status") if line.startswith("VmHWM")]
    return CheckResult(same and rest == b"", f"{Sink.size} {peak[0].split()[1]}")

def apply(self, ctx, args, handle):
    return ApplyResult()
"""


@in_loop
async def test_round_trip_with_the_smallest_limit(tmp_path: Path) -> None:
    source, dest = tmp_path / "source", tmp_path / "dest"
    source.write_bytes(bytes(range(256)) * 80)
    plugin = write_sdk_plugin(tmp_path, BIG)
    async with (harness := PluginHarness(max_message_bytes=4096)).open():
        assert (await harness.check(plugin, source=str(source), dest=str(dest))).needs_change
    assert dest.read_bytes() == source.read_bytes()


@in_loop
async def test_binary_output_and_changes_arrive(
    tmp_path: Path,
) -> None:
    body = """
    def check(self, ctx, args, handle):
        raw = handle.run_command(r"printf '\\377\\000x'").stdout_bytes
        return CheckResult(raw == b"\\xff\\x00x", changes=[Change("/x", None, "y")])

    def apply(self, ctx, args, handle):
        return ApplyResult()
    """
    harness = PluginHarness()
    async with harness.open():
        result = await harness.check(write_sdk_plugin(tmp_path, body))
    assert result.needs_change
    assert [(change.path, change.before, change.after) for change in result.changes] == [
        ("/x", None, "y")
    ]
