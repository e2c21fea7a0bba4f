from __future__ import annotations

import pytest

from preflight.errors import ModuleError, Reason
from preflight.events import Change
from preflight.project.playbook.model import TaskSpec
from preflight.run.task.dry_run import classify_failure, touches_of

SPEC = TaskSpec(key="t", name="t", module="file", params={})


def status(obstacle: str, *paths: str | Change, reason: Reason = Reason.MODULE_ERROR) -> str:
    unapplied = touches_of(
        Change(path=path, before="a") if isinstance(path, str) else path for path in paths
    )
    return classify_failure(
        ModuleError("no", reason, obstacle=obstacle), SPEC, unapplied=unapplied
    )[0]


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("/srv/a", "ignored"),
        ("/srv/a/", "ignored"),
        (Change.of("/srv/a", "mode"), "ignored"),
        ("/srv/a (mode)", "failed"),
        ("/srv/a (old)", "failed"),
        ("/srv", "ignored"),
        ("/srv/", "ignored"),
        (Change.of("/srv", "mode"), "failed"),
        ("/srv/ab", "failed"),
        ("/sr", "failed"),
        ("nginx", "failed"),
    ],
)
def test_obstacle_is_excused_only_by_a_related_change(path: str | Change, expected: str) -> None:
    assert status("/srv/a", "/other", path) == expected


def test_any_change_excuses_a_missing_prerequisite_and_commands_excuse_all() -> None:
    assert status("", "/other") == "ignored"
    assert status("/srv/a") == "ignored"
    assert status("", "/other", reason=Reason.INVALID_PARAMS) == "failed"
    assert classify_failure(ModuleError("no"), SPEC, unapplied=())[0] == "failed"
