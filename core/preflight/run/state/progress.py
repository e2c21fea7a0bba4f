"""What the current run has done on one target, as far as the state must know it.

The recorder may read this from a thread while the run goes on, so readers copy what they iterate.
"""

from __future__ import annotations

import msgspec

from preflight.notes.storage import Due
from preflight.run.state.model import PartialApply, TaskState, Trigger
from preflight.warnings import NamedWarning

MAX_ABSENT = 10_000
"""How many unfinished paths or items a task keeps besides those that it has now."""


class Backlog(msgspec.Struct):
    """The unfinished guard paths of a task, or the due items of a handler, as digests.

    What an earlier run left stays until an item with that very digest is done.
    """

    earlier: list[str] = []
    """What earlier runs left, oldest first."""
    current: dict[int, str] = {}
    """The digests of this run's items, by index."""
    added: dict[int, str] = {}
    """Those of them that this run has begun or skipped, and not done."""
    done: set[str] = set()

    def finish(self, index: int) -> None:
        self.added.pop(index, None)
        if index in self.current:
            self.done.add(self.current[index])

    def remaining(self) -> list[str]:
        left = [digest for digest in self.earlier if digest not in self.done]
        if current := set(self.current.copy().values()):
            absent = [digest for digest in left if digest not in current]
            left = absent[-MAX_ABSENT:] + [digest for digest in left if digest in current]
        return list(dict.fromkeys([*left, *self.added.copy().values()]))


class TargetProgress(msgspec.Struct):
    """Tasks, handlers and causes are given by their keys."""

    results: dict[str, TaskState] = {}
    skipped: dict[str, TaskState] = {}
    applying: set[str] = set()
    """The tasks that have begun their change."""
    warnings: set[NamedWarning] = set()
    has_forgotten_removed_tasks: bool = False
    finished: bool = False

    found_done: dict[str, list[str]] = {}
    """The approved changes that were made before this run, with the digests of their items."""
    implied_triggers: set[tuple[str, str]] = set()
    """Triggers that only a review or a note implies. They are dropped if the target is refused."""
    triggers: set[tuple[str, str]] = set()
    """The handler and the cause of each trigger that this run owns."""
    origins: dict[tuple[str, str], str] = {}
    """The run that left each adopted trigger, unless this run has renewed it."""
    due: set[str] = set()
    """The handlers that must run in this run."""
    maybe_changed: set[str] = set()
    """The causes whose triggers must stay."""
    changing_items: dict[str, dict[int, str]] = {}
    """For each cause, the digests of the loop items that this run may have changed, by index."""
    adopted: dict[str, dict[str, list[str]]] = {}
    """For each handler, its causes in earlier runs, and the digests of their changed items."""
    due_items: dict[str, Backlog] = {}
    """For each handler with a loop, the items that are due because ``when`` skipped them."""

    in_progress: set[str] = set()
    """The guarded tasks that this run is applying."""
    inherited: dict[str, list[PartialApply]] = {}
    """What earlier runs left of each guarded task: in other playbooks, and last in this one."""
    stored_elsewhere: set[str] = set()
    """The tasks for which some of that is still in the state of another playbook."""
    half_made: dict[str, Backlog] = {}
    """For each guarded task, the paths that cannot be trusted."""

    def adopt(self, handler: str, foreign: set[Trigger]) -> None:
        """Move the handler's triggers that have no owner from ``foreign`` to this run."""
        for trigger in list(foreign):
            if trigger.handler == handler and not trigger.owner:
                foreign.remove(trigger)
                if trigger.due_items:
                    backlog = self.due_items.setdefault(handler, Backlog())
                    backlog.earlier = list(dict.fromkeys([*backlog.earlier, *trigger.due_items]))
                    continue
                causes = self.adopted.setdefault(handler, {})
                causes.setdefault(trigger.cause, []).extend(trigger.items)
                key = handler, trigger.cause
                self.origins[key] = "" if key in self.triggers else trigger.run_id
                self.triggers.add(key)
                self.maybe_changed.add(trigger.cause)
                self.due.add(handler)

    def own_triggers(self, run_id: str) -> list[Due]:
        runs = {key: self.origins.get(key) or run_id for key in self.triggers.copy()}
        return [Due(handler, cause, run) for (handler, cause), run in runs.items()]

    def taken_over(self) -> dict[str, list[PartialApply]]:
        """Return the half-applied tasks of other playbooks that this run has begun or finished."""
        return {
            key: self.inherited[key]
            for key in self.stored_elsewhere.copy()
            if key in self.in_progress or key in self.results
        }

    def items(self, handler: str, cause: str) -> list[str]:
        """Return the digests of the loop items whose change the handler has yet to see."""
        earlier = self.adopted.get(handler, {}).get(cause, [])
        return [*earlier, *self.changing_items.get(cause, {}).copy().values()]
