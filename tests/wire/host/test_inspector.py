"""On-demand plugin inspection during a run."""

from __future__ import annotations

import os
from pathlib import Path

from preflight.events import Diagnostic, PluginFailed, PluginSpawned, PluginStopped
from preflight.events.bus import Bus
from preflight.plugins.discovery import SearchDirectory, discover
from preflight.plugins.inspection import Inspector
from preflight.project.settings import Settings
from tests.support.events import Recorder
from tests.support.waiting import default_timeout

PLUGINS = Path(__file__).parents[3] / "plugins"
SILENT = "#!/bin/sh\nexec sleep 600\n"


def create_inspector(*folders: Path) -> tuple[Inspector, Recorder]:
    bus = Bus("r")
    directories = [SearchDirectory(folder=folder, source="test") for folder in folders]
    discovery = discover(directories, builtins=())
    return Inspector(discovery, emit=bus.emit, settings=Settings(init_timeout=60)), Recorder(bus)


async def test_reports_an_unusable_plugin(tmp_path: Path) -> None:
    broken = tmp_path / "preflight-plugin-broken"
    broken.write_text("#!/bin/sh\necho no such library >&2\nexit 3\n", encoding="utf-8")
    broken.chmod(0o755)
    inspector, events = create_inspector(tmp_path)
    async with default_timeout(), inspector:
        inspector.start("broken")
        inspector.start("absent")
        failed = await events.wait_for(PluginFailed)
        assert (failed.plugin, failed.reason) == ("broken", "plugin_start")
        assert failed.stderr_tail == ["no such library"]
        diagnostic = await events.wait_for(Diagnostic)
        assert "unknown plugin 'absent'" in diagnostic.summary


async def test_no_process_outlives_the_run(tmp_path: Path) -> None:
    silent = tmp_path / "preflight-plugin-silent"
    silent.write_text(SILENT, encoding="utf-8")
    silent.chmod(0o755)
    inspector, events = create_inspector(tmp_path)
    inspector.start("silent")
    async with default_timeout(), inspector:
        inspector.start("silent")
        pid = (await events.wait_for(PluginSpawned)).pid
        await inspector.close()
        assert [event.how for event in events.of(PluginStopped)] == ["killed"]
        assert not os.path.exists(f"/proc/{pid}")
        inspector.start("silent")
    assert len(events.of(PluginSpawned)) == 1
