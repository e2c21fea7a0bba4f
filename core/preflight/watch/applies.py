"""Follow the running applies, so that a pass keeps out of the way.

This checkout's applies are in its records. Another checkout's rollout shows only in its soaks.
"""

from __future__ import annotations

import os
import time
from contextlib import suppress
from pathlib import Path

import msgspec

from preflight.events import (
    Event,
    RunStarted,
    TargetFinished,
    TargetReady,
    TargetStarted,
    TargetWaiting,
    TaskStarted,
    decode,
)
from preflight.records.run_folders import RecordReader, list_runs, read_run, runs_folder
from preflight.run.link.protocol import is_listening

_RELEVANT = (b'{"type":"target_', b'{"type":"task_started"')


class Progress(msgspec.Struct):
    """Where one apply is: the targets that it is ``working`` on, and those that are ``unfinished``.

    A rollout may keep a connected target waiting for hours, so there the work begins with the
    first task. It ends with the last one: a soak only reads, as a pass does.
    """

    in_waves: bool
    unfinished: set[str]
    working: set[str] = set()

    @classmethod
    def of(cls, started: RunStarted) -> Progress:
        return cls(in_waves=started.rollout is not None, unfinished=set(started.targets))

    def update(self, event: Event | None) -> None:
        match event:
            case TaskStarted():
                self.working.add(event.target)
            case TargetStarted() | TargetReady() if not self.in_waves:
                self.working.add(event.target)
            case TargetWaiting():
                self.working.discard(event.target)
            case TargetFinished():
                self.working.discard(event.target)
                self.unfinished.discard(event.target)
            case _:
                pass


class Soaks:
    """The soaks that the targets' notes showed at their latest logins."""

    def __init__(self) -> None:
        self._ends: dict[tuple[str, str], float] = {}  # by playbook and target

    def update(self, playbook: str, event: Event) -> None:
        if isinstance(event, TargetReady):
            self._ends[playbook, event.target] = time.monotonic() + event.soak_left_ms / 1000

    def playbooks(self) -> set[str]:
        """Return the playbooks that are being rolled out."""
        now = time.monotonic()
        return {playbook for (playbook, _), end in self._ends.items() if now < end}


class Applies:
    """The applies of a project. ``busy`` holds the targets that one has worked on since now."""

    def __init__(self, project: Path) -> None:
        self._folder = runs_folder(project)
        self._ignored = {
            run.run_id for run in list_runs(project) if run.started and not is_listening(run.folder)
        }
        self._records: dict[str, RecordReader] = {}
        self._progress: dict[str, Progress] = {}
        self.busy: set[str] = set()
        self.update()
        self.busy = {target for run in self._progress.values() for target in run.working}

    def is_due(self, target: str) -> bool:
        """Return whether an apply is still to change a target, as in a later wave."""
        return any(target in run.unfinished for run in self._progress.values())

    def update(self) -> None:
        with suppress(OSError):
            for run_id in set(os.listdir(self._folder)) - self._ignored:
                with suppress(OSError):  # it has no record yet, or belongs to another account
                    self._read(run_id)

    def _read(self, run_id: str) -> None:
        run = read_run(self._folder / run_id)
        if run.started is None:
            return
        if not run.started.may_change:
            self._ignored.add(run_id)
            return
        progress = self._progress.setdefault(run_id, Progress.of(run.started))
        record = self._records.setdefault(run_id, RecordReader(run.record))
        for line in record.new_lines():
            if line.startswith(_RELEVANT) and (event := decode(line)) is not None:
                progress.update(event)
                if event.target in progress.working:
                    self.busy.add(event.target)
