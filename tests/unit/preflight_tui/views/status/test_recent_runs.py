"""The result of a past run, and the runs that only follow up on another."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.events import Counts, RunFinished, RunStarted, TargetCounts
from preflight.records.run_folders import PastRun
from preflight_tui.views.status.recent_runs import is_follow_up, run_result
from preflight_tui.views.text.parts import text_of


def finished(status, *, is_halted=False, left_alone=0, no_login=0, **counts):
    targets = TargetCounts(**counts)
    return RunFinished(
        status=status,
        tasks=Counts(),
        targets=targets,
        exit_code=1,
        is_halted=is_halted,
        left_alone=left_alone,
        no_login=no_login,
    )


@pytest.mark.parametrize(
    ("end", "text"),
    [
        (finished("failed", ok=9, unreachable=1), "9 ok, 1 offline"),
        (finished("ok", ok=2), "2 ok"),
        (
            finished("failed", failed=1, not_started=7, is_halted=True),
            "halted: 1 failed, 7 not started",
        ),
        (finished("failed", failed=2, left_alone=2), "2 left alone"),
        (finished("failed", failed=3, left_alone=2), "1 failed, 2 left alone"),
        (finished("failed", unreachable=3, no_login=1), "1 with no login, 2 offline"),
        (finished("crashed", ok=1), "crashed: 1 ok"),
        (finished("failed", ok=1), "failed: 1 ok"),
        (finished("cancelled"), "cancelled: no machines"),
    ],
)
def test_a_result_counts_the_machines(end, text):
    assert text_of(run_result(end)) == text


def past(playbook, minute, status="ok", *, health_only=False):
    started = RunStarted(
        ts=f"2026-03-02T12:{minute:02}:00.000Z",
        mode="apply",
        playbook=playbook,
        path="",
        targets=["lobby"],
        version="",
        health_only=health_only,
    )
    return PastRun(run_id="", folder=Path(), started=started, finished=finished(status))


def test_only_health_checks_that_pass_soon_after_a_restart_are_its_follow_up():
    restart = past("! preflight-app restart player", 0)
    assert is_follow_up(past("! preflight-app health player", 0), restart)
    assert is_follow_up(past("Site", 1, health_only=True), restart)
    assert not is_follow_up(past("Site", 1, "failed", health_only=True), restart)
    assert not is_follow_up(past("Site", 30, health_only=True), restart)
    assert not is_follow_up(past("Site", 1), restart)
    assert not is_follow_up(past("Site", 1, health_only=True), past("Site", 0))
