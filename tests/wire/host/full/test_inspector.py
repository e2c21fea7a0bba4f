"""The expensive tests of ``../test_inspector.py``."""

from preflight.events import PluginReady, PluginSpawned, PluginStopped
from tests.support.waiting import default_timeout, yield_to_loop
from tests.wire.host.test_inspector import PLUGINS, create_inspector


async def test_reports_capabilities_and_stops_the_plugin() -> None:
    inspector, events = create_inspector(PLUGINS)
    async with default_timeout(), inspector:
        inspector.start("slow_probe")
        inspector.start("slow_probe")
        ready = await events.wait_for(PluginReady)
        stopped = await events.wait_for(PluginStopped)
        assert (ready.plugin, ready.target) == ("slow_probe", "")
        assert ready.capabilities.negotiated
        assert (stopped.how, stopped.exit_code) == ("closed", 0)
        while len(events.of(PluginSpawned)) < 2:  # the first inspection may still be finishing
            inspector.start("slow_probe")
            await yield_to_loop()
        await events.wait_for(PluginStopped, lambda event: event.pid != stopped.pid)
    assert len(events.of(PluginSpawned)) == 2
