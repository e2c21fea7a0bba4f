"""Explain a missing source in terms of the ``files`` and ``templates`` of a task's actions."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path

from preflight.project.playbook.model import (
    TaskFolders,
    bundled_name,
    is_role_folder,
    users_folder,
)


def missing_source_hint(
    param: str, name: str, folders: Sequence[Path], templates: Sequence[str]
) -> str:
    """Return the end of a message about a source that is in none of a task's ``folders``.

    ``templates`` are the params whose files the task's module renders.
    """
    if is_only_in_templates(name, folders):
        cause = "; it is in templates/, which is searched only for files to render"
        if templates and param not in templates:
            fix = f"write {templates[0]} instead of {param}, or `{param}: templates/{name}`"
            return f"{cause}: {fix} to copy it as it is"
        return f"{cause}: write templates/{name} to use it as it is"
    if isinstance(folders, TaskFolders) and name == os.path.basename(folders.hosts_file):
        start = next(iter(folders.actions), users_folder(folders))
        path = Path(os.path.relpath(Path(folders.hosts_file).parent, start)).as_posix()
        return f"; this name does not mean the inventory: if you mean that, write {path}/{name}"
    others = (each for each in _role_folders(name, folders) if each != users_folder(folders))
    searched = [str(folder) for folder in others if os.path.isdir(folder)]
    return f"; it is not in {' or '.join(searched)} either" if searched else ""


def is_only_in_templates(name: str, folders: Sequence[Path]) -> bool:
    """Return whether a missing source is in an action's ``templates``, which was not searched."""
    templates = (folder.with_name("templates") for folder in _role_folders(name, folders))
    return any(each not in folders and os.path.exists(each / name) for each in templates)


def _role_folders(name: str, folders: Sequence[Path]) -> list[Path]:
    if bundled_name(name):  # an absolute path is not searched for
        return []
    return [each for each in folders if is_role_folder(each, folders)]
