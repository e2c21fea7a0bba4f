"""The kit reports exactly the fault injected into an otherwise correct plugin."""

from __future__ import annotations

import threading
from pathlib import Path

import pytest

from preflight.plugins.verify import driver
from preflight.plugins.verify.kit import Subject
from preflight.plugins.verify.report import summary
from preflight.plugins.verify.requirements import BY_ID, REQUIREMENTS
from preflight.plugins.verify.runner import Verdict, verify
from preflight.plugins.verify.scenarios import SCENARIOS
from preflight.plugins.verify.targets import KitTarget, LocalTarget, MemoryTarget
from tests.support.fast_clock import Clock, fast_forward_idle_timeouts
from tests.support.faulty_plugin import FAULTS, PARAMS, SHEBANG, write_faulty_plugin
from tests.support.forked import fork_scripts


@pytest.fixture(autouse=True)
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    return fast_forward_idle_timeouts(monkeypatch)


@pytest.fixture(autouse=True)
def forked(monkeypatch: pytest.MonkeyPatch) -> None:
    fork_scripts(monkeypatch, SHEBANG, "raw_plugin")


def run_kit(
    path: Path, params: dict[str, object] | None = PARAMS, target: KitTarget | None = None
) -> dict[str, Verdict]:
    subject = Subject(
        command=[str(path)],
        name="demo",
        environment={},
        params=params,
        target=target or MemoryTarget(),
    )
    return {verdict.requirement.id: verdict for verdict in verify(subject, SCENARIOS)}


def ids_with(verdicts: dict[str, Verdict], status: str) -> list[str]:
    return [id for id, verdict in verdicts.items() if verdict.status == status]


@pytest.mark.full_for("answers twice", "prints", "output after the result")
@pytest.mark.full_except(
    "a check that writes",
    "answers twice",
    "batch results differ",
    "ignores a cancel at a later operation",
    "never converges",
    "output after the result",
    "prints",
    "wrong version",
)
@pytest.mark.parametrize("fault", FAULTS)
def test_reports_only_the_injected_fault(fault: str, tmp_path: Path) -> None:
    verdicts = run_kit(write_faulty_plugin(tmp_path, fault))
    assert ids_with(verdicts, "failed") == [FAULTS[fault]]
    failure = verdicts[FAULTS[fault]]
    assert failure.seen
    if fault == "ignores a cancel at a later operation":
        assert '"cleanup": true' in failure.seen
    needs_no_frames = FAULTS[fault] in ("V2-HS-02", "V2-HS-03", "V2-HS-04", "V2-SC-01")
    assert failure.frames or needs_no_frames or FAULTS[fault] == "V2-SC-02"


def test_abort_leaves_no_process(tmp_path: Path) -> None:
    path = write_faulty_plugin(tmp_path)
    subject = Subject(command=[str(path)], name="demo", environment={}, params=PARAMS)

    def interrupt(verdict: Verdict) -> None:
        if verdict.requirement.id == "V2-HS-05":  # other scenarios are running by now
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        verify(subject, SCENARIOS, on_verdict=interrupt)
    assert not driver._started
    assert not [verdict for verdict in threading.enumerate() if "ThreadPool" in verdict.name]


def test_unspecified_behaviour_is_not_a_failure(tmp_path: Path) -> None:
    verdicts = run_kit(write_faulty_plugin(tmp_path, "base protocol only"))
    assert ids_with(verdicts, "failed") == []
    assert 'add "preflight-tui/params-schema"' in verdicts["V2-HS-04"].seen
    assert verdicts["V2-ID-02"].status == verdicts["V2-FR-05"].status == "n/a"
    assert verdicts["V2-CO-02"].status == verdicts["V2-KO-01"].status == "passed"


def test_timeout_with_generated_params_is_not_a_failure(tmp_path: Path) -> None:
    verdicts = run_kit(write_faulty_plugin(tmp_path, "never answers a check"), None)
    assert ids_with(verdicts, "failed") == []
    assert verdicts["V2-OR-06"].seen.startswith("no response to check within 10 s: ")
    assert verdicts["V2-OR-06"].seen.endswith("specify --params")


def test_unresettable_target_is_skipped_with_a_hint(
    tmp_path: Path,
) -> None:
    path, folder = write_faulty_plugin(tmp_path), tmp_path / "folder"
    last: list[str] = []
    for reset in ("", f"rm -rf {folder}"):
        subject = Subject(
            command=[str(path)],
            name="demo",
            environment={},
            params={"folder": str(folder)},
            target=LocalTarget(reset),
        )
        last.append(summary(verify(subject, SCENARIOS)))
    assert (
        "; its effect on the target was not tested: check finds nothing to do: specify --reset"
        in last[0]
    )
    assert "not tested" not in last[1]


def test_rejected_params_are_reported_once(tmp_path: Path) -> None:
    verdicts = run_kit(write_faulty_plugin(tmp_path), {"wrong": 1})
    assert ids_with(verdicts, "failed") == ["V2-SC-02", "V2-IM-01"]
    assert "folder is needed" in verdicts["V2-IM-01"].seen


def test_non_plugin_fails_only_the_handshake(
    tmp_path: Path,
) -> None:
    path = tmp_path / "preflight-plugin-demo"
    path.write_text("#!/bin/sh\necho boom >&2\nexit 3\n", encoding="ascii")
    path.chmod(0o755)
    verdicts = run_kit(path)
    assert ids_with(verdicts, "failed") == ["V2-HS-01"]
    assert "status 3" in verdicts["V2-HS-01"].seen
    assert "boom" in verdicts["V2-HS-01"].seen
    assert ids_with(verdicts, "passed") == []


def test_every_scenario_has_a_requirement() -> None:
    assert set(SCENARIOS) <= set(BY_ID)
    monitored = {"V2-OR-03", "V2-FR-01", "V2-ID-03", "V2-SO-01"}
    assert {verdict.id for verdict in REQUIREMENTS} - set(SCENARIOS) == monitored
    assert len(BY_ID) == len(REQUIREMENTS)
    assert {id for verdict in REQUIREMENTS for id in verdict.after} <= set(BY_ID)
