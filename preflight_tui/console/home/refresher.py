"""Run the rounds of :mod:`.schedule` for home and the wall, and notice when the console was away.

Each round is a short-lived command. It reads the project and logs in anew, so an edit or a reboot
needs no handling here.
"""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable, Collection, Mapping
from functools import partial
from typing import NamedTuple

from textual.dom import DOMNode
from textual.worker import Worker

from preflight.status.targets import TargetStatus
from preflight_tui.console.home.schedule import Lane, Round, Schedule

GROUP = "live"
_ABSENCE_S = 6.0  # over two of home's ticks


class Known(NamedTuple):
    """A machine's status, and the last result of the kind of refresh in question."""

    status: TargetStatus
    result: object

    def is_answer_since(self, before: Known) -> bool:
        """A result counts once its login is recorded too, or a refused one could be repeated."""
        has_contact = self.status.sighting.checked_at != before.status.sighting.checked_at
        return has_contact and (self.result != before.result or self.status.contact == "down")


class _Work(NamedTuple):
    worker: Worker[None]
    known_at_start: Mapping[str, Known]


class Refresher:
    """Home and the wall share the schedule of ``health``, so no machine is checked by both."""

    def __init__(self, on_absence: Callable[[], None]) -> None:
        self._on_absence = on_absence
        self.clock = time.monotonic
        self.time_of_day = time.time  # unlike ``clock``, it goes on while a laptop sleeps
        self.pictures, self.health = Schedule(10), Schedule(30)
        self._awake_at = self.time_of_day()
        self._work: dict[Round, _Work] = {}

    def notice_absence(self) -> None:
        """Call this at every tick. A shell, an editor, Ctrl-Z and sleep all stop the ticks."""
        before, self._awake_at = self._awake_at, self.time_of_day()
        if (absence_s := self._awake_at - before) > _ABSENCE_S:
            self.pictures.resume(absence_s)
            self.health.resume(absence_s)
            self._on_absence()

    def _follow_rounds(self, schedule: Schedule, known: Mapping[str, Known]) -> None:
        for each in [*schedule.running]:
            worker, before = self._work[each]
            if worker.is_cancelled:  # perhaps before its start, so it cannot clean up after itself
                schedule.running.remove(each)
                del self._work[each]
            else:
                names = known.keys() & each.names
                answered = {name for name in names if known[name].is_answer_since(before[name])}
                schedule.note_answers(each, answered, self.clock())

    def start_due(
        self,
        schedule: Schedule,
        work: Callable[[list[str]], Awaitable[None]],
        owner: DOMNode,
        *,
        known: Mapping[str, Known],
        visible: Collection[str],
        failing: Callable[[], set[str]],
    ) -> None:
        """Start ``work`` for those of ``known`` that are due. Closing ``owner`` cancels it."""

        async def run(begun: Round) -> None:
            await work(begun.names)
            self.notice_absence()  # a round can end before the first tick after an absence
            if self._work.pop(begun, None):
                has_failure = not (failed | failing()).isdisjoint(begun.names)
                schedule.end(begun, self.clock(), has_failure=has_failure)

        self._follow_rounds(schedule, known)
        failed = failing()
        lanes: dict[Lane, list[str]] = {"working": [], "failing": []}
        for name in known:
            lanes["failing" if name in failed else "working"].append(name)
        for lane, among in lanes.items():
            if begun := schedule.begin(lane, among, visible, self.clock()):
                worker = owner.run_worker(partial(run, begun), group=GROUP)
                self._work[begun] = _Work(worker, known)
