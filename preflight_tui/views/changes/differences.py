"""Group the changes of a run across targets, and track their approval.

The text report, Markdown and the console's review all read these groups. Targets with exactly the
same diff share a :class:`Difference`; ``variants`` joins those that are alike. A :class:`UserTask`
joins the steps of a built-in action.

A :class:`Difference` is called a *group* throughout the views. Its *outlook* says how the task
depends on earlier tasks that a dry run has not applied. A group is of one of these kinds:

- a *change*, which would be made or was made;
- a task that *waits*, because it cannot be checked before earlier changes are applied;
- a *conditional* task, which has nothing to do now, but may have after earlier changes;
- a task that has only an ignored error.

:meth:`Differences.update` gets every event. It collects the results of a loop's items until the
task finishes, and then adds the task's target to the group with the same content.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import reduce
from hashlib import sha256
from itertools import zip_longest
from typing import NamedTuple

import msgspec

from preflight.errors import Reason
from preflight.events import (
    NO_FACTS,
    Change,
    Event,
    ItemFinished,
    MessageFacts,
    Outlook,
    PlannedAction,
    RunStarted,
    TargetFinished,
    TargetStarted,
    TargetUnreachableEvent,
    TaskFinished,
    TaskStarted,
)
from preflight.grouping.own_names import OwnNames
from preflight.plan.review import Review
from preflight.plan.review_formats import VERSION
from preflight_tui.views.changes.diff import may_omit_deletions
from preflight_tui.views.changes.outlook import deleted_paths, is_waiting, waiting_text
from preflight_tui.views.tasks.task_keys import builtin_action_of, enclosing_actions


class Difference(msgspec.Struct, kw_only=True):
    """One change of one task. ``targets`` maps each affected target to its fingerprint.

    A task that ``is_conditional`` has nothing to do now, but an earlier task may give it work.
    """

    task: str
    name: str
    module: str
    index: int
    changes: Sequence[Change]
    message: str
    targets: dict[str, str]
    message_facts: MessageFacts = NO_FACTS
    error_so_far: str | None = None
    error_cause: str = ""
    outlook: Outlook = Outlook()
    is_conditional: bool = False
    errors: Sequence[str] = ()
    """The errors of its check that ``ignore_errors`` has let pass."""
    is_change: bool = True
    """False if it is conditional, waits, or has nothing but an ignored error."""
    waits: bool = False
    """Whether it cannot be checked before earlier changes are made."""
    items: Sequence[str] = ()
    """The labels of a loop's items that change without a diff."""
    own_name: str = ""
    """The task's name without those of its actions."""
    sign: str = "~"
    """``+`` if it only adds, and ``-`` if it only removes."""
    deletions: int = 0
    may_delete_more: bool = False  # only a check lists all deletions
    summary: str = ""
    """The cached one-line summary."""

    @property
    def may_delete(self) -> bool:
        return bool(self.deletions or self.outlook.may_delete)

    @property
    def waiting_items(self) -> str:
        """A note for a loop in which some items would change and others wait, or else ""."""
        if not (self.is_change and self.error_so_far):
            return ""
        return f"some items {waiting_text(self.error_so_far.splitlines()[0])}"

    @property
    def is_command(self) -> bool:
        """Whether its message quotes a command."""
        return self.message_facts.runs_command

    @property
    def is_output(self) -> bool:
        """Whether, in an apply, its message is only what a command printed."""
        return self.module in ("shell", "powershell") and not self.is_command

    @property
    def has_no_diff(self) -> bool:
        """Whether the change has only a message and no diff, as for a command."""
        return not self.changes


class UserTask(msgspec.Struct):
    """A task as its user wrote it. ``steps`` has its variants, or those of each of its steps."""

    key: str
    name: str
    steps: list[list[Difference]] = []
    uses: str = ""
    """The built-in action that it is."""

    @property
    def is_action(self) -> bool:
        """Whether it is a built-in action."""
        return self.steps[0][0].task != self.key

    @property
    def may_delete(self) -> bool:
        return any(group.may_delete for group in self.groups)

    @property
    def groups(self) -> list[Difference]:
        return [group for variants in self.steps for group in variants]

    @property
    def targets(self) -> list[str]:
        return sorted({target for group in self.groups for target in group.targets})

    def with_only(self, groups: Iterable[Difference]) -> UserTask:
        return UserTask(self.key, self.name, by_task(groups), self.uses)

    def step_name(self, group: Difference) -> str:
        return group.name.removeprefix(f"{self.name}: ") if self.is_action else ""


class ActionSteps(NamedTuple):
    """The results of a built-in action on one machine. A step's key is that within the action."""

    groups: Mapping[str, Difference]
    folders: Mapping[str, tuple[str, str]]
    """The ``src`` and ``dest`` of those steps that copy a folder."""
    exists: Callable[[str], bool]
    """Whether the action had a step, in the release that ran it."""
    is_off: Callable[[str], bool]
    """Whether a step's ``when`` was false."""
    is_apply: bool
    is_complete: bool


class Differences:
    """The changes of a run, and the operator's selection among them."""

    def __init__(self) -> None:
        self.fleet: Sequence[str] = ()
        """All targets of the run."""
        self.is_apply = False
        self.own_names = OwnNames()
        self.completed: set[str] = set()
        """The targets that have reached the end of their tasks."""
        self._folders: dict[tuple[str, str], tuple[str, str]] = {}  # src and dest of a sync
        self._off: dict[str, set[str]] = {}  # the targets on which a step's condition is false
        self._is_retry = False
        self._places: dict[str, int] = {}  # of tasks in a retry
        # What the items of each unfinished loop have reported, by target and task.
        self._items: dict[tuple[str, str], list[Change]] = {}
        self._labels: dict[tuple[str, str], list[str]] = {}  # of changed items without a diff
        self._commands: dict[tuple[str, str], ItemFinished] = {}  # the first that runs a command
        self._errors: dict[tuple[str, str], list[str]] = {}
        self._planned: dict[str, str] = {}  # names of tasks
        self._groups: dict[bytes, Difference] = {}  # by a hash of their content
        self._sorted: list[Difference] | None = None  # the cached result of groups()
        self._unreachable: set[str] = set()
        self._approved: dict[str, set[str]] = {}  # the selected targets, by task
        self._actions: dict[str, PlannedAction] = {}
        self._names: dict[str, str] = {}
        self._checked_at = self._release = ""
        self._health: dict[str, str] = {}  # the digest of the health checks, by target
        self.health_checks: dict[str, None] = {}
        """The names of the health checks, which an apply runs too."""

    def update(self, event: Event) -> None:
        if isinstance(event, TargetFinished) and event.health_digest:
            self._health[event.target] = event.health_digest
            self.health_checks.update(dict.fromkeys(event.health_of_apply))
        if isinstance(event, RunStarted):
            self.fleet = event.targets
            self._release = event.version
            self.is_apply = event.mode == "apply"
            self._is_retry = bool(event.retry_of)
        elif isinstance(event, TargetStarted):
            self.own_names.add(event.target, event.address)
            self._actions.update((action.key, action) for action in event.actions)
            self._planned.update((task.key, task.name) for task in event.tasks)
            if self._is_retry:  # targets resume at different tasks, so count from the end
                for place, task in enumerate(event.tasks, -len(event.tasks)):
                    self._places[task.key] = min(place, self._places.get(task.key, 0))
        elif isinstance(event, ItemFinished) and event.status == "changed":
            _extend(self._items.setdefault((event.target, event.task), []), event.changes)
            if not event.changes:
                label = event.label or f"item at index {event.index}"
                self._labels.setdefault((event.target, event.task), []).append(label)
                if event.message_facts.runs_command:
                    self._commands.setdefault((event.target, event.task), event)
        elif isinstance(event, ItemFinished) and event.error and not is_waiting(event):
            self._errors.setdefault((event.target, event.task), []).append(event.error)
        elif isinstance(event, TargetUnreachableEvent):
            self._unreachable.add(event.target)
        elif isinstance(event, TaskFinished):
            self._finish_task(event)
        elif isinstance(event, TaskStarted) and event.module == "sync" and "src" in event.params:
            if builtin_action_of(event.task, self._actions):
                folders = event.params["src"].rstrip("/\\"), event.params.get("dest", "")
                self._folders[event.target, event.task] = folders
        elif isinstance(event, TargetFinished) and not (
            event.counts.failed or event.counts.cancelled
        ):
            self.completed.add(event.target)

    def groups(self) -> list[Difference]:
        """Return the groups in playbook order, then by target count and name; conditional last.

        The same list object is returned until a change is added.
        """
        if self._sorted is None:
            self._sorted = sorted(
                self._groups.values(),
                key=lambda group: (
                    group.is_conditional,
                    self._places.get(group.task, group.index),
                    _rank(group),
                ),
            )
        return self._sorted

    def user_task(self, task: str, name: str = "") -> tuple[str, str]:
        """Return the key and full name of a task, or of the built-in action that contains it."""
        if built_in := builtin_action_of(task, self._actions):
            task, name = built_in, self._actions[built_in].name
        return task, self._qualified_name(task, name or self._planned.get(task, task))

    def user_tasks(self, groups: Iterable[Difference]) -> list[UserTask]:
        """Arrange groups by the task that their user wrote."""
        tasks: dict[str, UserTask] = {}
        for variants in by_task(groups):
            own_name = reduce(_shared_name, (group.own_name for group in variants))
            key, name = self.user_task(variants[0].task, own_name)
            tasks.setdefault(key, UserTask(key, name, uses=self.uses(key))).steps.append(variants)
        return list(tasks.values())

    def uses(self, key: str) -> str:
        """Return which action has that key, or "" for a task."""
        return self._actions[key].uses if key in self._actions else ""

    def steps_on(self, target: str, action: str, groups: Iterable[Difference]) -> ActionSteps:
        """Add what else is known to the ``groups`` that an action has on one target."""

        def exists(step: str) -> bool:
            return f"{action}/{step}" in self._planned

        def is_off(step: str) -> bool:
            return target in self._off.get(f"{action}/{step}", ())

        steps = {group.task.removeprefix(f"{action}/"): group for group in groups}
        folders = {step: self._folders.get((target, group.task)) for step, group in steps.items()}
        return ActionSteps(
            groups=steps,
            folders={step: paths for step, paths in folders.items() if paths},
            exists=exists,
            is_off=is_off,
            is_apply=self.is_apply,
            is_complete=target in self.completed,
        )

    def changed_tasks(self) -> list[UserTask]:
        return self.user_tasks(group for group in self.groups() if group.is_change)

    def unconditional_tasks(self) -> list[UserTask]:
        """Unlike ``changed_tasks``, these include the tasks that cannot be checked yet."""
        return self.user_tasks(group for group in self.groups() if not group.is_conditional)

    def conditional_tasks(self) -> list[UserTask]:
        return self.user_tasks(group for group in self.groups() if group.is_conditional)

    def select(
        self, groups: Iterable[Difference], *, on: bool, targets: Iterable[str] = ()
    ) -> None:
        """Select or deselect groups, optionally on the given ``targets`` only."""
        only = set(targets)
        for group in groups:
            names = only.intersection(group.targets) if only else group.targets
            approved = self._approved.setdefault(group.task, set())
            (approved.update if on else approved.difference_update)(names)

    def is_approved(self, group: Difference, target: str) -> bool:
        """Return whether a group is selected on a target."""
        return target in self._approved.get(group.task, ())

    def approved_count(self, group: Difference) -> int:
        """Count the targets on which a group is selected."""
        approved = self._approved.get(group.task)
        return len(approved.intersection(group.targets)) if approved else 0

    def selected_changes(self) -> tuple[int, int]:
        """Count the selected changes, and all. A user's task is one on each of its targets."""
        selected = total = 0
        for task in self.unconditional_tasks():
            pairs = ((group, target) for group in task.groups for target in group.targets)
            selected += len({target for group, target in pairs if self.is_approved(group, target)})
            total += len(task.targets)
        return selected, total

    def folded(self, tasks: Iterable[str], group: Difference) -> list[str]:
        """Replace steps by their built-in action, except in the action that ``group`` is in."""
        own = builtin_action_of(group.task, self._actions)
        actions = ((builtin_action_of(task, self._actions), task) for task in tasks)
        return list(dict.fromkeys(task if key in ("", own) else key for key, task in actions))

    def outlook_of(self, group: Difference) -> Outlook:
        """Return a group's outlook, in which an earlier built-in action is one task."""
        return msgspec.structs.replace(
            group.outlook,
            waits_for=self.folded(group.outlook.waits_for, group),
            builds_on=self.folded(group.outlook.builds_on, group),
        )

    def name_of(self, task: str) -> str:
        """Return the name of a task that would change, given its key."""
        if task in self._actions:
            return self._qualified_name(task, self._actions[task].name)
        return self._names.get(task, task)

    def unselected(self, group: Difference, tasks: Iterable[str]) -> Iterator[str]:
        """Yield those of ``tasks`` that are not selected on a target on which ``group`` is."""
        selected_on = self._approved.get(group.task, set[str]()).intersection(group.targets)
        for task in tasks:
            if not selected_on <= self._approved.get(task, set[str]()):
                yield task

    def may_miss(self, group: Difference) -> bool:
        """Return whether a conditional task is left out where a selected one may give it work."""
        left_out = group.targets.keys() - self._approved.get(group.task, set[str]())
        causes = group.outlook.waits_for if group.is_conditional else ()
        return any(left_out.intersection(self._approved.get(task, ())) for task in causes)

    def review(self, run_id: str) -> Review:
        """Build a review of the selected changes. ``run_id`` identifies the check."""
        approved: dict[str, dict[str, str]] = {}
        seen: dict[str, list[str]] = {}
        for group in self._groups.values():
            for target, fingerprint in group.targets.items():
                seen.setdefault(target, []).append(group.task)
                if self.is_approved(group, target):
                    approved.setdefault(target, {})[group.task] = fingerprint
        review = Review(run_id=run_id, approved=approved, seen=seen, version=VERSION)
        if not review.oldest_format.consequences:  # the record is from an earlier release
            return review
        return msgspec.structs.replace(
            review,
            health=dict(self._health),
            unreachable=sorted(self._unreachable),
            checked_at=self._checked_at,
            release=self._release,
        )

    def _qualified_name(self, task: str, name: str) -> str:
        """Return a task's name prefixed by its enclosing actions, to make it unambiguous."""
        actions = enclosing_actions(task, self._actions)
        return ": ".join([*(self._actions[key].name for key in actions), name])

    def _finish_task(self, event: TaskFinished) -> None:
        """Add a finished task to its group, together with what the items of its loop reported."""
        self._checked_at = self._checked_at or event.ts
        if event.reason == Reason.WHEN_FALSE and builtin_action_of(event.task, self._actions):
            self._off.setdefault(event.task, set()).add(event.target)
        item_changes = self._items.pop((event.target, event.task), [])
        changes = item_changes or event.changes
        labels = self._labels.pop((event.target, event.task), [])
        command = self._commands.pop((event.target, event.task), None)
        if command and not item_changes and (self.is_apply or not event.error):
            message, facts = command.message, command.message_facts  # says more than "2 changed"
            event = msgspec.structs.replace(event, message=message, message_facts=facts)
        # A task that failed in an apply may still have changed something, which is listed too.
        is_cut_short = event.status in ("failed", "cancelled", "skipped")
        if self.is_apply and is_cut_short and (item_changes or labels):
            done = msgspec.structs.replace(event, status="changed", error="")
            self._add(done, item_changes, [], labels)  # the loop's other items
        elif event.reason == Reason.WARNING_AS_ERROR and event.partly_applied:
            done = msgspec.structs.replace(event, status="changed", message="done", error="")
            self._add(done, changes, [], [])  # the error came after the change
        errors = self._errors.pop((event.target, event.task), [])
        if event.status == "failed":
            return
        if event.status in ("changed", "ignored") or is_conditional(event):
            if event.error and not (errors or is_waiting(event)):
                errors = [event.error]
            self._add(event, changes, errors, labels)

    def _add(
        self, event: TaskFinished, changes: Sequence[Change], errors: list[str], labels: list[str]
    ) -> None:
        """Add the event's target to the group with the same content, or to a new group."""
        if self.is_apply and event.module == "directory":
            changes = [_with_contents(change) for change in changes]
        message = event.message or event.error
        outlook = event.outlook or Outlook()
        identity = sha256(msgspec.json.encode((event.task, outlook, errors, labels)))
        for part in changes or [message]:  # one at a time, since each may hold a file twice
            identity.update(msgspec.json.encode(part))
        key = identity.digest()
        group = self._groups.get(key)
        if group is None:
            group = self._groups[key] = Difference(
                task=event.task,
                name=self._qualified_name(event.task, event.name),
                own_name=event.name,
                module=event.module,
                index=event.index,
                changes=changes,
                message=message,
                message_facts=event.message_facts,
                error_so_far=event.error_so_far,
                error_cause=event.error_parts.cause if event.error_parts else "",
                errors=errors,
                targets={},
                outlook=outlook,
                is_change=event.status == "changed",
                waits=event.status == "ignored" and is_waiting(event),
                items=labels,
                sign=_sign(changes),
                deletions=len(deleted_paths(changes, outlook)),
                may_delete_more=self.is_apply and may_omit_deletions(changes),
                is_conditional=is_conditional(event),
            )
            self._names.setdefault(event.task, group.name)
        group.own_name = _shared_name(group.own_name, event.name)
        group.targets[event.target] = event.difference
        self._sorted = None


def by_task(groups: Iterable[Difference]) -> list[list[Difference]]:
    """Return the variants of each task, the one with the most targets first."""
    tasks: dict[str, list[Difference]] = {}
    for group in groups:
        tasks.setdefault(group.task, []).append(group)
    return [sorted(variants, key=_rank) for variants in tasks.values()]


def _extend(changes: list[Change], more: Iterable[Change]) -> None:
    """Add the changes of an item. Successive edits of a file share the text between them."""
    for change in more:
        if changes and change.before and change.before == changes[-1].after:
            changes.append(msgspec.structs.replace(change, before=changes[-1].after))
        else:
            changes.append(change)


def _with_contents(change: Change) -> Change:
    """Say that a removed directory took its contents along, which only a check lists."""
    if change.attribute or change.after is not None or change.before == "a link":
        return change
    return msgspec.structs.replace(change, before=f"{change.before}, with everything in it")


def _shared_name(one: str, other: str) -> str:
    """Leave out the words of a templated name that differ by target, unless all do."""
    if one == other:
        return one
    words = [a if a == b else "…" for a, b in zip_longest(one.split(" "), other.split(" "))]
    return one if set(words) == {"…"} else " ".join(words)


def _rank(group: Difference) -> tuple[int, str]:
    return -len(group.targets), min(group.targets)


def _sign(changes: Sequence[Change]) -> str:
    if changes and all(change.after is None for change in changes):
        return "-"
    return "+" if changes and all(change.before is None for change in changes) else "~"


def is_conditional(event: TaskFinished) -> bool:
    """Return whether a task has nothing to do now, but may have after earlier tasks."""
    if event.status not in ("ok", "skipped") or event.outlook is None:
        return False
    return bool(event.outlook.waits_for or event.outlook.builds_on)
