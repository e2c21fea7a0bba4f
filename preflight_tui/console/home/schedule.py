"""Decide when each machine is refreshed. Its rest depends only on its own last refresh.

Machines that are not visible rest longer, and only a few of them are at work or in their short
rest at a time. So a large fleet costs a slow line no more than a second page would. One that
hangs gives up its place after a minute.

Offline machines are listed first, so they tend to take the visible rows. With 200 offline machines,
a working machine can therefore wait more than five minutes for its refresh.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable

_HIDDEN_AT_ONCE = 24
_HIDDEN_REST_S = 300.0
_PATIENCE_S = 60.0


class Schedule:
    """The clocks of one kind of refresh: pictures or health."""

    def __init__(self, min_rest_s: float) -> None:
        self.busy: set[str] = set()
        self.min_rest_s = min_rest_s
        self._rests_until: dict[str, float] = {}
        self._began_at: dict[str, float] = {}
        self._hurried: set[str] = set()

    def due(self, names: Collection[str], visible: Collection[str], now: float) -> list[str]:
        """Return those of ``names`` whose turn it is, the visible ones first."""
        late_s = {n: now - self._rests_until.get(n, -math.inf) for n in names if n not in self.busy}
        rested = [name for name in late_s if late_s[name] >= 0]
        hanging = [name for name in self.busy if now - self._began_at[name] >= _PATIENCE_S]
        taken = len(set(names).difference(visible, rested, hanging))
        longer_s = _HIDDEN_REST_S - self.min_rest_s
        hidden = [name for name in rested if name not in visible and late_s[name] >= longer_s]
        hidden.sort(key=lambda name: -late_s[name])
        return [n for n in rested if n in visible] + hidden[: max(0, _HIDDEN_AT_ONCE - taken)]

    def begin(self, name: str, now: float) -> None:
        self.busy.add(name)
        self._began_at[name] = now
        self._hurried.discard(name)

    def end(self, name: str, now: float, rest_s: float = 0) -> None:
        self.busy.discard(name)
        if name not in self._hurried:
            self._rests_until[name] = now + max(self.min_rest_s, rest_s)

    def hurry(self, names: Iterable[str]) -> None:
        """Make machines due at once, or right after the refresh that is in progress."""
        for name in names:
            self._rests_until.pop(name, None)
            self._hurried.add(name)

    def resume(self, now: float) -> None:
        """End the short rests after an absence, which ``now`` may not have counted."""
        self._rests_until = {name: min(at, now) for name, at in self._rests_until.items()}
        self.hurry(self.busy)  # their answers are old already
