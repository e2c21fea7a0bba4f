"""Show a failure's cause above the end of its output, if the cause has scrolled out of view.

```
err   ✗Error: Cannot find module 'left-pad'      the head
… +57  Node.js v20.20.2                          the end, after 57 skipped lines
result failed
```

The head only covers the first rows of a view that follows the end. The viewport knows nothing of
it, so no row moves when the operator scrolls or selects, and the head disappears.
"""

from __future__ import annotations

from typing import NamedTuple

from rich.segment import Segment
from rich.style import Style
from textual.strip import Strip

from preflight_tui.console.panes.output_line import KIND_CELLS
from preflight_tui.console.panes.output_state import Line, Y
from preflight_tui.console.panes.viewport import Position

_HEAD_SHARE = 3  # the head takes at most a third of the rows


class DisplayedRows(NamedTuple):
    """The line and the piece on each row. The first ``head`` rows have the cause."""

    positions: list[Position]
    head: int = 0

    @property
    def skipped(self) -> int:
        """The number of whole lines between the head and the end."""
        if not self.head:
            return 0
        return max(0, self.positions[self.head][0] - self.positions[0][0] - 1)

    def is_after_gap(self, y: Y) -> bool:
        return 0 < self.head == y


def with_cause(shown: list[Position], cause: Line, pieces: int) -> DisplayedRows:
    """Put a line that wraps to ``pieces`` rows above the end, unless its start is in view."""
    if not shown or shown[0] <= (cause, 0):
        return DisplayedRows(shown)
    head = min(pieces, len(shown) // _HEAD_SHARE)
    return DisplayedRows([*((cause, piece) for piece in range(head)), *shown[head:]], head)


def gap_label(skipped: int) -> str:
    """Return what stands in place of a line's kind after the gap."""
    label = f"… +{skipped}"
    return (label if skipped and len(label) < KIND_CELLS else "…").ljust(KIND_CELLS)


def with_gap(strip: Strip, margin: int, label: str, style: Style) -> Strip:
    """Replace the kind, which ends a row's margin of ``margin`` cells, with a label."""
    before = strip.crop(0, margin - KIND_CELLS)
    return Strip.join([before, Strip([Segment(label, style)]), strip.crop(margin)])
