"""The expensive tests of ``../test_summary.py``."""

from __future__ import annotations

import pytest

from preflight_tui.console.interface import Options
from preflight_tui.demo.scene import Scene
from tests.tui.harness import Opener
from tests.tui.test_summary import failed_run


async def test_problem_without_a_matching_query_filters_by_rows(
    console: Opener,
) -> None:
    scene = Scene()
    names = [f"pc-{number}" for number in range(1, 8)]
    scene.start(names, [("restart", "shell")])
    for number, name in enumerate(names):
        scene.unreachable(
            name, "no route to host" if number % 3 else "its host key has changed", 0.1
        )
    scene.finish("failed", 1, unreachable=7)
    async with console(scene.lines, live=False, keys=("6", "down", "enter")) as ui:
        await ui.sees("3 of 7 machines · its host key has changed", "▸pc-1", "pc-4", "pc-7")
        assert "pc-2" not in ui.text
        await ui.press("F")
        await ui.sees("show only machines with: failed, changed")
        await ui.press("p", "escape")
        await ui.sees("3 of 7 machines · its host key has changed")
        await ui.press("F")
        await ui.press(*"pc-2", "enter")
        await ui.sees("1 of 7 machines · pc-2", "▸pc-2")
        await ui.press("escape")
        await ui.sees("Machines × tasks", "pc-5")


async def test_similar_failures_share_a_line(console: Opener) -> None:
    async with console(failed_run(), live=False, size=(80, 24), keys=("6",)) as ui:
        await ui.sees(
            "Problems (26)",
            "▸ ✗ 24 machines   01 fetch the film  refused",
            "  ! pc-04, pc-31  Offline            no route to pc-…",
        )


async def test_short_terminal_shows_both_result_and_problems(
    console: Opener,
) -> None:
    options = Options(run_id="7f3a", record="/srv/preflight" * 20)
    async with console(failed_run(), live=False, size=(80, 17), options=options, keys=("6",)) as ui:
        await ui.sees("24 machines", "pc-04, pc-31", "FINISHED WITH FAILURES", "14 up to date")


async def test_summary_is_copied_in_full(console: Opener, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("TMUX", raising=False)
    async with console(failed_run(), live=False, size=(80, 24), keys=("6", "y")) as ui:
        await ui.sees("Sent 8 lines to the terminal")
        lines = ui.app.clipboard.splitlines()
    assert lines[0] == "site.yml, apply"
    assert lines[2] == "machines 24 failed, 2 offline, 14 up to date  12 at a time"
    assert lines[-1] == "! pc-04, pc-31  Offline            no route to pc-…"


async def test_keys_apply_to_the_selected_problem(console: Opener) -> None:
    async with console(failed_run(), live=False, keys=("6", "down")) as ui:
        for key in ("d", "p"):
            await ui.press(key)
            await ui.sees("━ pc-04 · 01 fetch the film ━")
            await ui.press("escape")


async def test_selected_problem_shows_its_full_reason(console: Opener) -> None:
    scene = Scene()
    scene.start(["pc-1", "pc-2"], [("copy the films of the night", "file")])
    long = "can't write /srv/films/night.mp4: the disk is full, and nothing on it can be spared"
    for target, reason in (("pc-1", "disk full"), ("pc-2", long)):
        scene.contact(target)
        scene.end(target, 0, "failed", error=reason)
    scene.finish("failed", 1, failed=2)
    async with console(scene.lines, live=False, size=(80, 24), keys=("6",)) as ui:
        await ui.sees("disk full")
        assert "spared" not in ui.text
        at = [number for number, line in enumerate(ui.text.splitlines()) if "enter opens" in line]
        await ui.press("down")
        await ui.sees(
            "\n  can't write /srv/films/night.mp4: the disk is full, and nothing on it can be"
        )
        assert "enter opens" in ui.text.splitlines()[at[0]], "the list has not moved"
