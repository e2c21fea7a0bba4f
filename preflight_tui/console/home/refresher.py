"""Run the rounds of :mod:`.schedule` for home and the wall, and notice when the console was away.

Each round is a short-lived command. It reads the project and logs in anew, so an edit or a reboot
needs no handling here.
"""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable, Collection, Sequence
from functools import partial

from textual.dom import DOMNode
from textual.worker import Worker

from preflight_tui.console.home.schedule import Lane, Round, Schedule

GROUP = "live"
_ABSENCE_S = 6.0  # over two of home's ticks


class Refresher:
    """Home and the wall share the schedule of ``health``, so no machine is checked by both."""

    def __init__(self, on_absence: Callable[[], None]) -> None:
        self._on_absence = on_absence
        self.clock = time.monotonic
        self.time_of_day = time.time  # unlike ``clock``, it goes on while a laptop sleeps
        self.pictures, self.health = Schedule(10), Schedule(30)
        self._awake_at = self.time_of_day()
        self._workers: dict[Round, Worker[None]] = {}

    def notice_absence(self) -> None:
        """Call this at every tick. A shell, an editor, Ctrl-Z and sleep all stop the ticks."""
        before, self._awake_at = self._awake_at, self.time_of_day()
        if (absence_s := self._awake_at - before) > _ABSENCE_S:
            self.pictures.resume(absence_s)
            self.health.resume(absence_s)
            self._on_absence()

    def _drop_cancelled(self, schedule: Schedule) -> None:
        """A worker that is cancelled before its start cannot clean up after itself."""
        for cancelled in [each for each in schedule.running if self._workers[each].is_cancelled]:
            schedule.running.remove(cancelled)
            del self._workers[cancelled]

    def start_due(
        self,
        schedule: Schedule,
        work: Callable[[list[str]], Awaitable[None]],
        owner: DOMNode,
        *,
        names: Sequence[str],
        visible: Collection[str],
        failing: Callable[[], set[str]],
    ) -> None:
        """Start ``work`` for those of ``names`` that are due. Closing ``owner`` cancels it."""

        async def run(begun: Round) -> None:
            await work(begun.names)
            self.notice_absence()  # a round can end before the first tick after an absence
            if self._workers.pop(begun, None):
                has_failure = not (failed | failing()).isdisjoint(begun.names)
                schedule.end(begun, self.clock(), has_failure=has_failure)

        self._drop_cancelled(schedule)
        failed = failing()
        lanes: dict[Lane, list[str]] = {"working": [], "failing": []}
        for name in names:
            lanes["failing" if name in failed else "working"].append(name)
        for lane, among in lanes.items():
            if begun := schedule.begin(lane, among, visible, self.clock()):
                self._workers[begun] = owner.run_worker(partial(run, begun), group=GROUP)
