"""The task numbers in the matrix heading."""

from __future__ import annotations

import re

import pytest

from preflight_tui.console.panes.matrix import allocate_widths, column_numbers


@pytest.mark.parametrize("left", [0, 7, 85, 99, 129])
@pytest.mark.parametrize("width", [78, 118, 400])
def test_the_numbers_of_more_than_a_hundred_tasks_can_be_read(width: int, left: int) -> None:
    layout = allocate_widths(width, 9, 130, left)
    numbers = range(layout.first + 1, layout.first + layout.columns + 1)
    labels = list(re.finditer(r"\d+", column_numbers(numbers, layout.step)))
    assert layout.step == 1
    assert len(labels) >= layout.columns // 5
    assert [int(label[0]) for label in labels] == [numbers[label.start()] for label in labels]


def test_numbers_over_cells_that_are_two_wide_do_not_run_together() -> None:
    assert column_numbers(range(8, 13), 2) == " 8   10   "


@pytest.mark.parametrize(("tasks", "step"), [(1, 3), (2, 13), (3, 9), (4, 3)])
def test_a_few_tasks_have_room_for_names_at_80_columns(tasks: int, step: int) -> None:
    assert allocate_widths(78, 7, tasks, 0, has_names=True).step == step


@pytest.mark.parametrize(
    ("tasks", "status", "shown"),
    [(25, 52, 25), (35, 52, 35), (36, 52, 22), (60, 10, 51), (60, 200, 22), (40, 10, 40)],
)
def test_tasks_get_the_width_that_the_status_can_spare(tasks: int, status: int, shown: int) -> None:
    layout = allocate_widths(78, 12, tasks, 0, status=status)
    assert (layout.step, layout.columns) == (1, shown)
