"""Find the files of the project's configuration that an action's source could be taken for.

An inventory named ``hosts`` beside the playbook has the same name as an action's ``files/hosts``.
Each task notes such files while the project is at hand, because a bundle has no inventory to ask.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from itertools import product
from pathlib import Path

from msgspec.structs import replace

from preflight.project.playbook.model import ROLE_FOLDERS, Playbook, TaskFolders, TaskSpec
from preflight.project.root import project_of


def with_config_files(
    playbook: Playbook, paths: Sequence[Path], hosts_file: Path | None
) -> Playbook:
    """Return the playbook with ``config_files`` and ``hosts_file`` in each task that needs them."""
    project = project_of(playbook.path.parent)
    hosts_name, has_namesake = "", False
    if hosts_file and hosts_file.is_relative_to(project.resolve()):  # no search leaves the project
        hosts_name = hosts_file.relative_to(project.resolve()).as_posix()
        places = product((hosts_file.parent, playbook.path.parent), ROLE_FOLDERS)
        has_namesake = any(os.path.exists(Path(*place, hosts_file.name)) for place in places)
    found: dict[tuple[Path, ...], list[str]] = {}
    tasks: list[TaskSpec] = []
    for task in playbook.tasks:
        if task.action is not None:
            files = tuple(step.file for step in (task, *task.actions))
            if files not in found:
                namesakes = _with_namesake(paths, task.folders(playbook.path))
                relative = {Path(os.path.relpath(path, project)).as_posix() for path in namesakes}
                found[files] = sorted(relative)
            if found[files]:
                task = replace(task, config_files=found[files])
        if hosts_name and (has_namesake or task.is_in_role):
            task = replace(task, hosts_file=hosts_name)
        tasks.append(task)
    return replace(playbook, tasks=tasks)


def _with_namesake(paths: Sequence[Path], folders: TaskFolders) -> Iterator[Path]:
    """Yield those of ``paths`` that are in one of ``folders`` under a name that an action has."""
    if not folders.has_namesake("."):  # no action has such folders
        return
    for folder in folders:
        prefix = os.path.join(os.path.realpath(folder), "")
        names = [text.removeprefix(prefix) for text in map(str, paths) if text.startswith(prefix)]
        # There may be thousands of files in host_vars, so their folder is tested first.
        tops = set(filter(folders.has_namesake, {name.partition(os.sep)[0] for name in names}))
        for name in names:
            if name.partition(os.sep)[0] in tops and folders.has_namesake(name):
                yield folder / name
