"""Find the root directory of a project."""

from __future__ import annotations

import os
from functools import cache
from pathlib import Path

from preflight.parsing.text_file import misnamed

CONFIG_NAME = "preflight.yml"
_MARKERS = (CONFIG_NAME, "preflight.lock", "actions", ".git")


def project_folder(start: Path) -> Path:
    """Return the project root for ``start``, a file or a directory.

    This is the nearest ancestor containing ``preflight.yml``, ``preflight.lock``, ``actions`` or
    ``.git``. It defaults to the directory of ``start``.
    """
    first = start if start.is_dir() else start.parent
    resolved = first.resolve()
    return next(
        (folder for folder in (resolved, *resolved.parents) if _is_project(folder)), resolved
    )


@cache
def project_of(playbook_folder: Path) -> Path:
    """Return the project root, keeping any symlinks in the playbook's path unresolved."""
    project = project_folder(playbook_folder)
    ancestors = (playbook_folder, *playbook_folder.parents)
    return next((folder for folder in ancestors if folder.resolve() == project), project)


def _is_project(folder: Path) -> bool:
    if folder.name == ".preflight":  # our data directory belongs to the enclosing project
        return False
    # Unlike Path.exists, os.path.exists returns False if permission is denied.
    has_marker = any(os.path.exists(folder / marker) for marker in _MARKERS)
    return has_marker or misnamed(folder / CONFIG_NAME) is not None
