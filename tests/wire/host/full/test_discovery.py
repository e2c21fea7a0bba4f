"""The expensive tests of ``../test_discovery.py``."""

from __future__ import annotations

from pathlib import Path

from preflight.plugins.inspection import inspect
from tests.support.fake_plugin import FakePlugin, after_handshake, children, eof, write_fake_plugin
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.wire.host.test_discovery import discover_in, handshake_for


def write_fifty_plugins(folder: Path) -> list[FakePlugin]:
    names = [f"p{number:02}" for number in range(50)]
    return [
        write_fake_plugin(folder, *after_handshake(eof(), handshake=handshake_for(name)), name=name)
        for name in names
    ]


@in_loop
async def test_discovery_starts_nothing_and_inspection_starts_each_once(
    tmp_path: Path,
) -> None:
    plugins = write_fifty_plugins(tmp_path)
    before = children()
    discovery = discover_in(tmp_path)
    assert len(discovery.plugins) == 50
    assert children() == before
    assert not any(plugin.starts for plugin in plugins)
    harness = PluginHarness()
    inspections = await inspect(discovery.plugins, emit=harness.bus.emit, settings=harness.settings)
    assert [entry.plugin.name for entry in inspections] == [f"p{number:02}" for number in range(50)]
    assert all(entry.handshake is not None and not entry.error for entry in inspections)
    assert [plugin.starts for plugin in plugins] == [1] * 50
