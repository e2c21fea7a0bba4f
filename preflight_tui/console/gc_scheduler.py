"""Schedule full garbage collections for moments when the operator is not typing.

A full collection takes 60 ms or more. It cannot be disabled, because Textual's rendering creates
reference cycles.
"""

from __future__ import annotations

import gc

_QUIET_S = 0.5  # since the last key
_DUE = 3  # younger-generation collections since the last full one
_OVERDUE = 60  # at this count, collect even while the operator types

_NEVER = 1_000_000


def install() -> None:
    """Freeze the existing objects and disable automatic full collections."""
    gc.collect()
    gc.freeze()
    young, middle, _ = gc.get_threshold()
    gc.set_threshold(young, middle, _NEVER)


def collect_if_due(since_key_s: float) -> None:
    """Collect if it is due and input is idle, or if it is overdue."""
    young_count = gc.get_count()[2]
    if young_count >= _OVERDUE or (young_count >= _DUE and since_key_s >= _QUIET_S):
        gc.collect()
