"""Decide which screens the wall captures next, and when.

Screens are captured in rounds. The rest after a round is four times as long as the round took, so
a slow line is left alone for most of the time. A round has the visible screens and a few others,
so that a blank screen on another page is found too.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Sequence

_REST_FACTOR = 4
_HIDDEN_PER_ROUND = 24
_HIDDEN_REST_S = 300.0


class Rounds:
    """A series of rounds, one at a time. ``tried_at`` has the time of each target's last one.

    A target that is removed from it is due at once, or right after a round that is in progress.
    """

    def __init__(self, min_rest_s: float, tried_at: dict[str, float]) -> None:
        self.running: list[str] = []
        self.rest_s = min_rest_s
        self._min_rest_s = min_rest_s
        self._tried_at = tried_at
        self._began_at = 0.0
        self._rests_until = 0.0

    def begin(self, names: Sequence[str], visible: Collection[str], now: float) -> list[str]:
        """Begin a round if one is due, and return its targets. An untried tile is due at once."""
        if self.running:
            return []
        waited = {name: now - self._tried_at.get(name, -math.inf) for name in names}
        shown = [name for name in names if name in visible and waited[name] >= self._min_rest_s]
        if now < self._rests_until:
            self.running = [name for name in shown if name not in self._tried_at]
        else:
            hidden = [n for n in names if n not in visible and waited[n] >= _HIDDEN_REST_S]
            hidden.sort(key=lambda name: -waited[name])
            self.running = shown + hidden[:_HIDDEN_PER_ROUND]
        self._began_at = now
        self._tried_at.update(dict.fromkeys(self.running, now))
        return self.running

    def end(self, now: float, rest_s: float | None = None) -> None:
        """End the round, and begin the rest, which by default depends on the round's length."""
        self._tried_at.update({name: now for name in self.running if name in self._tried_at})
        self.rest_s = rest_s or max(self._min_rest_s, (now - self._began_at) * _REST_FACTOR)
        self.running, self._rests_until = [], max(self._rests_until, now + self.rest_s)
