"""Prepare the sources of a task that runs from a bundle."""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import partial
from pathlib import Path

from preflight.errors import ModuleError
from preflight.parsing.nested import texts_in
from preflight.project.playbook.plugin_sources import may_be_path
from preflight.run.inputs.task_inputs import TaskInputs
from preflight.system import packed
from preflight.system.threads import run_in_thread
from preflight.templating.scope import Scope
from preflight.templating.template import render

VerifyFolder = Callable[[str, Path, Collection[str]], None]
"""Raises if a source folder, given by name and path, is incomplete under the exclude patterns."""


def verify_folders(inputs: TaskInputs, verify: VerifyFolder) -> None:
    """Raise if the bundle lacks a part of a folder that the task reads."""
    if not any(map(inputs.is_source, inputs.spec.params)):
        return
    for _, args in inputs.items.runnable():
        exclude = [pattern for touch in inputs.effects(args).touches for pattern in touch.exclude]
        for param, name in inputs.sources(args):
            if inputs.is_source(param) and packed.isdir(path := inputs.resolve(name)):
                verify(name, path, exclude)


async def unpack_for_plugin(inputs: TaskInputs, config_scope: Scope) -> None:
    """Unpack what a plugin's params and config name, because a plugin opens files itself."""
    if not inputs.is_plugin or not packed.is_any_packed():
        return
    values: list[object] = [args for _, args in inputs.items.runnable()]
    values.append(render(inputs.module.config, config_scope))
    for name in sorted(set(texts_in(values))):
        if not name or not may_be_path(name):
            continue
        as_written = inputs.module.working_dir / name
        places = {inputs.resolve(name), inputs.resolve_in_config(name), as_written}
        for path in filter(packed.exists, places):
            try:
                await run_in_thread(partial(packed.unpack, path), abandon_on_cancel=False)
            except OSError as exc:
                problem = f"cannot unpack {name} for the plugin: {exc.strerror or exc}"
                raise ModuleError(problem) from exc
