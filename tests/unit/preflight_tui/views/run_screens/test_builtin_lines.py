"""A built-in action has one line, which must be true of all its steps."""

import pytest
from msgspec.structs import replace

from preflight.events import (
    Change,
    Outlook,
    PlannedAction,
    PlannedTask,
    TargetStarted,
    TaskFinished,
    TaskStarted,
)
from preflight_tui.views.run_screens.detail import no_output_message
from tests.support.report_forms import as_review, store_of, whole_run

ACTION = PlannedAction(key="web", name="Browser", uses="preflight/x")
KEYS = ["first", "web/one", "web/two"]


def started(machine):
    tasks = [PlannedTask(key=key, name=key, module="file") for key in KEYS]
    return TargetStarted(target=machine, transport="ssh", actions=[ACTION], tasks=tasks)


def ran(machine, index, status):
    task = {
        "target": machine,
        "task": KEYS[index],
        "name": KEYS[index],
        "index": index,
        "module": "file",
    }
    changes = [Change(path=f"/{index}", before="old\n", after="new\n")] * (status == "changed")
    return [
        TaskStarted(phase="check", **task),
        TaskFinished(
            status=status, changes=changes, difference=str(index) if changes else "", **task
        ),
    ]


@pytest.mark.parametrize(
    ("statuses", "message"),
    [
        ("ok", "Not started yet."),
        ("ok ok", "No change so far."),
        ("ok ok ok", "No step needed a change."),
        ("ok ok changed", "No output."),
    ],
)
def test_action_without_output_says_how_far_it_has_come(statuses, message):
    events = [whole_run(["a"], [])[0], started("a")]
    for index, status in enumerate(statuses.split()):
        events += ran("a", index, status)
    assert no_output_message(store_of(events), 0, 2) == message


def test_review_names_the_machine_that_has_only_a_conditional_step():
    machines = [f"kiosk-{number}" for number in range(8)]
    events = [*map(started, machines)]
    for machine in machines[1:]:
        events += ran(machine, 1, "changed")
    start, end = ran("kiosk-0", 2, "ok")
    events += [start, replace(end, difference="later", outlook=Outlook(waits_for=["first"]))]
    assert "all but kiosk-0" in as_review(whole_run(machines, events)).splitlines()[0]
