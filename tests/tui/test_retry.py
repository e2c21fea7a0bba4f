"""The retry dialogs."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.events import TaskFinished, decode, encode
from preflight.plan.completed_tasks import Retry, done_tasks
from preflight.request import Request, save_request
from preflight_tui.console.feed.history import partly_retried_run
from preflight_tui.console.screens.dialogs import ChoiceDialog
from preflight_tui.demo.scene import Scene
from preflight_tui.views.run_screens.summary import exit_summary
from preflight_tui.views.run_screens.unfinished import by_row
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from tests.tui.harness import Opener, scene_lines


async def test_active_target_cannot_be_retried(console: Opener) -> None:
    scene = Scene()
    scene.start(["a"], [("build", "shell")])
    scene.contact("a")
    scene.run("a", 0, "failed")
    async with console(scene.lines) as ui:
        for key in ("r", "R"):
            await ui.press(key)
            await ui.sees("The run is still active. Retry a machine after it finishes.")
            assert not isinstance(ui.app.screen, ChoiceDialog)
        assert "retry" not in ui.text.splitlines()[-1]


async def test_impossible_retry_shows_the_reason(console: Opener) -> None:
    async with console(scene_lines("failures"), live=False) as ui:
        ui.app.retry_error = lambda: "run 7f3a can't be retried: its playbook is gone"
        await ui.press("r")
        await ui.sees("its playbook is gone")
        assert not isinstance(ui.app.screen, ChoiceDialog)


async def test_partial_retry_points_to_the_remaining_tasks(console: Opener, tmp_path: Path) -> None:
    async with console(scene_lines("failures"), live=False, keys=("r",)) as ui:
        await ui.sees("Retry this task only, leaving 1 more unfinished")
    night, again = tmp_path / "night", tmp_path / "again"
    (tmp_path / "site.yml").touch()
    for folder, targets in ((night, ["a", "b"]), (again, ["a"])):
        scene = Scene()
        scene.start(targets, [("restart", "shell")])
        for target in targets:
            scene.contact(target)
            scene.run(target, 0, "failed" if folder == night else "ok")
            scene.close(target)
        scene.finish()
        folder.mkdir()
        (folder / "events.ndjson").write_bytes(b"\n".join(scene.lines) + b"\n")

    def save_retry(*paths: str) -> None:
        retry = Retry(run_id="night", paths=paths)
        save_request(Request(playbook=Path("site.yml"), folder=tmp_path, retry=retry), again)

    save_retry("a/t01")
    assert partly_retried_run(again) == "night"
    async with console(scene.lines, live=False) as ui:
        ui.app.partly_retried_run = lambda: partly_retried_run(again)
        await ui.press("r")
        await ui.sees("Nothing is left to retry: run night may have unfinished tasks (0).")
        await ui.press("6")
        await ui.sees("No problems here; run night may have unfinished tasks (0).")
    last = exit_summary(ui.app.store, "record", "7f3a", partly_retried="night")
    assert last[-1] == "note    run night may have unfinished tasks"
    for paths in (["a", "b"], [""]):
        save_retry(*paths)
        assert not partly_retried_run(again)


@pytest.mark.parametrize(
    ("reasons", "unfinished"),
    [
        (["not-approved", "tag-filtered"], []),
        (["not-approved", "not-as-reviewed", "not-approved", "tag-filtered"], [0, 1, 2]),
    ],
)
def test_console_and_engine_agree_after_a_review(reasons: list[str], unfinished: list[int]) -> None:
    events = [
        TaskFinished(seq=index + 1, target="a", task=str(index), status="skipped", reason=reason)
        for index, reason in enumerate(reasons)
    ]
    store = Store(EngineClock())
    lines = [encode(event) for event in events]
    store.feed_all(lines)
    assert by_row(store).get(0, []) == unfinished
    done = done_tasks(map(decode, lines))["a"]
    assert [index for index in range(len(reasons)) if str(index) not in done] == unfinished
