"""Track what each target is doing, for the live lines and the heartbeat of a silent run."""

from __future__ import annotations

import msgspec

from preflight.events import (
    Event,
    HealthChecked,
    HealthStarted,
    TargetBusy,
    TargetFinished,
    TargetReady,
    TargetStarted,
    TargetWaiting,
    TaskFinished,
    TaskOutput,
    TaskProgress,
    TaskStarted,
    TransferProgress,
)
from preflight_tui.views.results.model import Results
from preflight_tui.views.text.reasons import describe_lock
from preflight_tui.views.text.sanitize import plain
from preflight_tui.views.text.wording import first_few

QUEUED = "waiting in the queue"
_CONNECTING = "connecting"
_OFFLINE = "waiting for a connection"
_MAX_NAMES = 3  # of activities, and of the targets of each
_HELD = {"paused": "the rollout is paused", "asking": "the rollout waits for the operator"}


class Work(msgspec.Struct):
    """What a target has been doing ``since`` a timestamp, with its last output or progress."""

    target: str
    task: str
    name: str
    since: str
    news: str = ""
    started: TaskStarted | None = None


class Activity:
    """An event sink that knows the work in progress. ``results`` must get each event first."""

    def __init__(self, results: Results) -> None:
        self._results = results
        self._work: dict[str, dict[str, Work]] = {}  # by target, then by task or "" for its own

    def __call__(self, event: Event) -> None:
        match event:
            case TaskStarted():
                self._begin(event, self._results.task_name(event))
                self._work[event.target][event.task].started = event
            case TaskOutput():
                texts = (line.text for line in reversed(event.lines) if line.text.strip())
                self._note(event, next(texts, ""))
            case TaskProgress() | TransferProgress():
                self._note(event, event.describe())
            case TargetStarted():
                self._begin(event, _CONNECTING)
            case TargetWaiting():
                self._begin(event, _OFFLINE)
                self._note(event, event.reason)
            case TargetBusy():
                self._begin(event, "waiting for another apply")
                self._note(event, describe_lock(event))
            case HealthStarted():
                self._begin(event, "health checks")
            case TaskFinished() | TargetReady() | HealthChecked():
                self._work.get(event.target, {}).pop(event.task, None)
            case TargetFinished():
                self._work.pop(event.target, None)
            case _:
                pass

    def _begin(self, event: Event, name: str) -> None:
        running = self._work.setdefault(event.target, {})
        if event.task not in running or running[event.task].name != name:
            running[event.task] = Work(event.target, event.task, name, event.ts)

    def _note(self, event: Event, news: str) -> None:
        if news and (work := self._work.get(event.target, {}).get(event.task)):
            work.news = news

    def by_name(self) -> dict[str, list[Work]]:
        """Group the work in progress by its name, the oldest first in each group."""
        groups: dict[str, list[Work]] = {}
        queued = self._queued()
        for target, running in self._work.items():
            for work in running.values():
                shown = msgspec.structs.replace(work, name=QUEUED) if target in queued else work
                groups.setdefault(shown.name, []).append(shown)
        return {name: sorted(each, key=lambda work: work.since) for name, each in groups.items()}

    def _queued(self) -> set[str]:
        """Return the targets for which those at work leave no slot. No event tells us."""
        states = {
            target: running[""].name if "" in running else ""
            for target, running in self._work.items()
            if running
        }
        busy = sum(state not in (_CONNECTING, _OFFLINE) for state in states.values())
        slots = self._results.run.concurrency
        if not (busy and slots):
            return set()
        not_ready = [target for target, state in states.items() if state == _CONNECTING]
        return set(not_ready[max(0, slots - busy) :])

    def describe(self) -> str:
        """Return a text such as ``Fetch films on lobby-1, lobby-2``, or "" if nothing runs."""
        entries = [
            f"{name} on {first_few([work.target for work in group], _MAX_NAMES)}"
            for name, group in self.by_name().items()
        ]
        if len(entries) > _MAX_NAMES:
            entries[_MAX_NAMES:] = [f"and {len(entries) - _MAX_NAMES} more"]
        waves = self._results.waves
        soak = f"wave {waves.current + 1} soaks" if waves.is_soaking else ""
        return plain("; ".join(entries) or _HELD.get(waves.status.state) or soak)
