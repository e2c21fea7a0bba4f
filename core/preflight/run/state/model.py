"""The content of a state file."""

from __future__ import annotations

from collections.abc import Collection

import msgspec
from msgspec.structs import replace

from preflight.events import Status
from preflight.events.types import Basis


class PartialApply(msgspec.Struct, frozen=True, kw_only=True):
    """The guard paths that a task began to make and did not finish, which cannot be trusted.

    ``incomplete_paths`` holds their digests, oldest first. ``owner`` identifies the run that
    started the command, until the command ends. For a plugin's task without a guard path,
    ``creates`` is empty, the digests are those of its items, and ``definition`` finds the task
    after a rename.

    Earlier releases and retried runs may name no paths. Then all items but the indexes in
    ``finished_items`` are distrusted, if ``creates`` is the digest of the task's path as written.
    """

    creates: str
    finished_items: list[int] = []
    owner: str = ""
    incomplete_paths: list[str] | None = None
    definition: str | msgspec.UnsetType = msgspec.UNSET


class UnfinishedWork(msgspec.Struct, frozen=True, kw_only=True):
    """What earlier runs have left on a target, by task.

    ``lost_commands`` holds the operation ids of the commands that may still be running, and
    ``last_params`` the digests of the params with which a task last ran.
    """

    half_applied: dict[str, PartialApply] = {}
    lost_commands: dict[str, list[str]] = {}
    last_params: dict[str, dict[str, str]] = {}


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
    read_only: bool = False  # so it leaves nothing behind when it is removed


class Trigger(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, order=True):
    """An obligation to run the task ``handler`` because the task ``cause`` made a change.

    ``definition`` is a digest of the handler's module and params. ``owner`` identifies the run
    that intends to run the handler, if any. ``items`` holds the digests of the loop items that
    may have changed, if the handler reads the result of ``cause``. With ``due_items``, the
    handler is a loop that has run, and only its items with these digests are still due.
    """

    handler: str
    name: str
    definition: str = ""
    cause: str = ""
    owner: str = ""
    run_id: str = ""  # the id under which the target's note has it
    items: tuple[str, ...] = ()
    due_items: tuple[str, ...] = ()


class PlaybookState(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The state of one playbook on one target.

    ``playbook`` is relative to the project, and empty in a state of Preflight 1.0. ``triggers``
    says which ``on_change`` tasks still have to run, and why. ``in_progress`` holds the guarded
    tasks that are being applied, or were when a run died.
    ``skipped`` holds the loops, handlers and readers of results that ``when`` skipped last time.
    """

    version: int
    target: str
    playbook: str = ""
    tasks: dict[str, TaskState] = {}
    skipped: dict[str, TaskState] = {}
    triggers: list[Trigger] = []
    in_progress: dict[str, PartialApply] = {}

    @property
    def due(self) -> list[str]:
        """The keys of the ``on_change`` tasks that still have to run as a whole."""
        return sorted({trigger.handler for trigger in self.triggers if not trigger.due_items})

    def is_switched_off(self, trigger: Trigger) -> bool:
        """Return whether ``when`` has skipped the trigger's handler since its cause last ran."""
        skip, cause = self.skipped.get(trigger.handler), self.tasks.get(trigger.cause)
        if skip is None or cause is None or trigger.owner:  # a run that died may have renewed it
            return False
        return skip.at >= cause.at

    def with_triggers(self, triggers: Collection[Trigger]) -> PlaybookState:
        return replace(self, triggers=sorted(triggers))

    def half_applied(self) -> list[tuple[str, PartialApply]]:
        """Return the tasks that left half-made paths, and then those in progress, by key."""
        ended = [(key, task.partial) for key, task in self.tasks.items() if task.partial]
        return [*ended, *self.in_progress.items()]
