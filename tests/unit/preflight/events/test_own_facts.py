"""Masking leaves names, times and IDs alone, but not the free text beside them."""

from __future__ import annotations

import pytest

from preflight.events import types as t
from preflight.events.bus import Bus

NAME, AT, ID = "kiosk-1", "2027-01-01T10:00:00Z", "20270101-100000-34a0"
NAMES, DIGESTS = [NAME], {"a": "ab2027cd"}
APPLIED = t.LastChange(commit="ab2027c", at=AT, playbook="kiosk.yml", run_id=ID)
ADVICE = "add -t '!kiosk-1' to the same apply"
FACTS = [
    t.RunStarted(
        mode="check",
        playbook="",
        path="kiosk.yml",
        targets=NAMES,
        version="",
        retry_of=ID,
        halted_at=NAMES,
        plugin_digests=DIGESTS,
    ),
    t.TargetStarted(
        transport="local",
        address="",
        groups=["kiosks"],
        tasks=[t.PlannedTask(key=NAME, name="", module="", on_change=NAMES)],
    ),
    t.TargetReady(info=t.TargetInfo(), last_change=APPLIED),
    t.TaskFinished(
        status="ok",
        difference=ID,
        given=DIGESTS,
        found=DIGESTS,
        secrets=["kiosk_login"],
        basis=t.Basis(task=ID, login=ID, variables=ID, sources=ID),
        outlook=t.Outlook(waits_for=NAMES, builds_on=NAMES, needs=NAMES),
    ),
    t.HealthChecked(phase="soak", verdict="unknown", changed_by=ID),
    t.HealthChecked(
        phase="after",
        verdict="healthy",
        checks=[t.CheckOutcome(key=NAME, name="", verdict="healthy", digest=ID)],
    ),
    t.TargetFinished(
        status="ok",
        counts=t.Counts(),
        health_digest=ID,
        noted_halts=t.NotedHalts(broken_at={NAME: AT}, passed_at=AT),
        halts=[t.HaltNotice(kind="held", broke=NAME, applied=APPLIED, flags=["--waves", NAME])],
    ),
    t.RolloutPlanned(
        waves=[t.PlannedWave(name="kiosks", kind="group", targets=NAMES, passed=NAMES)],
        in_order=NAMES,
        offline=NAMES,
    ),
    t.WaveChanged(wave=1, name="kiosks", state="running", targets=NAMES),
    t.RolloutChanged(state="halted", wave=1, waits_for=NAMES),
    t.CancelRequested(path=NAME, by="operator"),
    t.Diagnostic(level="warning", code="broken_target_absent", summary=ADVICE),
]


def masked(event):
    bus = Bus()
    bus.hide("kiosk")
    bus.hide("2027")
    return bus.masked(event)


@pytest.mark.parametrize("event", FACTS, ids=lambda event: type(event).__name__)
def test_names_times_and_ids_are_not_masked(event):
    assert masked(event) == event


def test_reason_of_a_halt_is_masked_up_to_its_advice():
    halt = t.RolloutChanged(state="halted", wave=1, reason=f"PIN 2027; {ADVICE}", advice=ADVICE)
    assert masked(masked(halt)).reason == f"PIN ******; {ADVICE}"  # a report masks again


def test_text_that_only_looks_like_our_advice_is_masked():
    assert "kiosk" not in masked(t.RolloutChanged(state="halted", wave=1, reason=ADVICE)).reason
    assert "kiosk" not in masked(t.Diagnostic(level="warning", summary=ADVICE)).summary
