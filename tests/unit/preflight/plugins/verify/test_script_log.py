"""Which answered scripts count as lost after an interruption."""

from __future__ import annotations

import pytest

from preflight.plugins.verify.targets import Answer, MemoryTarget


def after(steps: str) -> MemoryTarget:
    target = MemoryTarget(answers=[Answer(match="player"), Answer(match="ask", read_only=True)])
    for script in steps.split("; "):
        target.perform("run_command", {"script": script})
    return target


@pytest.mark.parametrize(
    ("baseline", "recovered", "lost"),
    [
        ("mkdir a; player reload", "mkdir a", "player reload"),
        ("mkdir a; player reload", "player reload; mkdir a", "player reload"),
        ("mkdir a; player x; mkdir b; player x", "mkdir a; player x; mkdir b", "player x"),
        ("mkdir a; player status; player reload", "mkdir a; player status", "player reload"),
        ("mkdir a; player reload", "mkdir a; player reload; player reload", ""),
        ("mkdir a; player load 1234", "mkdir a; player load 5678", ""),
        ("mkdir a lock; player reload; rm lock", "mkdir a; player reload", ""),
        ("player stop; mkdir a", "player stop; mkdir a; player stop", ""),
        ("mkdir a; ask", "mkdir a", ""),
    ],
)
def test_script_must_follow_the_same_lasting_writes(
    baseline: str, recovered: str, lost: str
) -> None:
    first = after(baseline)
    assert after(recovered).scripts.first_lost(first.scripts.finished(first.writes())) == lost
