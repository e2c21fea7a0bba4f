"""The layout of panes, dialogs and toasts."""

from __future__ import annotations

from itertools import combinations, product

from textual.geometry import Size

from preflight_tui.console.panes.base import wrap
from preflight_tui.console.screens.run_layout import Needs, arrange
from tests.tui.harness import Opener, scene_lines


async def test_toast_replaces_the_previous_one_but_not_a_warning(
    console: Opener,
) -> None:
    async with console(scene_lines("green"), live=False, size=(80, 24)) as ui:
        await ui.press("c", "s")
        await ui.sees("Machines: worst first")
        assert "Nothing to cancel" not in ui.text
        ui.app.notify("Look here", severity="warning", timeout=600)
        await ui.press("s")
        await ui.sees("Look here", "Machines: slowest first")


def test_wrapping_loses_no_wide_character() -> None:
    text = "展示室の主要なキオスク端末その一"
    for width in range(5, 20):
        assert "".join(part for line in wrap([(text, "")], width) for part, _ in line) == text


def test_the_panes_fill_the_screen_without_overlapping() -> None:
    sizes = product((60, 100, 120, 160, 240), (12, 20, 32, 41, 60))
    for size, rows, tasks, is_reading in product(sizes, (4, 9, 200), (3, 10, 90), (False, True)):
        needs = Needs(rows, lambda _: 12, tasks)
        regions = arrange(Size(*size), needs, is_reading=is_reading).values()
        assert sum(region.area for region in regions) == Size(*size).area
        assert all(region.height > 0 and region in Size(*size).region for region in regions)
        assert not any(a.intersection(b).area for a, b in combinations(regions, 2))
