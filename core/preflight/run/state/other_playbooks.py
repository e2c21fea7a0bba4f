"""Find what other playbooks have left unfinished of the tasks that they share with this one.

Each playbook has its own state file on a target, with its own task keys. But unfinished work
belongs to the target and the task: whichever playbook has that task finishes it, once.

Two playbooks have the *same task* on a target if both get it from the same place in one file, and
give the same values to the variables that it uses. To tell, the other playbook is loaded as it is
today, so nothing about this is stored. A run loads it only if its state has unfinished work, if the
run's playbook imports it (``removed_tasks.py``), or if a task may be about to erase its work.

All state files of a target are in one folder, and share its lock. A run takes work over by saving
it in its own file first, and then removing it from the other, so a crash cannot lose it.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from msgspec.structs import replace

from preflight.errors import ConfigError, PreflightError
from preflight.interfaces.neighbours import AppliedItem, have_same_name
from preflight.plan.offline import OfflineRenderer
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, merge_vars
from preflight.project.playbook.model import Playbook, TaskSpec
from preflight.project.playbook.targets import PlaybookTargets
from preflight.project.playbook.task_texts import texts_of
from preflight.project.playbook.used_vars import task_vars
from preflight.run.state.digests import Digests, canonical_json
from preflight.run.state.files import StatePaths, read_state, write_state
from preflight.run.state.model import PartialApply, PlaybookState, TaskState, Trigger
from preflight.run.state.triggers import Handlers

IsAlive = Callable[[str], bool]
"""Reports whether the owner of some work is still running."""


class _Place(NamedTuple):
    """Where a task is written. ``repeat`` tells equal tasks on one line apart."""

    file: str
    text: bytes
    repeat: int


class _Loaded:
    """A playbook as it is today."""

    def __init__(self, playbook: Playbook, project: Project, digests: Digests) -> None:
        self.handlers = Handlers(playbook.tasks, digests)
        self.targets = PlaybookTargets(playbook, project)
        self.places: dict[str, _Place] = {}
        real_paths = {file.path: os.path.realpath(file.path) for file in playbook.files}
        self.files = list(real_paths.values())
        seen: Counter[tuple[str, bytes]] = Counter()
        for task in playbook.main_tasks:
            file = real_paths[task.playbook_file]
            steps = [(step.name, step.line) for step in (task, *task.actions)]
            text = canonical_json([steps, task.module, task.params])
            self.places[task.key] = _Place(file, text, seen[file, text])
            seen[file, text] += 1


class OtherState(NamedTuple):
    """The state of another playbook on a target.

    ``our_keys`` maps its task keys to ours, for the tasks that are written in the same place.
    ``same_tasks`` is the part of that for which the variables agree too.
    """

    path: Path
    state: PlaybookState
    handlers: Handlers
    task_keys: Collection[str]
    our_keys: Mapping[str, str]
    same_tasks: Mapping[str, str]

    def triggers_of(self, handler: str, is_alive: IsAlive) -> list[Trigger]:
        """Return the triggers of our ``handler`` that have no live owner, with our keys."""
        return [
            replace(trigger, handler=handler, cause=self.our_keys.get(trigger.cause, trigger.cause))
            for trigger in self._triggers(is_alive)
            if self._is_left_for(handler, trigger)
        ]

    def remove_triggers_of(self, handler: str, is_alive: IsAlive) -> None:
        """Remove :meth:`triggers_of` from the file. The caller has locked it since reading it."""
        kept = {each for each in self._triggers(is_alive) if not self._is_left_for(handler, each)}
        write_state(self.path, self.state.with_triggers(kept))

    def half_applied(self, is_alive: IsAlive) -> dict[str, PartialApply]:
        """Return the half-applied tasks that have no live owner, by our keys."""
        return {
            self.same_tasks[key]: replace(partial, owner="")
            for key, partial in self.state.half_applied()
            if key in self.same_tasks and not is_alive(partial.owner)
        }

    def remove_half_applied(
        self, taken: Mapping[str, Sequence[PartialApply]], is_alive: IsAlive
    ) -> None:
        """Remove those of :meth:`half_applied` that are in ``taken``, under the same lock."""
        stored = self.half_applied(is_alive)
        keys = {
            theirs
            for theirs, ours in self.same_tasks.items()
            if stored.get(ours) in taken.get(ours, ())
        }
        if not keys:
            return
        tasks = {
            key: replace(task, partial=None) if key in keys else task
            for key, task in self.state.tasks.items()
        }
        in_progress = {
            key: partial
            for key, partial in self.state.in_progress.items()
            if key not in keys or is_alive(partial.owner)
        }
        write_state(self.path, replace(self.state, tasks=tasks, in_progress=in_progress))

    def forget(self, keys: Collection[str]) -> None:
        """Remove the results of some tasks, by its own keys, under the same lock."""
        tasks = {key: task for key, task in self.state.tasks.items() if key not in keys}
        write_state(self.path, replace(self.state, tasks=tasks))

    def _triggers(self, is_alive: IsAlive) -> Iterator[Trigger]:
        """Yield all triggers. Those without a live owner are released, under today's keys."""
        for trigger in self.state.triggers:
            if is_alive(trigger.owner):
                yield trigger
            else:  # if its handler is gone, its own playbook reports that
                yield from self.handlers.released(trigger, self.state) or [trigger]

    def _is_left_for(self, handler: str, trigger: Trigger) -> bool:
        is_handler = self.handlers.includes(trigger.handler)
        return is_handler and not trigger.owner and self.same_tasks.get(trigger.handler) == handler


class OtherPlaybooks:
    """The playbooks that have state on the same targets as ``playbook``, which is called ``name``.

    ``load`` returns one of them by name, or ``None`` if it cannot be read. ``overrides`` are the
    variables of the command line, which count for all of them.
    """

    def __init__(
        self,
        paths: StatePaths,
        name: str,
        playbook: Playbook,
        digests: Digests,
        *,
        project: Project,
        hosts: Sequence[Host],
        overrides: Sequence[str],
        load: Callable[[str], Playbook | None],
    ) -> None:
        self._paths = paths
        self._name = name
        self._playbook = playbook
        self._digests = digests
        self._project = project
        self._hosts = {host.name: host for host in hosts}
        self._overrides = overrides
        self._load = load
        self._loaded: dict[str, _Loaded | None] = {}

    def states(self, target: str, *, only_unfinished: bool = True) -> Iterator[OtherState]:
        """Yield the states of the playbooks that share a file with this one."""
        return self._states(target, self._stored(target), only_unfinished=only_unfinished)

    def imported_states(self, target: str) -> Iterator[OtherState]:
        """Yield the states of the playbooks that this one imports."""
        imported = {
            name: path
            for name, path in self._stored(target).items()
            if os.path.realpath(self._project.folder / name) in self._files
        }
        return self._states(target, imported, only_unfinished=False)

    def applied_items(
        self, target: str, ours: TaskSpec, our_result: TaskState | None
    ) -> Iterator[AppliedItem]:
        """Yield the items with the module of ``ours`` that only other playbooks have applied."""
        host = self._hosts[target]
        for name, state in self._read(target, self._stored(target)):
            uses_module = any(task.module == ours.module for task in state.tasks.values())
            if not uses_module or (other := self._other(name)) is None:
                continue
            share, our_places = other.targets.share(host), set(self._own.places.values())
            variables = merge_vars(self._project, host, share.vars, self._overrides)
            renderer = OfflineRenderer(variables, host.names())
            for task in share.tasks:
                if task.module != ours.module or task.is_health or task.builtin_action:
                    continue
                if other.places[task.key] in our_places:
                    continue
                is_latest = _success_time(state.tasks.get(task.key)) > _success_time(our_result)
                for args in _known_args(task, renderer, has_run=task.key in state.tasks):
                    yield AppliedItem(
                        playbook=name,
                        name=task.name,
                        args=args,
                        has_same_name=have_same_name(task, ours),
                        is_written_alike=task.params == ours.params,
                        is_latest=is_latest,
                    )

    def _read(self, target: str, paths: Mapping[str, Path]) -> Iterator[tuple[str, PlaybookState]]:
        for name, path in paths.items():
            with suppress(ConfigError):  # `status` and that playbook's own runs report it
                yield name, read_state(path, target, self._digests)

    def _stored(self, target: str) -> dict[str, Path]:
        if self._paths.file is not None or not self._playbook.files:  # --state-file, or a bundle
            return {}
        stored = self._paths.stored_playbooks(target)
        return {name: path for name, path in stored.items() if name != self._name}

    def _states(
        self, target: str, paths: Mapping[str, Path], *, only_unfinished: bool
    ) -> Iterator[OtherState]:
        for name, state in self._read(target, paths):
            if only_unfinished and not (state.triggers or state.half_applied()):
                continue
            other = self._other(name)
            if other is not None and not self._files.isdisjoint(other.files):
                yield self._match(other, self._hosts[target], paths[name], state)

    @cached_property
    def _files(self) -> set[str]:
        return {os.path.realpath(file.path) for file in self._playbook.files}

    @cached_property
    def _own(self) -> _Loaded:
        return _Loaded(self._playbook, self._project, self._digests)

    def _other(self, name: str) -> _Loaded | None:
        if name not in self._loaded:
            playbook = self._load(name)
            self._loaded[name] = playbook and _Loaded(playbook, self._project, self._digests)
        return self._loaded[name]

    def _match(self, other: _Loaded, host: Host, path: Path, state: PlaybookState) -> OtherState:
        ours, theirs = self._own.targets.share(host), other.targets.share(host)
        our_vars = merge_vars(self._project, host, ours.vars, self._overrides)
        their_vars = merge_vars(self._project, host, theirs.vars, self._overrides)
        has_same_vars = our_vars == their_vars
        by_place = {self._own.places[task.key]: task for task in ours.tasks if not task.is_health}
        shared = {key: by_place[place] for key, place in other.places.items() if place in by_place}
        return OtherState(
            path=path,
            state=state,
            handlers=other.handlers,
            task_keys=other.places.keys(),
            our_keys={key: task.key for key, task in shared.items()},
            same_tasks={
                key: task.key
                for key, task in shared.items()
                if has_same_vars or _values(task, our_vars) == _values(task, their_vars)
            },
        )


def _success_time(result: TaskState | None) -> str:
    return result.at if result and result.status in ("ok", "changed") else ""


def _known_args(
    task: TaskSpec, renderer: OfflineRenderer, *, has_run: bool
) -> Iterator[dict[str, str | None]]:
    """Yield each item's params. If only a run knows its condition, ``has_run`` decides."""
    items = renderer.for_each(task)
    for scope in renderer.item_scopes(task, items.value if items.is_known else None):
        runs = renderer.runs(task, scope)
        if runs.value if runs.is_known else has_run:
            params = {name: renderer.value(value, scope) for name, value in task.params.items()}
            yield {
                name: str(param.value) if param.is_known else None
                for name, param in params.items()
                if param.value is not None or not param.is_known
            }


def _values(task: TaskSpec, variables: dict[str, object]) -> Mapping[str, object]:
    """Return the variables that decide what a task does, but not whether it runs."""
    texts = [text for text in texts_of(replace(task, name="")) if not text.condition]
    try:
        return task_vars(variables, task, texts)
    except PreflightError:  # an invalid template, which fails the task only if it is used
        return variables
