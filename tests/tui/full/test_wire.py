"""The expensive tests of ``../test_wire.py``."""

from __future__ import annotations

import pytest

from preflight_tui.console.panes.list_pane import ListPane
from preflight_tui.console.screens.wire import WireScreen
from preflight_tui.demo.scenes import SCENES, frame
from tests.tui.harness import Console, Opener, scene_lines


def selected(ui: Console) -> str:
    """Return the selected line of the frame list."""
    return next(line for line in ui.text.splitlines() if "▸ ⇢" in line or "▸ ⇠" in line)


async def test_frames_are_followed_as_they_come_until_one_is_chosen(console: Opener) -> None:
    scene = SCENES["wire"]()
    async with console(scene.lines, keys=("5",)) as ui:
        await ui.sees("18 frames", "FOLLOW", "invalid", "tls_audit", "web-003")
        assert "invalid" in selected(ui)
        before = len(scene.lines)
        frame(scene, "in", "result", 13, "{}")
        await ui.push(scene.lines[before:])
        await ui.sees("19 frames")
        assert "result" in selected(ui)
        await ui.press("up", "up")
        await ui.sees("paused, f follows")
        kept = selected(ui)
        before = len(scene.lines)
        frame(scene, "in", "result", 18, "{}")
        await ui.push(scene.lines[before:])
        await ui.sees("20 frames")
        assert selected(ui) == kept
        await ui.press("f")
        await ui.sees("FOLLOW")
        assert selected(ui) != kept


async def test_opening_the_screen_subscribes_to_frames_once(console: Opener) -> None:
    async with console(SCENES["green"]().lines[:4]) as ui:
        assert ui.feed.wire_shown == 0
        await ui.press("5")
        await ui.sees("No frames yet")
        await ui.press("1", "5")
        assert ui.feed.wire_shown == 1


async def test_g_goes_to_the_pair_and_back(console: Opener) -> None:
    keys = ("5", "home", *["down"] * 4)
    async with console(scene_lines("wire"), keys=keys) as ui:
        await ui.sees("apply 17 · 55 bytes")
        await ui.press("g")
        await ui.sees("error 17 · 50 bytes", "answers")
        await ui.press("g")
        await ui.sees("apply 17 · 55 bytes")
        await ui.press("down", "down", "g")
        await ui.sees("apply 17 · 55 bytes")
        await ui.press("end", "g")
        await ui.sees("has no recorded counterpart")


async def test_jump_to_a_hidden_pair_clears_the_filter(
    console: Opener,
) -> None:
    async with console(scene_lines("wire"), keys=("5", "ampersand", *"apply", "enter")) as ui:
        await ui.sees("/apply 1 shown")
        assert "12:03:30.203" not in ui.text
        await ui.press("g")
        await ui.sees("error 17 · 50 bytes", "12:03:30.203")
        await ui.press("slash", *"tls_audit !to-host", "enter")
        await ui.sees("/tls_audit !to-host 2 shown")
        await ui.press("slash", *"nowhere", "enter")
        await ui.sees('0 of 18 frames match "nowhere"')


@pytest.mark.parametrize("size", [(80, 24), (120, 36), (200, 50)])
async def test_cancel_timeline_is_drawn_at_every_size(
    console: Opener, size: tuple[int, int]
) -> None:
    keys = ("5", "home", *["down"] * 4)
    async with console(scene_lines("wire"), size=size, keys=keys) as ui:
        await ui.sees("signage_sync", "apply 17", "run_command 12", "grace", "2.0 s")


async def test_the_text_of_a_frame_is_copied(
    console: Opener, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("TMUX", raising=False)
    async with console(scene_lines("wire"), keys=("5", "home", "y")) as ui:
        await ui.sees("Sent", "to the terminal")
        assert '"method": "check"' in ui.app.clipboard


async def test_request_in_flight_shows_the_full_target_name(console: Opener) -> None:
    name = b"museum-ground-floor-pc-003"
    lines = [line.replace(b"web-003", name) for line in scene_lines("wire")]
    async with console(lines, keys=("5",)) as ui:
        flight = ui.app.screen.query_one("#flight", ListPane)
        await ui.until(lambda: flight.lines)
        shown = "\n".join(flight.render_line(y).text for y in range(flight.size.height))
        assert shown.count(name.decode()) == 2


async def test_keys_apply_to_the_selected_frame(
    console: Opener,
) -> None:
    async with console(scene_lines("wire"), keys=("5",)) as ui:
        before = ui.app.cursor
        assert ui.app.subject == before
        await ui.press("up")
        frames = ui.app.screen
        assert isinstance(frames, WireScreen)
        target = ui.app.store.grid.rows[ui.app.subject[0]].target
        assert target in selected(ui)
        assert ui.app.cursor == before
