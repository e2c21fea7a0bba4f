"""The content of a state file."""

from __future__ import annotations

import msgspec

from preflight.events import Status
from preflight.events.types import Basis


class PartialApply(msgspec.Struct, frozen=True, kw_only=True):
    """A command that did not succeed, so the path that guards it may be incomplete.

    ``creates`` is the digest of that path as written. ``owner`` identifies the run that started
    the command, until the command ends. In a loop, ``incomplete_paths`` holds the digests of the
    paths to make again. Without it, all items but the indexes in ``finished_items`` run again.
    """

    creates: str
    finished_items: list[int]
    owner: str = ""
    incomplete_paths: list[str] | None = None


class TaskState(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The last result of a task. ``given`` holds the digests of its params and sources.

    ``lost_commands`` holds the operation ids of its commands that may still be running.
    """

    name: str
    module: str
    status: Status
    at: str
    run_id: str = ""
    given: dict[str, str] = {}
    basis: Basis | None = None
    partial: PartialApply | None = None
    lost_commands: list[str] = []


class Trigger(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, order=True):
    """An obligation to run the task ``handler`` because the task ``cause`` made a change.

    ``definition`` is a digest of the handler's module and params. ``owner`` identifies the run
    that intends to run the handler, if any. ``items`` holds the digests of the loop items that
    may have changed, if the handler reads the result of ``cause``.
    """

    handler: str
    name: str
    definition: str = ""
    cause: str = ""
    owner: str = ""
    items: tuple[str, ...] = ()


class PlaybookState(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The state of one playbook on one target.

    ``playbook`` is relative to the project, and empty in a state of Preflight 1.0. ``due`` lists
    the keys of the ``on_change`` tasks that still have to run, and ``triggers`` explains why.
    ``in_progress`` holds the guarded tasks that are being applied, or were when a run died.
    """

    version: int
    target: str
    playbook: str = ""
    tasks: dict[str, TaskState] = {}
    due: list[str] = []
    triggers: list[Trigger] = []
    in_progress: dict[str, PartialApply] = {}

    def pending_triggers(self) -> list[Trigger]:
        """Return the triggers, deriving them from ``due`` for files written by version 0.1."""
        return self.triggers or [Trigger(handler=key, name=key) for key in self.due]

    def half_applied(self) -> list[tuple[str, PartialApply]]:
        """Return the guarded tasks that failed, and then those in progress, with their keys."""
        failed = [(key, task.partial) for key, task in self.tasks.items() if task.partial]
        return [*failed, *self.in_progress.items()]
