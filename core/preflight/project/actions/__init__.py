"""Locate an action: built in, in the project, or in a Git repository."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator
from pathlib import Path

from preflight.errors import ConfigError
from preflight.project.actions.remote import ACTION_NAME, is_remote, locate
from preflight.project.builtin_folders import BUILTIN_FOLDERS
from preflight.project.parsing.suggest import did_you_mean
from preflight.project.parsing.text_file import misnamed

BUILTIN_PREFIX = "preflight/"
_PROJECT_FOLDER = "actions"
_REF = re.compile(r"[\w.-]+(/[\w.-]+)*")


Remotes = Callable[[str, Path], Path]
"""Returns the directory of a project's remote action, or raises :class:`ConfigError`."""


def find_action(ref: str, project: Path, remotes: Remotes = locate) -> Path:
    """Return the file that ``uses: ref`` names. Only ``remotes`` may use the network.

    Raises :class:`ConfigError` with suggestions.
    """
    if is_remote(ref):
        return remotes(ref, project) / ACTION_NAME
    if not _REF.fullmatch(ref) or not {".", ".."}.isdisjoint(ref.split("/")):
        raise ConfigError(
            f"{ref!r} is not a valid action name: use a directory name below {_PROJECT_FOLDER}/, "
            "preflight/NAME, or host/org/repo@revision"
        )
    is_builtin = ref.startswith(BUILTIN_PREFIX)
    roots = BUILTIN_FOLDERS if is_builtin else [project / _PROJECT_FOLDER]
    candidates = [root / ref.removeprefix(BUILTIN_PREFIX) / ACTION_NAME for root in roots]
    file = next(filter(os.path.isfile, candidates), candidates[0])
    if not os.path.isfile(file):
        if is_builtin and os.path.isfile(project / _PROJECT_FOLDER / ref / ACTION_NAME):
            raise ConfigError(
                f"cannot use {_PROJECT_FOLDER}/{ref}: {BUILTIN_PREFIX} is reserved for "
                "built-in actions; move it to another directory"
            )
        known = builtin_actions() if is_builtin else [*project_actions(project), *builtin_actions()]
        short = ref.removeprefix(f"{_PROJECT_FOLDER}/").removesuffix(f"/{ACTION_NAME}")
        if short != ref and short in known:
            hint = f"; did you mean {short!r}?"
        elif near_miss := misnamed(file):
            hint = f": rename {near_miss} to {ACTION_NAME}"
        elif not (hint := did_you_mean(ref, known)):
            hint = f"; valid names: {', '.join(known)}" if is_builtin else f"; looked for {file}"
        raise ConfigError(f"unknown action {ref!r}{hint}")
    return file


def builtin_actions() -> list[str]:
    """Return the names of the built-in actions."""
    names = (name for folder in BUILTIN_FOLDERS for name in _actions_in(folder))
    return sorted(f"{BUILTIN_PREFIX}{name}" for name in names)


def project_actions(project: Path) -> list[str]:
    """Return the names of a project's own actions."""
    return sorted(_actions_in(project / _PROJECT_FOLDER))


def name_of(file: Path, project: Path) -> str:
    """Return the name of the project action that ``file`` defines, or an empty string."""
    path, folder = file.resolve(), project / _PROJECT_FOLDER
    is_action = path.name == ACTION_NAME and path.parent.is_relative_to(folder)
    return path.parent.relative_to(folder).as_posix() if is_action else ""


def _actions_in(folder: Path) -> Iterator[str]:
    for path, _, files in os.walk(folder):
        if ACTION_NAME in files:
            yield Path(path).relative_to(folder).as_posix()
