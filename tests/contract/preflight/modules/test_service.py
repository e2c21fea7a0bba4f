"""How ``service`` interprets each unit state. Changes are tested in ``tests/e2e/vm``."""

from __future__ import annotations

import pytest

from preflight.errors import ModuleError, Reason
from preflight.interfaces.effects import CHANGES_ANYTHING
from tests.support.modules import Workbench
from tests.support.stub_programs import first_on_path, write_program


@pytest.fixture
def report_state(tmp_path, monkeypatch):
    """Return a function that makes ``systemctl`` report a fixed state and ignore all commands."""
    first_on_path(tmp_path, monkeypatch)

    def report(active, enabled, load="loaded"):
        properties = f"Id=web.service LoadState={load} ActiveState={active} UnitFileState={enabled}"
        write_program(tmp_path / "systemctl", f"[ $1 != show ] || printf '%s\\n' {properties}")

    return report


async def test_manual_keeps_the_wording_that_stored_reviews_have_hashed(bench, report_state):
    report_state("active", "enabled")
    result = await bench.check("service", name="web", startup_type="manual")
    assert result.message == "web: enabled → manual"
    changes, message = result.as_reviewed
    assert (changes[0].after, message) == ("disabled", "web: enabled → disabled")


async def test_change_without_effect_fails_verification(bench, report_state):
    report_state("active", "disabled")
    with pytest.raises(ModuleError, match=r"web \(startup\) is disabled, expected enabled"):
        await bench.apply("service", name="web", startup_type="automatic")


@pytest.mark.parametrize(
    ("current", "params", "message"),
    [
        (("inactive", "static"), {"startup_type": "automatic"}, "no .Install. section"),
        (("active", "generated"), {"startup_type": "automatic"}, "configuration that creates it"),
        (("active", "generated"), {"startup_type": "manual"}, "configuration that creates it"),
        (("active", "transient"), {"startup_type": "automatic"}, "configuration that creates it"),
        (("active", ""), {"startup_type": "automatic"}, "no unit file"),
        (("inactive", "masked"), {"state": "running"}, "is masked: set startup_type"),
    ],
)
async def test_check_refuses_unreachable_states(
    bench: Workbench,
    report_state,
    current: tuple[str, str],
    params: dict[str, object],
    message: str,
) -> None:
    report_state(*current)
    with pytest.raises(ModuleError, match=message) as caught:
        await bench.check("service", name="web", **params)
    assert caught.value.reason is Reason.MODULE_ERROR


async def test_stopping_a_missing_unit_is_ok_unless_a_task_may_install_it(bench, report_state):
    report_state("inactive", "", "not-found")
    result = await bench.check("service", name="web", state="stopped")
    assert (result.needs_change, result.message, bench.lines) == (False, "web does not exist", [])
    bench.change_context(unapplied=[CHANGES_ANYTHING])
    with pytest.raises(ModuleError, match="not found"):  # which a dry run shows as waiting
        await bench.check("service", name="web", state="stopped")


async def test_requires_running_systemd(bench: Workbench, report_state) -> None:
    error = "System has not been booted with systemd as init system (PID 1)."
    write_program(bench.folder / "systemctl", f"echo '{error}' >&2; exit 1")
    with pytest.raises(ModuleError, match="has not been booted with systemd") as caught:
        await bench.check("service", name="web", state="running")
    assert caught.value.reason is Reason.MISSING_PREREQUISITE


async def test_requires_systemctl(bench: Workbench, monkeypatch: pytest.MonkeyPatch) -> None:
    (bench.folder / "sh").symlink_to("/bin/sh")
    monkeypatch.setenv("PATH", str(bench.folder))
    with pytest.raises(ModuleError, match="systemctl not found on the target") as caught:
        await bench.check("service", name="web", state="running")
    assert caught.value.reason is Reason.MISSING_PREREQUISITE


@pytest.mark.parametrize(
    ("args", "message"),
    [
        ({}, "'name' is missing"),
        ({"name": "-web"}, "must be the name of a unit"),
        ({"name": "a b"}, "must be the name of a unit"),
        ({"name": "a$(id)"}, "must be the name of a unit"),
        ({"name": "w", "state": "sideways"}, "state"),
        ({"name": "w", "state": "running", "startup_type": "disabled"}, "contradict"),
        ({"name": "w", "state": "disabled", "startup_type": "manual"}, "contradict"),
    ],
)
async def test_rejects_invalid_params(
    bench: Workbench, args: dict[str, object], message: str
) -> None:
    bench.target.forbidden = True
    with pytest.raises(ModuleError, match=message) as caught:
        await bench.check("service", **args)
    assert caught.value.reason is Reason.INVALID_PARAMS
