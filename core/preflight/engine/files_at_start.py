"""Notice that a file which a run reads for a target is no longer as it was when the run began.

Contents are compared, so it makes no difference whether Git tracks a file, or whether it was only
touched. The digests share their cache with the tasks and with ``status``.
"""

from __future__ import annotations

import glob
import os
import re
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple

from preflight.engine.preparation import Prepared
from preflight.engine.run_config import module_inputs
from preflight.errors import PreflightError
from preflight.events import Event, TargetReady, TaskFinished, TaskStarted
from preflight.parsing.nested import texts_in
from preflight.plan.planner import TargetPlan
from preflight.plugins.own_files import own_digests
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.scopes import Scopes
from preflight.project.root import CONFIG_NAME
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.sources.digests import Coverage, FolderSnapshot, source_digest
from preflight.templating.scope import Scope, has_template
from preflight.templating.template import render

_PLACEHOLDER = re.compile(r"(\{\{.*?\}\})")
_FILE_CLOCK_LAG_S = 0.02  # the kernel stamps files with a clock that ticks only this often


class _Read(NamedTuple):
    """A file or folder, as a task reads it. One that the run itself loads has no task."""

    path: Path
    task: str = ""
    excludes: tuple[str, ...] = ()


_Reads = dict[_Read, Callable[[], object]]
"""The values compute the digests."""


class FilesAtStart:
    """It must get the run's events, through :meth:`follow`. The other methods block."""

    def __init__(self, prepared: Prepared) -> None:
        self._prepared = prepared
        self._plans = {plan.host.name: plan for plan in prepared.plans}
        self._module = cache(
            partial(module_inputs, discovery=prepared.discovery, configs=prepared.playbook.plugins)
        )
        self._digests: dict[_Read, object] = {}
        self._families: dict[str, str] = {}
        # When tasks that can write to the controller's files began and ended, in Unix time.
        self._running: dict[tuple[str, str], float] = {}
        self._ran: list[tuple[float, float]] = []

    def remember(self) -> None:
        reads = self._loaded_files()
        for plan in self._plans.values():
            reads |= self._reads_of_tasks(plan, {})
        self._digests = {read: digest() for read, digest in reads.items()}

    def follow(self, event: Event) -> None:
        match event:
            case TargetReady():
                self._families[event.target] = event.info.family
            case TaskStarted() if self._runs_on_controller(event):
                began_at = datetime.fromisoformat(event.ts).timestamp() - _FILE_CLOCK_LAG_S
                self._running.setdefault((event.target, event.task), began_at)
            case TaskFinished() if (event.target, event.task) in self._running:
                self._ran.append((self._running[event.target, event.task], time.time()))
                del self._running[event.target, event.task]
            case _:
                pass

    def first_edit(self, target: str) -> str:
        """Return the path of a changed file or folder that the run reads for a target, or ""."""
        family = self._families.get(target)
        facts: dict[str, object] = {"os": {"family": family}} if family else {}
        reads = self._loaded_files() | self._reads_of_tasks(self._plans[target], facts)
        for read, digest in reads.items():
            is_changed = read in self._digests and digest() != self._digests[read]
            if is_changed and not (read.task and self._may_be_built_by_run(read.path)):
                return _shown(read.path, self._prepared.project.folder)
        return ""

    def _runs_on_controller(self, event: TaskStarted) -> bool:
        plan = self._plans[event.target]
        return plan.host.transport == "local" or plan.modules.get(event.module) == "plugin"

    def _may_be_built_by_run(self, path: Path) -> bool:
        """Return whether a source was last saved while one of those tasks was running."""
        running = [(began_at, float("inf")) for began_at in self._running.copy().values()]
        if not (periods := running + self._ran):
            return False
        saved_at = FolderSnapshot(path).saved_at  # which works for a file too
        return any(began_at <= saved_at <= ended_at for began_at, ended_at in periods)

    def _loaded_files(self) -> _Reads:
        """Return the project's files that the run has loaded, whatever the target."""
        project, playbook = self._prepared.project, self._prepared.playbook
        paths = [playbook.path, project.folder / CONFIG_NAME, *project.paths]
        paths += (project.folder / each.file for each in (project.secrets.entries or {}).values())
        paths += (file.path for file in playbook.files)
        paths += (Path(source.file) for source in playbook.role_sources)
        paths += (step.file for task in playbook.main_tasks for step in (task, *task.actions))
        files = (path for path in dict.fromkeys(paths) if not path.is_dir())
        return {_Read(path): partial(source_digest, path) for path in files}

    def _reads_of_tasks(self, plan: TargetPlan, facts: dict[str, object]) -> _Reads:
        """Return the sources and plugins of the tasks that may run on a target."""
        scopes = Scopes(Scope(vars=plan.vars, facts=facts, target=plan.names()))
        playbook = self._prepared.playbook.path
        reads: _Reads = {}
        for task in plan.tasks:
            if task.key in plan.skipped_by_tag or not _may_run(task, scopes):
                continue
            module = self._module(task.module)
            if module.executable is not None:
                reads[_Read(module.executable)] = partial(_plugin_digests, module.executable)
            inputs = TaskInputs(task, scopes.of(task), module, playbook)
            for path in _source_paths(inputs, task.folders(playbook)):
                excludes = _excludes(inputs)
                select = partial(inputs.names_without, excludes) if excludes else None
                coverage = Coverage(
                    modes=True, links=inputs.is_plugin, select=select, link_paths=True
                )
                reads[_Read(path, task.key, excludes)] = partial(source_digest, path, coverage)
        return reads


def _plugin_digests(executable: Path) -> object:
    return source_digest(executable), own_digests(executable)


def _may_run(task: TaskSpec, scopes: Scopes) -> bool:
    try:
        return scopes.is_enabled(task)
    except PreflightError:  # it needs the target
        return True


def _source_paths(inputs: TaskInputs, folders: Sequence[Path]) -> Iterator[Path]:
    """A name that needs a fact or a result stands for all the files that it can match."""
    known = inputs.param_sources()
    for param, value in inputs.spec.params.items():
        yield from map(inputs.resolve, known.get(param, ()))
        if param in known or not inputs.is_source(param):
            continue
        for name in filter(has_template, texts_in(value)):
            pattern = "".join(_as_pattern(part, inputs.scope) for part in _PLACEHOLDER.split(name))
            if "*" in pattern and pattern.strip("*/.") and not _has_all_names(inputs, param):
                for folder in folders:
                    yield from (folder / it for it in sorted(glob.glob(pattern, root_dir=folder)))


def _has_all_names(inputs: TaskInputs, param: str) -> bool:
    """Return whether each item is either skipped, or can render ``param`` without the target."""
    items = inputs.items
    try:
        for index in items.indexes:
            if items.is_enabled(index):
                items.args(index, [param])
    except PreflightError:
        return False
    return True


def _as_pattern(part: str, scope: Scope) -> str:
    try:
        return glob.escape(str(render(part, scope)))
    except PreflightError:
        return "*"


def _excludes(inputs: TaskInputs) -> tuple[str, ...]:
    """Return the patterns of the files that a task leaves out, as far as they are known."""
    folder = inputs.module.sources.folder
    patterns: list[str] = []
    for written in texts_in(inputs.spec.params.get(folder.exclude_param) if folder else None):
        with suppress(PreflightError):
            patterns += texts_in(render(written, inputs.scope))
    return tuple(patterns)


def _shown(path: Path, project: Path) -> str:
    path = Path(os.path.abspath(path))
    name = path.relative_to(project) if path.is_relative_to(project) else path
    return os.fsencode(name).decode("utf-8", "backslashreplace")
