"""The options that a confirmation offers: a read-only script, and an apply that waits."""

import pytest

from preflight_tui.console.home import launch
from screenshots.shots import Shot, capture, create_app
from tests.tui.harness import open_app
from tests.tui.test_home_actions import museum as museum
from tests.tui.test_snapshots import pytestmark as snapshot_marks


async def test_many_warnings_leave_the_answers_on_the_screen(museum, monkeypatch):
    monkeypatch.setattr(launch, "cautions", lambda *_: [[("Careful.", "warning")]] * 20)
    async with open_app(museum, (80, 24)) as ui:
        await ui.press("a", "A", "enter")
        await ui.sees("Careful.", "Not now")
        assert "Wait for machines that are off" in ui.text


SHOTS = {
    "script": ("!", *"df -h", "enter"),
    "read-only": ("!", *"df -h", "enter", "o"),
    "apply": ("a", "A", "enter"),
    "how-long": ("a", "A", "enter", "o"),
    "waiting": ("a", "A", "enter", "o", "8", "enter"),
}


@pytest.mark.full_for("script", "apply", "how-long")
@pytest.mark.parametrize("name", [pytest.param(name, marks=snapshot_marks) for name in SHOTS])
def test_dialog_matches_snapshot(name, snap_compare):
    shot = Shot("museum", keys=SHOTS[name])

    async def before(pilot):
        await capture(pilot, shot)

    assert snap_compare(create_app(shot), terminal_size=shot.size, run_before=before)
