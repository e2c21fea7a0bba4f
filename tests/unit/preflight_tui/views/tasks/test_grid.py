"""The grid's column order when targets have different plans."""

from __future__ import annotations

import pytest

from preflight.events import TargetStarted
from preflight_tui.demo.scene import Scene
from preflight_tui.views.tasks.grid import Grid
from preflight_tui.views.tasks.states import State
from tests.unit.preflight_tui.views.ci.test_store import store_from

NAMES = ["folder", "slides", "player", "copy", "restart"]


def retried(plans: dict[str, str]) -> Grid:
    """Start a run in which each target has the task numbers listed in ``plans``."""
    scene = Scene()
    scene.start(list(plans), [(name, "shell") for name in NAMES])
    for target, numbers in plans.items():
        tasks = [scene.tasks[int(number) - 1] for number in numbers]
        scene.emit(TargetStarted(target=target, transport="ssh", tasks=tasks))
    return store_from(scene.lines).grid


@pytest.mark.parametrize(
    "plans",
    [
        {"a": "12345", "b": "12345"},
        {"a": "5", "b": "45", "c": "12345"},
        {"a": "345", "b": "5", "c": "12345", "d": "45"},
        {"a": "135", "b": "2345"},
    ],
)
def test_columns_are_in_the_order_of_the_playbook(plans: dict[str, str]) -> None:
    grid = retried(plans)
    assert [column.name for column in grid.columns] == NAMES
    for row, numbers in enumerate(plans.values()):
        expected = [str(number) in numbers for number in range(1, 6)]
        assert [state == State.PENDING for state in grid.cells[row]] == expected
    for state in State:
        assert grid.counts[state] == sum(cells.count(state) for cells in grid.cells)


def test_details_move_with_their_column() -> None:
    scene = Scene()
    scene.start(["a", "b"], [(name, "shell") for name in NAMES])
    scene.emit(TargetStarted(target="a", transport="ssh", tasks=scene.tasks[4:]))
    scene.run("a", 4, "failed")
    scene.emit(TargetStarted(target="b", transport="ssh", tasks=scene.tasks[3:]))
    scene.run("b", 3, "changed")
    grid = store_from(scene.lines).grid
    assert grid.state(0, 1) is State.FAILED
    assert grid.details[0, 1].status == "failed"
    assert grid.details[1, 0].status == "changed"
    assert [row.latest for row in grid.rows] == [1, 0]


def test_unreachable_target_is_marked_at_its_first_planned_task() -> None:
    scene = Scene()
    scene.start(["a", "b"], [(name, "shell") for name in NAMES])
    scene.emit(TargetStarted(target="a", transport="ssh", tasks=scene.tasks))
    scene.emit(TargetStarted(target="b", transport="ssh", tasks=scene.tasks[3:]))
    scene.unreachable("b", "timeout", 1.0)
    grid = store_from(scene.lines).grid
    assert list(grid.cells[1]) == [*[State.ABSENT] * 3, State.UNREACHABLE, State.SKIPPED]
    assert grid.counts[State.UNREACHABLE] == 1
