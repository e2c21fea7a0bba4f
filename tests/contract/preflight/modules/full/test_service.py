"""The expensive tests of ``../test_service.py``."""

from __future__ import annotations

import pytest

from tests.contract.preflight.modules.test_service import report_state as report_state
from tests.support.modules import Workbench


@pytest.mark.parametrize(
    ("before", "params", "after"),
    [
        (("inactive", "disabled"), {"state": "running"}, ("active", "disabled")),
        (("failed", "disabled"), {"state": "running"}, ("active", "disabled")),
        (("active", "enabled"), {"state": "stopped"}, ("inactive", "enabled")),
        (("activating", "enabled"), {"state": "stopped"}, ("inactive", "enabled")),
        (("active", "enabled"), {"state": "disabled"}, ("inactive", "masked")),
        (("inactive", "disabled"), {"startup_type": "automatic"}, ("inactive", "enabled")),
        (("inactive", "enabled-runtime"), {"startup_type": "automatic"}, ("inactive", "enabled")),
        (("active", "enabled"), {"startup_type": "manual"}, ("active", "manual")),
        (("active", "enabled-runtime"), {"startup_type": "manual"}, ("active", "manual")),
        (("active", "enabled"), {"startup_type": "disabled"}, ("active", "masked")),
        (("inactive", "masked"), {"startup_type": "manual"}, ("inactive", "manual")),
        (("inactive", "masked-runtime"), {"startup_type": "manual"}, ("inactive", "manual")),
        (
            ("inactive", "masked"),
            {"state": "running", "startup_type": "automatic"},
            ("active", "enabled"),
        ),
        (
            ("active", "enabled"),
            {"state": "stopped", "startup_type": "disabled"},
            ("inactive", "masked"),
        ),
    ],
)
async def test_check_reports_the_difference(
    bench: Workbench,
    report_state,
    before: tuple[str, str],
    params: dict[str, object],
    after: tuple[str, str],
) -> None:
    report_state(*before)
    result = await bench.check("service", name="web", **params)
    expected = {(old, new) for old, new in zip(before, after, strict=True) if old != new}
    assert {(change.before, change.after) for change in result.changes} == expected


@pytest.mark.parametrize(
    ("current", "params"),
    [
        (("failed", "disabled"), {"state": "stopped"}),
        (("reloading", "enabled"), {"state": "running"}),
        (("inactive", "static"), {"startup_type": "manual"}),
        (("inactive", "indirect"), {"startup_type": "manual"}),
        (("inactive", "indirect"), {"startup_type": "automatic"}),
        (("inactive", "linked"), {"startup_type": "manual"}),
        (("failed", "masked"), {"state": "disabled"}),
        (("active", "enabled"), {"state": "running", "startup_type": "automatic"}),
        (("active", "generated"), {"state": "running"}),
        (("inactive", "masked"), {}),
    ],
)
async def test_satisfied_unit_costs_one_exec(
    bench: Workbench, report_state, current: tuple[str, str], params: dict[str, object]
) -> None:
    report_state(*current)
    result = await bench.check("service", name="web", **params)
    assert (result.needs_change, bench.target.exec_count) == (False, 1)


@pytest.mark.parametrize("current", ["active", "inactive"])
async def test_restarted_always_needs_a_change(
    bench: Workbench, report_state, current: str
) -> None:
    report_state(current, "enabled")
    (change,) = (await bench.check("service", name="web", state="restarted")).changes
    assert (change.before, change.after) == (
        current,
        "restarted" if current == "active" else "active",
    )
