"""The dependencies shared by a whole run, and by the tasks of one target."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence, Set
from contextlib import AbstractAsyncContextManager, nullcontext
from pathlib import Path
from typing import Protocol

import msgspec

from preflight.control import RunControl
from preflight.events import Event, Line, TaskOutput
from preflight.events.bus import MoreOutput
from preflight.interfaces.module import ItemResult, Module, Requirements, RunEnvironment
from preflight.interfaces.neighbours import AppliedItem
from preflight.interfaces.target import Target
from preflight.interfaces.transfers import Transfers
from preflight.notes.answers import NotedHandler
from preflight.notes.changes import ChangeSettings, ChangeTracker
from preflight.notes.keeper import NoteKeeper
from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Due, JournalEntry
from preflight.plan.planner import TargetPlan
from preflight.plan.review import Review
from preflight.project.inventory.hosts import Host
from preflight.project.playbook.model import TaskSpec
from preflight.run.inputs.bundled_sources import VerifyFolder
from preflight.run.inputs.task_basis import BasisDigests
from preflight.run.inputs.task_inputs import ModuleInputs, TaskInputs
from preflight.run.inputs.written_tasks import WrittenTasks
from preflight.run.other_hosts import OtherHosts
from preflight.run.requirements import RequirementChecker
from preflight.run.state.digests import Digests
from preflight.run.state.model import UnfinishedWork
from preflight.run.sudo.asker import SudoAsker
from preflight.templating.results import Result
from preflight.templating.scope import FindSecret, Scope, refuse_secret
from preflight.warnings import NamedWarning

EmitLines = Callable[[TaskOutput, MoreOutput], tuple[list[Line], list[Line]]]
"""Emits lines, and returns the masked lines that were emitted and those that were held back."""


def discard_lines(_output: TaskOutput, _more: MoreOutput) -> tuple[list[Line], list[Line]]:
    """An :data:`EmitLines` for tasks whose output is not shown."""
    return [], []


class StartAgain(Exception):
    """A task must not make the target's first change, because another apply has come first."""


class LeftOut(Exception):
    """A task must not make the target's first change, because the rollout has halted."""


class TaskLock(Protocol):
    """A machine's lock, as its tasks see it. ``target/machine_lock.py`` describes the members."""

    @property
    def is_outdated(self) -> bool: ...

    async def before_change(self) -> None: ...

    async def confirm(self) -> None: ...

    async def keep(self) -> None: ...


class Modules(Protocol):
    """The modules that one target's tasks may name."""

    def get(self, name: str) -> Module:
        """Return a module, or raise ``PreflightError`` with ``unknown_module``."""
        ...

    def builtin(self, name: str) -> Module:
        """Return a built-in module, even if a plugin has taken its name."""
        ...

    def is_plugin(self, name: str) -> bool: ...

    async def stop_plugins(self, names: Set[str]) -> None:
        """End the processes of plugins that have no call in progress."""
        ...

    def requires(self, name: str) -> Requirements: ...


class TemplateGuards(Protocol):
    """Validation's guards, for the template files whose names only the run knows."""

    @property
    def tasks(self) -> frozenset[str]:
        """The keys of the tasks that may render such a file."""
        ...

    def mistakes(self, task: TaskSpec, file: str, plan: TargetPlan) -> Iterable[NamedWarning]:
        """Return the certain mistakes in the text of a file."""
        ...


class StateStore(Protocol):
    """The record of unfinished work, in this process or in the main process."""

    tracked_tasks: frozenset[str]
    """The keys of the tasks for which :meth:`before_change` has an effect."""

    async def before_check(
        self, target: str, task: str, items: Mapping[int, str], paths: Mapping[int, str]
    ) -> None:
        """Name the digests of a handler's ``items`` and of a task's guard ``paths``, by index."""
        ...

    async def before_change(
        self, target: str, task: str, items: Mapping[int, str], paths: Mapping[int, str]
    ) -> str:
        """Durably record that ``task`` is about to make a change, if a later run must know.

        ``items`` holds the digests of the loop items that need one, by index, and ``paths`` those
        of their guard paths. Return the problem if that could not be saved,
        which forbids the change, and otherwise an empty string.
        """
        ...

    async def wait_for_record(self, target: str) -> None:
        """Return once the run's record has all events that the target has emitted."""
        ...

    async def found_done(self, target: str, task: str, items: Mapping[int, str]) -> None:
        """Note that an approved change of ``task``, to these loop ``items``, is already made."""
        ...

    async def adopt(
        self, target: str, handler: str, noted: NotedHandler
    ) -> dict[str, list[str]] | None:
        """Take over the triggers that earlier runs left a handler; return ``None`` if not due.

        The result maps the causes in those runs to the digests of their changed loop items.
        ``noted`` is what the target's note says about the handler.
        """
        ...

    async def due_items(self, target: str, handler: str) -> list[str]:
        """After :meth:`adopt`, return the digests of the due items, unless all of them are due."""
        ...

    async def applied_by_others(self, target: str, task: str) -> list[AppliedItem]:
        """Return what other playbooks have applied with the module of ``task``."""
        ...

    async def triggers(self, target: str) -> list[Due]:
        """Return the triggers that are left."""
        ...

    async def unfinished(self, target: str) -> UnfinishedWork:
        """Return what earlier runs have left half applied or running."""
        ...


class Waiting(Protocol):
    """How a run waits for offline targets, and for their locks, in any process."""

    async def release(self, target: str) -> None:
        """Let other runs have a target."""
        ...

    async def claim(self, target: str) -> str:
        """Take back a target that has come online. Return the id of a run that holds it, or ""."""
        ...

    async def before_lock_wait(self, target: str) -> None:
        """Make :meth:`objection` notice the edits that are saved from now on."""
        ...

    async def objection(self, target: str) -> str:
        """Return why a target that has had to wait must not be changed any more, or ""."""
        ...

    async def claim_unchanged(self, targets: Collection[str]) -> set[str]:
        """Take back and return the targets that answer, and that no other run has touched."""
        ...


class RunContext(msgspec.Struct, frozen=True, kw_only=True):
    """The factories, event sinks and settings that the engine passes to the runner."""

    make_target: Callable[[Host], Target]
    open_modules: Callable[[str, Scope], AbstractAsyncContextManager[Modules]]
    control: RunControl
    emit: Callable[[Event], None]
    emit_lines: EmitLines
    hide: Callable[[str], None]
    playbook: Path
    run: RunEnvironment = msgspec.field(default_factory=RunEnvironment)
    secret: FindSecret = refuse_secret
    secret_names: frozenset[str] = frozenset()
    dry_run: bool = False
    wait_for_targets_s: float = 0.0
    waiting: Waiting | None = None
    verify_folder: VerifyFolder | None = None
    review: Review | None = None
    mask: Callable[[str], str] = str
    hide_param: Callable[[str], None] = lambda value: None
    review_keys: Sequence[bytes] = ()
    """Keys for fingerprints that involve secrets. New fingerprints use the first."""
    digests: Digests | None = None
    bases: BasisDigests | None = None
    written_tasks: WrittenTasks = msgspec.field(default_factory=WrittenTasks)
    state: StateStore | None = None
    notes: NoteSettings | None = None
    change_settings: ChangeSettings | None = None
    journal_entry: JournalEntry | None = None  # without the tasks, which differ by target
    module_inputs: Callable[[str], ModuleInputs] = lambda _: ModuleInputs()
    template_guards: TemplateGuards | None = None
    connection_scope: Callable[[TargetPlan], AbstractAsyncContextManager[None]] = lambda _: (
        nullcontext()
    )
    """A context that spans a target's connection and tasks, used to start plugins early."""
    transfers: Transfers = msgspec.field(default_factory=Transfers)
    sudo: SudoAsker = msgspec.field(default_factory=SudoAsker)
    other_hosts: OtherHosts = msgspec.field(default_factory=OtherHosts)
    borrowed: tuple[Host, Target] | None = None
    """An open connection for that host, which its owner closes."""
    shown_notices: set[str] = msgspec.field(default_factory=set[str])

    @property
    def may_wait(self) -> bool:
        """Whether the run needs ``waiting``. Any apply may have to wait for a machine's lock."""
        is_apply = self.change_settings is not None and not self.dry_run
        return is_apply or self.wait_for_targets_s > 0


class TargetContext(RunContext, frozen=True, kw_only=True):
    """The context of one connected target; ``scope`` is its template scope."""

    host: Host
    target: Target
    modules: Modules
    scope: Scope
    requirements: RequirementChecker
    tasks: Sequence[TaskSpec] = ()
    skipped_by_tag: frozenset[str] = frozenset()
    note: NoteKeeper = msgspec.field(default_factory=NoteKeeper)
    change_tracker: ChangeTracker = msgspec.field(default_factory=ChangeTracker)
    lock: TaskLock | None = None  # in the apply of a playbook
    only_checks: bool = False
    """The tasks of an apply stop after their checks, as in a rollout's first check."""
    check_deadline: float = float("inf")  # of a health check, in the loop's time
    check_has_own_timeout: bool = False
    on_checked: Callable[[TaskInputs, Sequence[ItemResult]], Awaitable[bool]] | None = None
    """Gets a task's checked items before any is applied. Returns whether it kept them waiting."""
    results: dict[str, Result] = msgspec.field(default_factory=dict[str, Result])
    """The registered results, by task key."""
    last_params: dict[str, dict[str, str]] = {}
    """See :class:`UnfinishedWork`."""

    def approval(self, task: str) -> str | None:
        """Return a task's approved fingerprint, which is empty if it could not be bound."""
        return self.review.approval(self.host.name, task) if self.review else None

    def was_reviewed(self, task: str) -> bool:
        """Return whether the review showed a task, approved or not."""
        return self.review is not None and self.review.was_seen(self.host.name, task)
