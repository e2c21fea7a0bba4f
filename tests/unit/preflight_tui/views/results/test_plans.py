"""Targets share a plan, and keep their own names of its tasks."""

from preflight.events import Event, PlannedAction, PlannedTask, TargetStarted, TaskStarted
from preflight_tui.views.results.plans import Plans


def plans_of(**task_names: str) -> Plans:
    plans = Plans()
    action = PlannedAction(key="kiosk", name="Set up", uses="./kiosk")
    for target, name in task_names.items():
        task = PlannedTask(key="kiosk/greet", name=name, module="shell")
        plans(TargetStarted(target=target, transport="ssh", tasks=[task], actions=[action]))
    return plans


def test_targets_with_the_same_tasks_share_one_plan() -> None:
    plans = plans_of(a="Greet", b="Wave", c="Greet")
    assert plans.of("a") is plans.of("c")
    assert plans.task_name(Event(target="b", task="kiosk/greet")) == "Set up: Wave"


def test_a_rendered_name_stays_with_its_target() -> None:
    plans = plans_of(a="Greet {{ who }}", b="Greet {{ who }}")
    started = TaskStarted(
        target="a", task="kiosk/greet", name="Greet Ann", module="shell", index=0, phase="apply"
    )
    plans(started)
    assert plans.task_name(started) == "Set up: Greet Ann"
    assert plans.task_name(Event(target="b", task="kiosk/greet")) == "Set up: Greet {{ who }}"
