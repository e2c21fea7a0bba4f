"""Find the root directory of a project."""

from __future__ import annotations

import os
from functools import cache
from pathlib import Path

from preflight.parsing.text_file import misnamed

CONFIG_NAME = "preflight.yml"
_MARKERS = ("preflight.lock", "actions", ".git")
_DATA_FOLDER = ".preflight"  # it belongs to the enclosing project


def project_folder(start: Path) -> Path:
    """Return the project root for ``start``, a file or a directory.

    This is the nearest ancestor that has a ``preflight.yml``, or else the :func:`marked_folder`.
    """
    marked = marked_folder(start)
    return next(filter(_has_config, (marked, *marked.parents)), marked)


def marked_folder(start: Path) -> Path:
    """Return the nearest ancestor that looks like a project, even if it is inside another one.

    It contains ``preflight.yml``, ``preflight.lock``, ``actions`` or ``.git``. The default is the
    directory of ``start``.
    """
    first = start if start.is_dir() else start.parent
    resolved = first.resolve()
    return next(filter(_is_marked, (resolved, *resolved.parents)), resolved)


@cache
def project_of(playbook_folder: Path) -> Path:
    """Return the project root, keeping any symlinks in the playbook's path unresolved."""
    project = project_folder(playbook_folder)
    ancestors = (playbook_folder, *playbook_folder.parents)
    return next((folder for folder in ancestors if folder.resolve() == project), project)


def _is_marked(folder: Path) -> bool:
    # Unlike Path.exists, os.path.exists returns False if permission is denied.
    has_marker = any(os.path.exists(folder / marker) for marker in _MARKERS)
    return (has_marker and folder.name != _DATA_FOLDER) or _has_config(folder)


def _has_config(folder: Path) -> bool:
    path = folder / CONFIG_NAME
    return folder.name != _DATA_FOLDER and (os.path.exists(path) or misnamed(path) is not None)
