"""What the current run has done on one target, as far as the state must know it.

The recorder may read this from a thread while the run goes on, so readers copy what they iterate.
"""

from __future__ import annotations

from collections.abc import Mapping

import msgspec

from preflight.run.state.model import PartialApply, TaskState, Trigger


class _IncompletePaths(msgspec.Struct):
    """The digests of the guard paths of a loop that cannot be trusted."""

    from_earlier_runs: list[str]  # those that this run does not make
    by_item: dict[int, str]


class TargetProgress(msgspec.Struct):
    """Tasks, handlers and causes are given by their keys."""

    results: dict[str, TaskState] = {}
    applying: set[str] = set()
    """The tasks that have begun their change."""
    warnings: set[str] = set()
    finished: bool = False

    triggers: set[tuple[str, str]] = set()
    """The handler and the cause of each trigger that this run owns."""
    due: set[str] = set()
    """The handlers that must run in this run."""
    maybe_changed: set[str] = set()
    """The causes whose triggers must stay."""
    changing_items: dict[str, dict[int, str]] = {}
    """For each cause, the digests of the loop items that this run may have changed, by index."""
    adopted: dict[str, dict[str, list[str]]] = {}
    """For each handler, its causes in earlier runs, and the digests of their changed items."""

    in_progress: set[str] = set()
    """The guarded tasks that this run is applying."""
    inherited: dict[str, PartialApply] = {}
    """The guarded tasks that earlier runs left half applied."""
    stored_elsewhere: set[str] = set()
    """Those of them that are still in the state of another playbook."""
    finished_items: dict[str, list[int]] = {}
    incomplete: dict[str, _IncompletePaths] = {}

    def adopt(self, handler: str, foreign: set[Trigger]) -> None:
        """Move the handler's triggers that have no owner from ``foreign`` to this run."""
        for trigger in list(foreign):
            if trigger.handler == handler and not trigger.owner:
                foreign.remove(trigger)
                causes = self.adopted.setdefault(handler, {})
                causes.setdefault(trigger.cause, []).extend(trigger.items)
                self.triggers.add((handler, trigger.cause))
                self.maybe_changed.add(trigger.cause)
                self.due.add(handler)

    def taken_over(self) -> dict[str, PartialApply]:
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

    def mark_incomplete(self, task: str, paths: Mapping[int, str]) -> None:
        """Record the paths that the items of a loop are about to make."""
        earlier: set[str] = set()
        if task in self.inherited:
            earlier.update(self.inherited[task].incomplete_paths or ())
        self.incomplete[task] = _IncompletePaths(
            from_earlier_runs=sorted(earlier.difference(paths.values())), by_item=dict(paths)
        )

    def mark_complete(self, task: str, index: int) -> None:
        """Record that a loop item has left nothing half done."""
        self.finished_items.setdefault(task, []).append(index)
        if task in self.incomplete:
            self.incomplete[task].by_item.pop(index, None)

    def incomplete_paths(self, task: str) -> list[str] | None:
        """Return the paths that a loop must make again, or ``None`` if it has not begun."""
        if (paths := self.incomplete.get(task)) is None:
            return None
        return [*paths.from_earlier_runs, *paths.by_item.copy().values()]
