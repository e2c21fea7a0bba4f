"""Remember the guard paths that a task has begun to make, and not finished.

A *guard path*, such as that of ``creates``, shows by its existence that a task or item is done. An
interrupted command may leave it half made. So the path is saved in a *mark* before the change, and
later runs do not trust it until the task has succeeded.

A command also leaves a mark on the target, for other checkouts: see ``modules/unfinished.py``. The
marks here cover every module, a target that cannot store one, and the state of earlier releases.

A plugin's task has a mark even without a guard path. It lists the task's items instead, and the
plugin receives it as ``interrupted``. This mark follows a task that was renamed and not edited.

In these cases, the marks here do not count although the command did not succeed:

- the command never started, because its program or ``working_dir`` was missing;
- the failure was ignored;
- a task with a guard path was renamed, or any unnamed task was moved, so that it counts as new;
- another run is still writing the file.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Mapping

from msgspec import UNSET
from msgspec.structs import replace

from preflight.events import (
    ItemFinished,
    TaskFinished,
)
from preflight.run.state.model import (
    PartialApply,
    PlaybookState,
)
from preflight.run.state.other_playbooks import OtherState
from preflight.run.state.progress import Backlog, TargetProgress


class HalfMadePaths:
    """Converts between the marks in state files and the progress of this run.

    ``guard_paths`` maps the keys of tasks to the digests of their guard paths, as written.
    ``plugin_tasks`` has the definitions of the plugins' other tasks.
    ``is_alive`` says whether the run that owns a mark is still going on.
    """

    def __init__(
        self,
        guard_paths: Mapping[str, str],
        plugin_tasks: Mapping[str, str],
        is_alive: Callable[[str], bool],
    ) -> None:
        self.guard_paths = {**guard_paths, **dict.fromkeys(plugin_tasks, "")}
        self._plugin_tasks = plugin_tasks
        self._is_alive = is_alive

    def follow_renames(self, state: PlaybookState, tasks: Container[str]) -> PlaybookState:
        """Give the marks of plugins' tasks that have left ``tasks`` to those defined alike."""
        if not self._plugin_tasks:
            return state
        marks = dict(state.half_applied())
        left = {partial.definition: partial for key, partial in marks.items() if key not in tasks}
        renamed = {
            key: left[definition]
            for key, definition in self._plugin_tasks.items()
            if definition in left and key not in marks
        }
        return replace(state, in_progress=state.in_progress | renamed) if renamed else state

    def load(
        self, progress: TargetProgress, state: PlaybookState, others: Iterable[OtherState]
    ) -> dict[str, PartialApply]:
        """Inherit the marks of earlier runs, and return those that still hold, by task."""
        progress.inherited = {}
        for other in others:
            self._inherit(progress, other.half_applied(self._is_alive).items())
        progress.stored_elsewhere = set(progress.inherited)
        self._inherit(progress, state.half_applied())
        marks = {key: self.untrusted(key, progress) for key in progress.inherited}
        return {key: mark for key, mark in marks.items() if mark is not None}

    def _inherit(self, progress: TargetProgress, marks: Iterable[tuple[str, PartialApply]]) -> None:
        """Add one state file's marks to ``progress``. A task's last mark in that file counts.

        A mark is ignored if its task has no guard path any more, or its run is still going on. An
        older release's mark lists no paths, and counts only if the guard path is still the same.
        """
        usable = {
            key: partial
            for key, partial in marks
            if key in self.guard_paths
            and not self._is_alive(partial.owner)
            and (partial.incomplete_paths is not None or partial.creates == self.guard_paths[key])
        }
        for key, partial in usable.items():
            progress.inherited.setdefault(key, []).append(partial)
            progress.half_made.setdefault(key, Backlog()).earlier += partial.incomplete_paths or ()

    def untrusted(
        self, task: str, progress: TargetProgress, *, is_settled: bool = False
    ) -> PartialApply | None:
        """Return a mark with the task's guard paths that may be half made, or ``None``.

        An older release's mark lists no paths. It holds until the task begins a change, or until
        ``is_settled`` says that the task has ended without one.
        """
        if not is_settled and task not in progress.applying:
            for partial in reversed(progress.inherited.get(task, ())):
                if partial.incomplete_paths is None:
                    return replace(partial, owner="")
        if task not in progress.half_made:
            return None
        partial = self.mark(task, progress)
        return partial if partial.incomplete_paths else None

    def mark(self, task: str, progress: TargetProgress, owner: str = "") -> PartialApply:
        """Return what is stored about the paths of a task."""
        paths = progress.half_made.get(task, Backlog())
        return PartialApply(
            creates=self.guard_paths[task],
            owner=owner,
            incomplete_paths=paths.remaining(),
            definition=self._plugin_tasks.get(task, UNSET),
        )


def settle_path(event: TaskFinished | ItemFinished, index: int, progress: TargetProgress) -> bool:
    """Trust the guard path of an item again if its result allows that. Return whether it does."""
    if (paths := progress.half_made.get(event.task)) is None:
        return False
    if event.never_started:
        paths.added.pop(index, None)
    elif event.status in ("ok", "changed") or (event.status == "ignored" and index in paths.added):
        paths.finish(index)
    else:
        return False
    return True
