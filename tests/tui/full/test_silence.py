"""The expensive tests of ``../test_silence.py``."""

import re

import pytest

from preflight.events import (
    CancelRequested,
    ItemFinished,
    PluginCommand,
    PluginUsage,
    TaskProgress,
    TransferProgress,
)
from screenshots.silent_fleet import silent_fleet
from tests.tui.test_silence import ON_A, installing, silences, store_of

UPLOAD = {**ON_A, "path": "/video", "total_bytes": 9, "bytes_per_s": 0}


@pytest.mark.parametrize(
    ("event", "is_silent"),
    [
        (TransferProgress(done_bytes=1, remaining_s=80, **UPLOAD), False),
        (TransferProgress(done_bytes=0, preparing=True, **UPLOAD), False),
        (TransferProgress(done_bytes=1, **UPLOAD), True),
        (TransferProgress(done_bytes=9, preparing=True, **UPLOAD), True),
        (TaskProgress(done=1, total=2, **ON_A), False),
        (ItemFinished(index=0, status="ok", **ON_A), False),
        (PluginCommand(plugin="cms", command="sync", age_s=60, **ON_A), True),
        (PluginCommand(plugin="cms", command="sync", age_s=60, ended=True, **ON_A), False),
        (PluginUsage(target="a", plugin="cms", used={"operations": 1}), False),
        (PluginUsage(target="a", plugin="other", used={"operations": 1}), True),
        (CancelRequested(path="a/t01", by="operator", **ON_A), False),
    ],
)
def test_only_a_sign_of_life_or_a_cancel_ends_a_silence(event, is_silent):
    scene = installing("a")
    scene.emit(event, 60)
    assert silences(store_of(scene)) == [60] * is_silent


async def test_n_visits_the_silent_machines_after_the_failures(console):
    scene = installing(*"abcde")
    for target in "bd":
        scene.end(target, 0, "failed", error="broken")
        scene.close(target, "failed")
    scene.now_s += 65
    scene.output("e", 0, "working")
    async with console(scene.lines) as ui:
        visited = ""
        for key in "nnnnnNNN":
            await ui.press(key)
            visited += "abcde"[ui.app.cursor[0]]
        assert visited == "bdacbcad"


async def test_summary_shows_three_causes_and_the_silent_machine_on_a_small_screen(console):
    async with console(silent_fleet().lines, size=(80, 24), keys=("6",)) as ui:
        await ui.sees("kiosk-17 for 02:04 in Install", "1 silent")
        causes = r"(\d+) machines .*(connection refused|No space left|lock is in use)"
        assert re.findall(causes, ui.text) == [
            ("9", "connection refused"),
            ("7", "No space left"),
            ("4", "lock is in use"),
        ]
