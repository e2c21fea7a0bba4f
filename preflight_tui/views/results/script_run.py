"""Present the run of a one-off script, from ``exec`` or the console, as a single task.

If a target's system is not known beforehand, the script's playbook has two tasks, one for ``sh``
and one for PowerShell, and the engine skips one of them. The views leave that one out. They
also leave out the skipped tasks around a module: the one that refuses ``--become-user`` on Windows,
and the one that shows a plugin's data.
"""

from __future__ import annotations

from collections import Counter
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import replace

from preflight.events import (
    Event,
    RunFinished,
    RunStarted,
    TargetFinished,
    TargetReady,
    TargetStarted,
    TaskFinished,
)
from preflight.records.run_folders import commands_folder, runs_folder

if TYPE_CHECKING:
    from preflight_tui.views.results.answers import Answers


def is_script(run: RunStarted) -> bool:
    """Return whether a run's playbook was written by ``exec``, or by the console into a run."""
    folder = Path(run.path).parent
    if folder == commands_folder(folder.parent.parent):
        return True
    return folder.parent == runs_folder(folder.parent.parent.parent)


def is_command(run: RunStarted) -> bool:
    """Return whether a run is that of a shell command, and not of a module or a playbook."""
    return run.playbook.startswith("!") and is_script(run)


def answers_for(run: RunStarted) -> Answers | None:
    """Return a sink that groups the answers, if the run is that of a shell command."""
    if not is_command(run):
        return None
    from preflight_tui.views.results.answers import Answers  # most runs are of playbooks

    return Answers()


class OneTask:
    """Rewrites the events of a script's run as if each target had only the task for its system."""

    def __init__(self) -> None:
        self._plans: dict[str, TargetStarted] = {}  # of the targets that have several tasks
        self._unused: dict[str, set[str]] = {}  # the keys of the other tasks, by target
        self._cancelled: Counter[str] = Counter()  # the unused tasks that count so, by target
        self._left_out: Counter[str] = Counter()  # by status

    def rewrite(self, event: Event) -> list[Event]:
        """Return the events to show in place of ``event``."""
        match event:
            case TargetStarted() if len(event.tasks) > 1:
                self._plans[event.target] = event
                return [self._plan(event, is_windows=False)]  # until the target says otherwise
            case TargetReady() if event.target in self._plans and event.info.family == "windows":
                return [self._plan(self._plans[event.target], is_windows=True), event]
            case TaskFinished() if self.is_left_out(event):
                if event.status == "cancelled":
                    self._cancelled[event.target] += 1
                return []
            case TargetFinished() if event.target in self._plans:
                cancelled = self._cancelled[event.target]
                others = len(self._unused[event.target]) - cancelled
                self._left_out.update(
                    cancelled=cancelled, skipped=min(others, event.counts.skipped)
                )
            case RunFinished():
                tasks = replace(
                    event.tasks,
                    skipped=event.tasks.skipped - self._left_out["skipped"],
                    cancelled=event.tasks.cancelled - self._left_out["cancelled"],
                )
                return [replace(event, tasks=tasks)]
            case _:
                pass
        return [event]

    def is_left_out(self, event: Event) -> bool:
        """Return whether an event says that one of the other tasks did not run."""
        if not isinstance(event, TaskFinished) or event.task not in self._unused.get(
            event.target, ()
        ):
            return False
        return event.status in ("skipped", "cancelled")

    def _plan(self, started: TargetStarted, *, is_windows: bool) -> TargetStarted:
        first, second, *_ = started.tasks
        if first.name == second.name:  # a command for each system
            used = second if is_windows else first
        else:
            used = second if first.module == "assert" and not is_windows else first
        self._unused[started.target] = {task.key for task in started.tasks} - {used.key}
        return replace(started, tasks=[used])
