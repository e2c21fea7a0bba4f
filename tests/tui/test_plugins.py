"""The plugins screen: search path, errors and starting a plugin on request."""

from __future__ import annotations

from preflight.events import PluginStopped, encode
from preflight.plugins.extensions import (
    DEVICE,
    EXTENSIONS,
    FOLDERS,
    HOST_CAPABILITIES,
)
from tests.tui.harness import Opener, scene_lines


async def test_inspected_plugin_shows_its_handshake(console: Opener) -> None:
    from preflight_tui.demo.scenes import SCENES

    scene = SCENES["plugins"]()
    async with console(scene.lines, keys=("3", "end")) as ui:
        await ui.sees("i starts it now.")
        before = len(scene.lines)
        scene.spawn("marker_file", "", 4200)
        event = PluginStopped(plugin="marker_file", pid=4200, how="closed", exit_code=0)
        await ui.push([*scene.lines[before:], encode(event).rstrip(b"\n")])
        await ui.sees("ready in 42 ms", "◦ stopped")
        await ui.press("4", "home", "down", "down")
        await ui.sees("· protocol 2", "batch")


async def test_no_plugin_is_started_when_the_run_is_over(console: Opener) -> None:
    async with console(scene_lines("plugins"), live=False, keys=("3",)) as ui:
        await ui.sees("Search path")
        await ui.press("i")
        await ui.sees("The run is over.", "plugin info copy")
        assert ui.feed.inspected == []


def test_every_capability_has_a_meaning() -> None:
    assert set(EXTENSIONS) == {*HOST_CAPABILITIES, FOLDERS, DEVICE}
