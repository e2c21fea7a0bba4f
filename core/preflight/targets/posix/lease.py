"""Keep a target from starting a request that the controller has given up on.

A tunnel can hold a request and deliver it long after the connection was reported as lost. So each
request has a lease: a deadline on the target's own clock. A request that arrives later does not
start. The target reports that, and a controller that is still waiting sends a new deadline. A slow
line therefore costs a round trip, and never fails a request. See docs/internals/adr/0011.
"""

from __future__ import annotations

import asyncio
import math
import time
from contextlib import suppress

LEASE_S = 3.0
"""How long a request may travel before the target has to ask whether it is still wanted."""

# Deadlines are whole seconds, which every shell can compare. Reading /proc/uptime takes no process.
CLOCK = r"""
pf_read_clock() {
  { read -r pf_now pf_rest </proc/uptime || pf_now=$(date +%s); } 2>/dev/null
}
pf_is_late() {
  pf_read_clock
  [ "${pf_now%.*}" -ge "$1" ] 2>/dev/null
}
"""
"""Defines ``pf_read_clock``, which sets ``$pf_now``, and ``pf_is_late DEADLINE``.

Nothing is late if the deadline is empty, or the target has no clock.
"""


class TargetClock:
    """The controller's estimate of a target's clock.

    A reading is already old when it arrives, so the estimate is behind, and a deadline that is
    based on it passes early rather than late.
    """

    def __init__(self) -> None:
        self._offset_s: float | None = None

    def update(self, reading: str) -> None:
        """Take in a value of ``$pf_now`` that has just arrived. Anything else is ignored."""
        with suppress(ValueError):
            if math.isfinite(seconds := float(reading)):
                self._offset_s = seconds - time.monotonic()

    def deadline(self, local_s: float) -> str:
        """Return a deadline that has passed when ``time.monotonic()`` reaches ``local_s``."""
        return "" if self._offset_s is None else str(math.floor(local_s + self._offset_s))


class Lease:
    """The time within which one request may start. ``deadline`` is sent with the request."""

    def __init__(self, clock: TargetClock) -> None:
        self._clock = clock
        self._grant(LEASE_S)

    def renew(self) -> None:
        """Set a new deadline. The time doubles, so that it comes to exceed any round trip."""
        self._grant(2 * self._length_s)

    async def wait_until_expired(self) -> None:
        """Wait until the request can no longer start."""
        await asyncio.sleep(self._ends_at - time.monotonic())

    def _grant(self, length_s: float) -> None:
        self._length_s = length_s
        self._ends_at = time.monotonic() + length_s
        self.deadline = self._clock.deadline(self._ends_at)
