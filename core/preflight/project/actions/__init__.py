"""Locate an action: built in, in the project, or in a Git repository."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator
from pathlib import Path

from preflight.builtin_actions import BUILTIN_FOLDERS
from preflight.errors import ConfigError
from preflight.parsing.suggest import did_you_mean
from preflight.parsing.text_file import misnamed
from preflight.project.actions.remote import ACTION_NAME, is_remote, locate
from preflight.project.root import marked_folder

BUILTIN_PREFIX = "preflight/"
_PROJECT_FOLDER = "actions"
_PROJECT_FOLDERS = (_PROJECT_FOLDER, "roles")  # an Ansible role can stay where it is
_ONLY_IN_PREFLIGHT_2 = ("preflight/chocolatey", "preflight/scoop", "preflight/winget")
_PREFLIGHT_2 = "github.com/bluecadet/preflight/internal/stdlib/actions/{}@v2.0.0"
_REF = re.compile(r"[\w.-]+(/[\w.-]+)*")


Remotes = Callable[[str, Path], Path]
"""Returns the directory of a project's remote action, or raises :class:`ConfigError`."""


def find_action(
    ref: str, project: Path, remotes: Remotes = locate, start: Path | None = None
) -> Path:
    """Return the file that ``uses: ref`` names. Only ``remotes`` may use the network.

    ``start`` is the playbook or the current folder, which may be in a subfolder with actions of its
    own. Raises :class:`ConfigError` with suggestions.
    """
    own_folders = _own_folders(project, start)
    if is_remote(ref) or _starts_with_host(ref, own_folders):
        return remotes(ref, project) / ACTION_NAME
    if not _REF.fullmatch(ref) or not {".", ".."}.isdisjoint(ref.split("/")):
        raise ConfigError(
            f"{ref!r} is not a valid action name: use a directory name below {_PROJECT_FOLDER}/, "
            "preflight/NAME, or host/org/repo@revision"
        )
    is_builtin = ref.startswith(BUILTIN_PREFIX)
    roots = BUILTIN_FOLDERS if is_builtin else own_folders
    candidates = [root / ref.removeprefix(BUILTIN_PREFIX) / ACTION_NAME for root in roots]
    file = next(filter(os.path.isfile, candidates), candidates[0])
    if not os.path.isfile(file):
        if is_builtin and os.path.isfile(project / _PROJECT_FOLDER / ref / ACTION_NAME):
            raise ConfigError(
                f"cannot use {_PROJECT_FOLDER}/{ref}: {BUILTIN_PREFIX} is reserved for "
                "built-in actions; move it to another directory"
            )
        known = (
            builtin_actions()
            if is_builtin
            else [*project_actions(project, start), *builtin_actions()]
        )
        short = re.sub(f"^({'|'.join(_PROJECT_FOLDERS)})/", "", ref).removesuffix(f"/{ACTION_NAME}")
        roles = [each for each in candidates if os.path.isdir(each.parent / "tasks")]
        if ref in _ONLY_IN_PREFLIGHT_2:
            hint = f": it is part of Preflight 2.0, so write uses: {_PREFLIGHT_2.format(ref)}"
        elif short != ref and short in known:
            hint = f"; did you mean {short!r}?"
        elif near_miss := next(filter(None, map(misnamed, candidates)), None):
            hint = f": rename {near_miss} to {ACTION_NAME}"
        elif roles:
            hint = (
                ": to run this Ansible role unchanged, write `{module: ansible, params: {roles: "
                f"[{ref}]}}}}`; to convert it, write the role's tasks in {roles[0]}; see "
                "'preflight help ansible'"
            )
        elif BUILTIN_PREFIX + ref in known:
            hint = f"; did you mean {BUILTIN_PREFIX + ref!r}?"
        elif not (hint := did_you_mean(ref, known)):
            hint = f"; valid names: {', '.join(known)}" if is_builtin else f"; looked for {file}"
        raise ConfigError(f"unknown action {ref!r}{hint}")
    return file


def _own_folders(project: Path, start: Path | None) -> list[Path]:
    """Return the folders with the project's own actions. Those nearest to ``start`` come first."""
    parents = dict.fromkeys([marked_folder(start) if start else project, project])
    return [parent / name for parent in parents for name in _PROJECT_FOLDERS]


def _starts_with_host(ref: str, own_folders: list[Path]) -> bool:
    """Return whether a dot in the first part means a host, and not a role such as ``jnv.ntp``."""
    first, slash, _ = ref.partition("/")
    is_own = any(os.path.isdir(folder / first) for folder in own_folders)
    return bool(slash) and "." in first.strip(".") and not is_own


def builtin_actions() -> list[str]:
    """Return the names of the built-in actions."""
    names = (name for folder in BUILTIN_FOLDERS for name in _actions_in(folder))
    return sorted(f"{BUILTIN_PREFIX}{name}" for name in names)


def project_actions(project: Path, start: Path | None = None) -> list[str]:
    """Return the names of a project's own actions."""
    return sorted({name for folder in _own_folders(project, start) for name in _actions_in(folder)})


def name_of(file: Path, project: Path) -> str:
    """Return the name of the project action that ``file`` defines, or an empty string."""
    path = file.resolve()
    for folder in _own_folders(project, file):
        if path.name == ACTION_NAME and path.parent.is_relative_to(folder):
            return path.parent.relative_to(folder).as_posix()
    return ""


def _actions_in(folder: Path) -> Iterator[str]:
    for path, _, files in os.walk(folder):
        if ACTION_NAME in files:
            yield Path(path).relative_to(folder).as_posix()
