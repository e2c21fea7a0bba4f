from msgspec.structs import replace

from preflight.events import (
    Counts,
    HealthChecked,
    HealthStarted,
    PlannedTask,
    RunStarted,
    TargetFinished,
    TargetInfo,
    TargetReady,
    TargetStarted,
    TaskFinished,
)
from preflight_tui.views.run_screens.summary import find_problems
from preflight_tui.views.run_screens.target_filter import matching_rows
from preflight_tui.views.run_screens.unfinished import by_row
from preflight_tui.views.store import Store
from preflight_tui.views.text.clock import EngineClock
from preflight_tui.views.text.parts import text_of

TASK = PlannedTask(key="page", name="Page", module="file")
CHECK = PlannedTask(key="health:screen", name="Screen", module="screen")
EVENTS = [
    replace(event, seq=seq, target="lobby" * (seq > 1), ts="2026-03-02T08:15:00.000000Z")
    for seq, event in enumerate(
        [
            RunStarted(mode="apply", playbook="site", path="s.yml", targets=["lobby"], version=""),
            TargetStarted(transport="ssh", tasks=[TASK], health=[CHECK]),
            TargetReady(info=TargetInfo()),
            TaskFinished(task="page", status="changed"),
            HealthStarted(phase="after"),
            HealthChecked(phase="after", verdict="unhealthy", reason="Screen: blank"),
            TargetFinished(status="failed", counts=Counts(changed=1), reason="unhealthy"),
        ],
        1,
    )
]


def test_an_unhealthy_target_is_a_problem_that_can_be_retried():
    store = Store(EngineClock())
    for event in EVENTS:
        store.update(event)
    (problem,) = find_problems(store)
    assert text_of(problem.parts) == "✗ lobby  Unhealthy  Screen: blank"
    assert (matching_rows(store, "failed"), by_row(store)) == ([0], {0: []})
