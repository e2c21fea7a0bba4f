"""Snapshot tests of every screen."""

from __future__ import annotations

from collections.abc import Callable
from importlib.metadata import version
from pathlib import Path

import pytest
from textual.pilot import Pilot

from screenshots.shots import SHOTS, capture, create_app

PINNED = {"textual": "8.2.8", "rich": "15.0.0"}
MISMATCHED = {name: version(name) for name, pinned in PINNED.items() if version(name) != pinned}
IN_FOUR_VARIANTS = ("cancelling", "capabilities", "output", "plugins", "wire")

pytestmark = [
    pytest.mark.skipif(bool(MISMATCHED), reason=f"snapshots need {PINNED}, found {MISMATCHED}"),
]


# The other two variants of these scenes have both sizes and both themes.
@pytest.mark.full_except(
    "home-columns",
    "home-sort",
    "home-broken",
    "home-commit",
    "home-plugins",
    "kiosk-failure",
    "run-zoomed",
    "wire-none",
    "answers-marked",
    "home-action-list-wide",
    "home-changes-fleet",
    "home-palette",
)
@pytest.mark.full_for(*(f"{scene}-160x45-light" for scene in IN_FOUR_VARIANTS))
@pytest.mark.full_for(*(f"{scene}-80x24-dark" for scene in IN_FOUR_VARIANTS))
@pytest.mark.full_for(
    "grid-120x35",
    "home-add",
    "home-fleet-24-120x35",
    "home-fleet-3-120x35",
    "home-plain-fleet-120x35",
    "home-fleet-200-120x35",
    "home-fleet-200-80x24",
    "home-log-medium",
    "home-log-wide",
    "home-pick",
    "home-wall-medium",
    "home-wall-wide",
    "output-filter-none",
    "output-filter",
    "wire-large",
)
@pytest.mark.parametrize("name", sorted(SHOTS))
def test_screen_matches_snapshot(name: str, snap_compare: Callable[..., bool]) -> None:
    shot = SHOTS[name]

    async def before(pilot: Pilot[int]) -> None:
        await capture(pilot, shot)

    assert snap_compare(create_app(shot), terminal_size=shot.size, run_before=before), (
        "if the screen should change, as for a new input of the action that it shows, "
        "run: uv run pytest tests/tui/test_snapshots.py --snapshot-update"
    )


def test_every_snapshot_belongs_to_a_screen() -> None:
    folder = Path(__file__).parent / "__snapshots__" / "test_snapshots"
    stored = {path.stem for path in folder.iterdir()}
    assert stored == {f"test_screen_matches_snapshot[{name}]" for name in SHOTS}
