"""Map controller paths to names inside a bundle.

Project files keep their relative positions. Each directory outside the project, such as a built-in
action, gets a numbered name, so the bundle does not reveal its location on the controller.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable
from pathlib import Path

import msgspec

from preflight.errors import ConfigError
from preflight.project.playbook.model import TaskSpec

_OUTSIDE_DIR = "elsewhere"


class Layout:
    """The names of one bundle's files. The paths in ``inside`` keep their relative positions."""

    def __init__(self, tasks: Iterable[TaskSpec], project: Path, inside: Iterable[Path]) -> None:
        project = project.resolve()
        files = [step.file for task in tasks for step in (task, *task.actions) if step.file.name]
        folders = {Path(os.path.realpath(file)).parent for file in files}
        self._outside = sorted(folder for folder in folders if not folder.is_relative_to(project))
        anchors = [str(path) for path in inside if self._folder_of(path) is None]
        self._root = Path(os.path.commonpath(anchors))

    def name(self, path: Path) -> Path:
        """Return the bundle name of a file or directory. Raises :class:`ConfigError`."""
        folder = self._folder_of(path)
        if folder is not None:
            prefix = Path(_OUTSIDE_DIR, f"{self._outside.index(folder)}-{folder.name}")
            return prefix / Path(os.path.realpath(path)).relative_to(folder)
        try:
            return path.relative_to(self._root)
        except ValueError:
            hint = "copy it into the playbook's directory"
            raise ConfigError(f"cannot add {path} to the bundle: {hint}") from None

    def _folder_of(self, path: Path) -> Path | None:
        real = Path(os.path.realpath(path))
        return next((folder for folder in self._outside if real.is_relative_to(folder)), None)


def relocate(task: TaskSpec, move: Callable[[Path], Path]) -> TaskSpec:
    """Return the task with ``move`` applied to its file and those of its enclosing actions."""

    def moved(file: Path) -> Path:
        return move(file) if file.name else file

    inner = None
    for action in reversed(list(task.actions)):  # the outermost first
        inner = msgspec.structs.replace(action, file=moved(action.file), outer=inner)
    # A copy of a built-in action counts as the user's, and earlier releases lack check_ahead.
    return msgspec.structs.replace(
        task, file=moved(task.file), action=inner, check_ahead=msgspec.UNSET
    )
