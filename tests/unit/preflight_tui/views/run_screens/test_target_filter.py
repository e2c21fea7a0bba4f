"""The target filter."""

from __future__ import annotations

import pytest

from preflight.events import (
    Event,
    PlannedTask,
    RunStarted,
    TargetInfo,
    TargetReady,
    TargetStarted,
    TargetUnreachableEvent,
    TaskFinished,
)
from preflight_tui.views.run_screens.target_filter import matching_rows
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock

NAMES = ["lobby-1", "hall-1", "hall-2", "far-1"]
TASKS = [
    PlannedTask(key="t1", name="copy films", module="file"),
    PlannedTask(key="t2", name="restart player", module="shell"),
]


@pytest.fixture
def store() -> Store:
    """Return a run on four targets, the last of which is unreachable."""
    store = Store(EngineClock())
    events: list[Event] = [
        RunStarted(mode="apply", playbook="site", path="site.yml", targets=NAMES, version="1")
    ]
    groups = {"hall-1": ["upstairs"], "hall-2": ["Upstairs", "loud"], "far-1": ["upstairs-east"]}
    for name in NAMES:
        transport = "winrm" if name == "far-1" else "ssh"
        events.append(
            TargetStarted(
                target=name, transport=transport, groups=groups.get(name, []), tasks=TASKS
            )
        )
    system = TargetInfo(family="windows", name="Windows 11", runtime_kind="windows-powershell")
    events += [
        TargetReady(target="hall-1", info=system),
        TargetReady(target="hall-2", info=TargetInfo(family="debian", name="Debian")),
        TargetUnreachableEvent(target="far-1", reason="timeout"),
    ]
    endings = [("hall-1", "t1", "changed"), ("hall-1", "t2", "failed"), ("hall-2", "t1", "failed")]
    for name, task, status in endings:
        events.append(
            TaskFinished(target=name, task=task, name="", module="", status=status, elapsed_ms=1)
        )
    for event in events:
        store.update(event)
    return store


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ("", NAMES),
        ("failed", ["hall-1", "hall-2", "far-1"]),
        ("changed", ["hall-1"]),
        ("failed !changed", ["hall-2", "far-1"]),
        ("group:upstairs", ["hall-1", "hall-2"]),
        ("os:windows", ["hall-1", "far-1"]),
        ("HALL", []),
        ("Failed", ["hall-1", "hall-2", "far-1"]),
        ("hall failed", ["hall-1", "hall-2"]),
        ("player failed", ["hall-1", "far-1"]),
        ("player failed !unreachable", ["hall-1"]),
        ("films !hall", ["lobby-1", "far-1"]),
        ("waiting", ["lobby-1", "hall-2"]),
        ("group:none", []),
        ("!group:upstairs", ["lobby-1", "far-1"]),
    ],
)
def test_query_selects_targets(store: Store, text: str, names: list[str]) -> None:
    assert [store.grid.rows[row].name for row in matching_rows(store, text)] == names
