"""The expensive tests of ``../test_runs.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight_tui.console.interface import Options
from preflight_tui.console.screens.dialogs import ChoiceDialog
from tests.tui.harness import Opener, scene_lines


@pytest.mark.parametrize("keys", [(), ("down", "down")])
async def test_switching_runs_keeps_a_selected_target(
    console: Opener, tmp_path: Path, keys: tuple[str, ...]
) -> None:
    (tmp_path / "events.ndjson").write_bytes(b"\n".join(scene_lines("failures")) + b"\n")
    async with console(scene_lines("running"), keys=("5", "1", *keys)) as ui:
        target = ui.app.store.grid.rows[ui.app.cursor[0]].target
        ui.app.show_run(tmp_path)
        await ui.sees("FINISHED WITH FAILURES")
        assert ui.app.selection.selected == (target if keys else "")
        await ui.press("5", "6")
        await ui.sees("Problems (4)")


async def test_run_actions_are_refused_while_another_run_is_selected(
    console: Opener, tmp_path: Path
) -> None:
    folder = tmp_path / ".preflight" / "runs"
    for name in ("20261222-220000-aaaa", "20261221-220000-bbbb"):
        (folder / name).mkdir(parents=True)
        lines = [
            line.replace(b'"7f3a"', b'"%s"' % name.encode()) for line in scene_lines("failures")
        ]
        (folder / name / "events.ndjson").write_bytes(b"\n".join(lines) + b"\n")
    record = folder / "20261221-220000-bbbb" / "events.ndjson"
    options = Options(run_id="20261221-220000-bbbb", record=str(record))
    async with console(scene_lines("failures"), live=False, options=options, keys=("0",)) as ui:
        await ui.sees("▸   2026-")
        assert "r retry" not in ui.text
        for key in ("r", "R", "c", "C"):
            await ui.press(key)
            await ui.sees("This key acts on the open run. Press enter to open the selected one.")
            assert not isinstance(ui.app.screen, ChoiceDialog)
        await ui.press("down")
        await ui.sees("▸ •", "r retry")
        await ui.press("r")
        await ui.sees("Retry 07")
