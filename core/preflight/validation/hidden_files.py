"""Warn about a file of the project that would be used in place of an action's own file.

The ``files`` and ``templates`` of an action are searched last, unless the action is a role.
"""

from __future__ import annotations

import filecmp
import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from preflight.module_support.effects import is_absent
from preflight.modules import BUILTINS
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import (
    Playbook,
    TaskSpec,
    bundled_name,
    folders_for,
    without_role_folders,
)
from preflight.validation.named_sources import source_names
from preflight.warnings import NamedWarning, Warn


def hidden_action_files(playbook: Playbook, plans: Sequence[TargetPlan]) -> Iterator[NamedWarning]:
    """Warn about each source that exists both in an action and in a folder that comes before it."""
    for task in playbook.tasks:
        builtin = BUILTINS.get(task.module)
        if task.action is None or builtin is None or is_absent(task.params):
            continue
        folders = task.folders(playbook.path)
        if not folders.has_namesake("."):  # no action has such folders
            continue
        for param in builtin.sources.names:
            if param not in task.params:
                continue
            for name in source_names(task, param, plans):
                if warning := _hidden(task, name, folders):
                    yield task.warning(warning)


def _is_equal(one: Path, other: Path) -> bool:
    """Return whether it makes no difference which of two sources a task gets."""
    with suppress(OSError):
        has_same_mode = one.stat().st_mode == other.stat().st_mode
        return one.samefile(other) or (has_same_mode and filecmp.cmp(one, other, shallow=False))
    return False


def _hidden(task: TaskSpec, name: str, folders: Sequence[Path]) -> NamedWarning | None:
    first_part = name.replace("\\", "/").partition("/")[0]
    if first_part in ("", ".", "..") or bundled_name(name):  # the path is explicit
        return None
    matches = [folder for folder in folders_for(name, folders) if os.path.exists(folder / name)]
    searched_last = folders[len(without_role_folders(folders)) :]
    own = next((folder for folder in matches if folder in searched_last), None)
    if own is None or matches[0] in (own, own.parent, task.file.parent):
        return None
    used = matches[0] / name
    if _is_equal(used, own / name):
        return None
    return Warn.ACTION_FILE_HIDDEN.saying(
        f"{used} would be used in place of the action's own {own / name}: write "
        f"{own.name}/{name} for the action's file, or ./{name} for the other one"
    )
