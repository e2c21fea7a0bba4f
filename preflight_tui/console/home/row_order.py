"""Sort the list, by default with the worst targets first. The cursor moves with its target.

The cursor initially stays on the worst target. Once the operator selects a target or acts on it,
the cursor follows that target when the order changes. The thumbnail wall behaves in the same way.
"""

from __future__ import annotations

from collections.abc import Sequence

from preflight.records.columns import WORST_FIRST, Columns
from preflight.status.answers import Configuration, condition_of, configuration_of
from preflight.status.targets import TargetStatus
from preflight_tui.views.status import fleet
from preflight_tui.views.status.fact_columns import sorted_by

_PASSING = (Configuration.RUNNING, Configuration.LOADING)


class RowOrder:
    """Sorts the rows each time that something is learnt."""

    def __init__(self) -> None:
        self._ranks: dict[str, tuple[int, ...]] = {}

    def arrange(self, targets: Sequence[TargetStatus], columns: Columns) -> list[TargetStatus]:
        """Return the targets in the order that the operator has chosen."""
        if columns.order in columns.facts:
            return sorted_by(targets, columns.order, is_descending=columns.is_descending)
        return self._worst_first(targets) if columns.order == WORST_FIRST else list(targets)

    def _worst_first(self, targets: Sequence[TargetStatus]) -> list[TargetStatus]:
        """A target that is in a run keeps its rank until that ends."""
        for status in targets:
            name = status.host.name
            is_passing = name in self._ranks and configuration_of(status) in _PASSING
            if not is_passing or condition_of(status).is_down:
                self._ranks[name] = fleet.urgency(status)
        return sorted(targets, key=lambda status: self._ranks[status.host.name])
