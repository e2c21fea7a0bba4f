"""The expensive tests of ``../test_plugins.py``."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from preflight.events import Capabilities, PluginFailed, PluginReady, PluginStopped
from preflight.plugins.extensions import FOLDERS, HOST_CAPABILITIES, VENDOR_PREFIX
from preflight_tui.console.home.demo_tour import Tour
from preflight_tui.demo.scene import Scene
from tests.tui.harness import Opener, scene_lines


async def test_search_path_counts_plugins_per_directory(console: Opener) -> None:
    async with console(scene_lines("plugins"), keys=("3",)) as ui:
        await ui.sees("Search path", "3 found  /opt/preflight", "beside the executable")
        await ui.sees("user  1 not usable", "1 found  /srv/plugins")
        await ui.sees("copy", "chmod +x", "1 not started")


@pytest.mark.parametrize("size", [(80, 24), (120, 36), (200, 50)])
async def test_empty_plugin_list_shows_the_search_path(
    console: Opener, size: tuple[int, int]
) -> None:
    async with console(scene_lines("no-plugins"), size=size, keys=("3",)) as ui:
        await ui.sees("No plugins found. Searched: /opt/preflight", "working directory")
        await ui.sees("preflight-plugin-<name>")


async def test_error_shows_stderr_and_history(console: Opener) -> None:
    async with console(scene_lines("plugins"), keys=("3",)) as ui:
        await ui.sees("Search path")
        await ui.press("down", "down")
        await ui.sees(
            "no common protocol: preflight 2 to 3, plugin",
            "1 to 1",
        )
        assert "hint " not in ui.text  # the message of a mismatch names the fix
        await ui.sees("stderr, last 2 of 2 lines", "panic: handshake refused", "history")


@pytest.mark.parametrize("screen", ["3", "4"])
async def test_key_starts_the_plugin_from_another_pane(console: Opener, screen: str) -> None:
    async with console(scene_lines("plugins"), keys=(screen, "end", "tab")) as ui:
        await ui.sees("i start now")
        await ui.press("i")
        await ui.sees("Starting marker_file")


@pytest.mark.parametrize("screen", ["3", "4"])
async def test_key_starts_the_selected_plugin(console: Opener, screen: str) -> None:
    async with console(scene_lines("plugins"), keys=(screen,)) as ui:
        await ui.sees("i start now", "marker_file")
        await ui.press("end", "i")
        await ui.until(lambda: ui.feed.inspected == ["marker_file"])
        await ui.sees("Starting marker_file")


async def test_a_start_without_a_target_lacks_nothing_that_a_target_decides(
    console: Opener,
) -> None:
    scene = Scene()
    scene.start(["pc"], [("greet", "motd")])
    scene.contact("pc")
    host = list(HOST_CAPABILITIES)
    sides = Capabilities(host=host, plugin=[*host, FOLDERS], negotiated=host)
    scene.emit(
        PluginReady(
            plugin="motd",
            version="1.2.3",
            protocol_version=2,
            capabilities=sides,
            max_message_bytes=1,
        )
    )
    async with console(scene.lines, size=(160, 45), keys=("3",)) as ui:
        ui.app.store.plugins.get("motd", "pc")  # planned there, but not started
        ui.app.paint(None)
        await ui.sees("1.2.3    not started")
        assert "s sort" not in ui.text
        await ui.press("4")
        await ui.sees("✓ upload a new folder", "only for POSIX over SSH")
        assert "It cannot" not in ui.text


async def test_each_thing_is_said_once_and_failures_come_first(console: Opener) -> None:
    scene, targets = Scene(), ["a", "b", "c", "d"]
    scene.start(targets, [("Get", "films"), ("On", "lamp")])
    for target in targets:
        scene.contact(target)
        scene.spawn("films", target, 4200, "7.8.9")
        scene.spawn("lamp", target, 4201)
    for target in "ab":
        scene.emit(
            PluginStopped(plugin="films", target=target, pid=4200, how="closed", exit_code=0)
        )
    scene.emit(PluginStopped(plugin="films", target="c", pid=4200, how="killed"))
    scene.emit(PluginFailed(plugin="lamp", target="d", path="", reason="plugin_start", error="off"))
    async with console(scene.lines, keys=("3",)) as ui:
        await ui.sees("▸ ✗ lamp", "ready on 3 machines")
        assert ui.text.index("✗ off") < ui.text.index("ready on")
        await ui.press("down")
        await ui.sees("ready on 1 machine", "stopped on 2 machines", "(killed) on 1 machine")
        for fact in ("7.8.9", "preflight-plugin-films", "ready in"):
            assert ui.text.count(fact) == 1
        assert "proto" not in ui.text
        assert "batch" not in ui.text


@pytest.mark.parametrize("width", [80, 100, 140])
async def test_cause_and_capabilities_need_no_scrolling(console: Opener, width: int) -> None:
    async with console(scene_lines("plugins"), size=(width, 24), keys=("3",)) as ui:
        await ui.sees("printer_queue")
        await ui.press("down", "down", "down")
        await ui.sees('✗ reports the name "printers", expected "printer_queue"')
        await ui.press("4", "down", "down", "down", "down")
        await ui.sees("✓ agreed", "a task with become is refused")
        await ui.sees(*(name.removeprefix(VENDOR_PREFIX) for name in HOST_CAPABILITIES))


async def test_each_failed_start_shows_and_only_then_does_the_tour_name_one(
    console: Opener,
) -> None:
    scene, causes = Scene(), {"hall": "no cable", "lobby": "no licence"}
    scene.start(list(causes), [("On", "lamp")])
    for target in causes:
        scene.contact(target)
        scene.spawn("lamp", target, 4200)
    async with console(scene.lines, size=(80, 24), keys=("3",)) as ui:
        await ui.sees("lamp")
        tour, before = Tour(SimpleNamespace(app=ui.app)), len(scene.lines)
        assert "cannot start" not in tour._downloading("plugins")
        for target, cause in causes.items():
            stderr = [*["loading"] * 20, cause]
            scene.emit(
                PluginFailed(
                    plugin="lamp",
                    target=target,
                    path="",
                    reason="plugin_start",
                    error="exited",
                    stderr_tail=stderr,
                )
            )
        await ui.push(scene.lines[before:])
        await ui.sees("✗ no cable", "1 machine  hall", "✗ no licence", "1 machine  lobby")
        assert "cannot start" in tour._downloading("plugins")


async def test_search_path_is_hidden_if_the_plugins_were_found(console: Opener) -> None:
    async with console(scene_lines("running"), keys=("3",)) as ui:
        await ui.sees("version  state")
        assert "Search path" not in ui.text
