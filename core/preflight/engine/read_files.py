"""Tell whether a run reads a file of its project, so that an edit of another one stops nobody."""

from __future__ import annotations

import os
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path

from preflight.engine.preparation import Prepared
from preflight.engine.run_config import module_inputs
from preflight.parsing.nested import texts_in
from preflight.project.playbook.scopes import Scopes
from preflight.project.root import CONFIG_NAME
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.templating.scope import Scope, has_template


class ReadFiles:
    """Knows the project's own files, and the sources whose names need no target."""

    def __init__(self, prepared: Prepared) -> None:
        self._prepared = prepared

    def include(self, path: Path) -> bool:
        """Return whether the run reads this file, or something in this folder. Blocks."""
        path = _real(path)
        return any(_overlap(path, own) for own in (*self._own_files, *self._plugins)) or any(
            inputs.reads(path, source) for (source, _), inputs in self._sources.items()
        )

    @cached_property
    def _plugins(self) -> set[Path]:
        tasks, discovery = self._prepared.playbook.main_tasks, self._prepared.discovery
        return {_real(plugin.path) for task in tasks if (plugin := discovery.get(task.module))}

    @cached_property
    def _own_files(self) -> set[Path]:
        project, playbook = self._prepared.project, self._prepared.playbook
        paths = {project.folder / CONFIG_NAME, *project.paths}
        secrets = project.secrets.entries or {}
        paths |= {project.folder / secret.file for secret in secrets.values()}
        paths |= {playbook.path, *(file.path for file in playbook.files)}
        for task in playbook.main_tasks:
            paths |= {step.file.parent for step in (task, *task.actions) if step.file not in paths}
        return set(map(_real, paths))

    @cached_property
    def _sources(self) -> dict[tuple[Path, str], TaskInputs]:
        """The inputs of a task for each of its sources, by path and task."""
        return {
            (_real(inputs.resolve(name)), inputs.spec.key): inputs
            for inputs in self._inputs()
            for name in _source_names(inputs)
        }

    def _inputs(self) -> Iterator[TaskInputs]:
        """Yield those of every target if a source's name has a template, and else of one."""
        prepared, playbook = self._prepared, self._prepared.playbook
        scopes = [Scopes(Scope(vars=p.vars, target=p.names())) for p in prepared.plans]
        for task in playbook.main_tasks:
            module = module_inputs(task.module, prepared.discovery, playbook.plugins)
            for each in scopes:
                inputs = TaskInputs(task, each.of(task), module, playbook.path)
                yield inputs
                in_config = texts_in([module.config.get(key) for key in module.config_paths])
                if not any(map(has_template, [*_written_names(inputs), *in_config])):
                    break


def _written_names(inputs: TaskInputs) -> list[str]:
    values = (value for param, value in inputs.spec.params.items() if inputs.is_source(param))
    return [name for value in values for name in texts_in(value) if name]


def _source_names(inputs: TaskInputs) -> set[str]:
    """A plain name counts whatever the task's condition is, since that may need the target."""
    plain = {name for name in _written_names(inputs) if not has_template(name)}
    return plain.union(*inputs.source_names().values())


def _overlap(one: Path, other: Path) -> bool:
    return one.is_relative_to(other) or other.is_relative_to(one)


def _real(path: Path) -> Path:
    return Path(os.path.realpath(path))
