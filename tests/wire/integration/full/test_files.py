"""The expensive tests of ``../test_files.py``."""

from __future__ import annotations

from pathlib import Path

from tests.support.loop import in_loop
from tests.support.memory import peak_kib, reset_peak_kib
from tests.support.plugin_harness import PluginHarness
from tests.wire.integration.helpers import write_sdk_plugin
from tests.wire.integration.test_files import BIG


@in_loop
async def test_40_mib_round_trip_with_a_1_mib_limit(tmp_path: Path) -> None:
    size = 40 * 1024 * 1024 + 17
    source, dest = tmp_path / "source", tmp_path / "dest"
    with source.open("wb") as file:
        for number in range(41):
            file.write(bytes([number, 7, 0, 255]) * (1 << 18))
        file.truncate(size)
    plugin = write_sdk_plugin(tmp_path, BIG)
    harness = PluginHarness(max_message_bytes=1024 * 1024)
    before = reset_peak_kib()
    async with harness.open():
        result = await harness.check(plugin, source=str(source), dest=str(dest))
    assert peak_kib() - before < 24 * 1024, "the host held the file in memory"
    assert result.needs_change
    got, its_peak_kib = map(int, result.message.split())
    assert got == size
    assert its_peak_kib < 48 * 1024, "the plugin held the file in memory"
    assert dest.stat().st_size == size
    dest.unlink()
    source.unlink()
