"""Where the panes of the run screen go. The matrix has the whole width, and the rows it needs.

```
 many targets       few tasks          many tasks         a narrow terminal
 matrix             matrix             matrix             matrix
 matrix             tasks | detail     tasks | detail     tasks
 detail | output    output             tasks | output     output
```

All sizes include the border. A pane without a region is hidden.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from textual.geometry import Region, Size

_NARROW = 100  # a terminal width
_TASKS_WIDTH = 62
_DETAIL_HEIGHT = 8
_OUTPUT_HEIGHT = 8  # what the other panes leave at least, if the terminal allows
_MIN_MATRIX_HEIGHT = 6
_MIN_TASKS_HEIGHT = 5  # a shorter list is hidden


class Needs(NamedTuple):
    """The heights at which the panes show everything. That of the details depends on the width."""

    matrix: int
    detail: Callable[[int], int]
    tasks: int


def arrange(size: Size, needs: Needs, *, is_reading: bool = False) -> dict[str, Region]:
    """Return each visible pane's region, by its ID. ``is_reading`` makes room for the output."""
    least = _OUTPUT_HEIGHT if size.width < _NARROW else _DETAIL_HEIGHT + 1
    below = max(least, size.height * 2 // 3 if is_reading else size.height // 4)
    height = min(needs.matrix, max(_MIN_MATRIX_HEIGHT, size.height - below))
    matrix, rest = size.region.split_horizontal(height)
    if size.width < _NARROW:
        return {"matrix": matrix} | _stacked(rest, needs, size.height // 2 - height)
    return {"matrix": matrix} | _side_by_side(rest, needs)


def _stacked(area: Region, needs: Needs, spare: int) -> dict[str, Region]:
    if not needs.tasks or spare < min(_MIN_TASKS_HEIGHT, needs.tasks):
        return {"output": area}
    tasks, output = area.split_horizontal(min(spare, needs.tasks))
    return {"tasks": tasks, "output": output}


def _side_by_side(area: Region, needs: Needs) -> dict[str, Region]:
    if area.height < _DETAIL_HEIGHT + _OUTPUT_HEIGHT:
        detail, output = area.split_vertical(area.width * 9 // 20)
        return {"detail": detail, "output": output}
    if not needs.tasks:
        height = max(_DETAIL_HEIGHT, min(needs.detail(area.width), area.height // 2))
        detail, output = area.split_horizontal(height)
        return {"detail": detail, "output": output}
    left, half = min(_TASKS_WIDTH, area.width // 2), area.height // 2
    height = max(_DETAIL_HEIGHT, min(needs.detail(area.width - left), half))
    if needs.tasks <= half:
        top, output = area.split_horizontal(max(height, needs.tasks))
        tasks, detail = top.split_vertical(left)
    else:
        tasks, right = area.split_vertical(left)
        detail, output = right.split_horizontal(height)
    return {"tasks": tasks, "detail": detail, "output": output}
