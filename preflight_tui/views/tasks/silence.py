"""Track how long each running task has given no sign of life.

Output, progress and a finished item are signs of life. The reports that the controller repeats
every second, of a stalled upload or of a plugin's running command, are not. A task that waits for
something other than its machine is not silent, and its silence counts from the end of the wait.
"""

from __future__ import annotations

from typing import NamedTuple

import msgspec

from preflight.events import (
    Event,
    ItemFinished,
    PluginCommand,
    PluginStderr,
    PluginUsage,
    TargetFinished,
    TaskFinished,
    TaskOutput,
    TaskProgress,
    TaskStarted,
    TaskWaiting,
    TransferProgress,
    WaitsFor,
)
from preflight_tui.views.text.clock import format_stopwatch, parse_timestamp

_SILENT_AFTER_S = 30.0
_WAITS: dict[WaitsFor, str] = {
    "rollout": "waiting for the rollout",
    "lock": "waiting for another task",
    "password": "waiting for a password",
}


class Silence(NamedTuple):
    """A task that has been silent for long enough to tell the operator."""

    target: str
    task: str
    seconds: float

    def describe(self) -> str:
        return f"silent for {format_stopwatch(self.seconds)}"


class _Running(msgspec.Struct):
    module: str
    heard_at: float
    waits_for: WaitsFor | None = None


class Silences:
    """An event sink. Times are Unix times on the engine's clock."""

    def __init__(self) -> None:
        self._running: dict[str, dict[str, _Running]] = {}  # by target, then by task

    def __call__(self, event: Event) -> None:
        if isinstance(event, TaskStarted):
            started = _Running(event.module, parse_timestamp(event.ts))
            self._running.setdefault(event.target, {})[event.task] = started
            return
        tasks = self._running.get(event.target, {})
        match event:
            case TaskFinished():
                tasks.pop(event.task, None)
            case TargetFinished():
                self._running.pop(event.target, None)
            case TaskWaiting() if task := tasks.get(event.task):
                task.heard_at, task.waits_for = parse_timestamp(event.ts), event.waits_for
            case PluginUsage() | PluginStderr():  # they are about a process, and not a task
                for task in tasks.values():
                    if task.module == event.plugin:
                        task.heard_at = parse_timestamp(event.ts)
            case _:
                if (task := tasks.get(event.task)) and _is_sign_of_life(event):
                    task.heard_at = parse_timestamp(event.ts)

    def wait_of(self, target: str, task: str) -> str:
        """Say what a task waits for, or return "" if it does not wait."""
        running = self._running.get(target, {}).get(task)
        return _WAITS[running.waits_for] if running and running.waits_for else ""

    def on(self, target: str, now: float) -> list[Silence]:
        """Return the silent tasks of one target."""
        return [
            Silence(target, key, now - task.heard_at)
            for key, task in self._running.get(target, {}).items()
            if task.waits_for is None and now - task.heard_at > _SILENT_AFTER_S
        ]

    def all(self, now: float) -> list[Silence]:
        """Return the silent tasks of all targets."""
        return [silence for target in self._running for silence in self.on(target, now)]


def _is_sign_of_life(event: Event) -> bool:
    match event:
        case TransferProgress():
            is_preparing = event.preparing and event.done_bytes < event.total_bytes
            return is_preparing or event.remaining_s is not None
        case PluginCommand():
            return event.ended
        case _:
            return isinstance(event, TaskOutput | TaskProgress | ItemFinished)
