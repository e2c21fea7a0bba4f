"""Tell a plugin's login from the content that its config names.

A file at a declared path of the config that Git ignores belongs to this computer. It is called a
*login* here, whatever it holds. It does not count for the status or a review.
``stage`` refuses it if it looks confidential, and otherwise packs it with a warning.
"""

from __future__ import annotations

import os
from contextlib import suppress
from functools import cache, lru_cache
from pathlib import Path

from preflight.events.masking.names import is_sensitive_name
from preflight.project.root import CONFIG_NAME, project_of
from preflight.redaction import is_private_mode
from preflight.sources.git_ignored import would_ignore
from preflight.system.git import work_tree_of

_KEY_SUFFIXES = (".key", ".p12", ".pfx", ".jks", ".keytab", ".ppk")
_KEY_MARKERS = (b"PRIVATE KEY", b"AGE-SECRET-KEY-")
_MAX_LOGIN_BYTES = 64 * 1024


class PluginLogins:
    """Asks Git once for each path, so that all tasks get the same answer."""

    def __init__(self, playbook: Path) -> None:
        playbook = Path(os.path.abspath(playbook))
        self._project_files = playbook, project_of(playbook.parent) / CONFIG_NAME
        self._is_ignored = cache(would_ignore)

    def include(self, path: Path) -> bool:
        """Return whether a declared path of a config is a login. Blocks the first time."""
        if not (os.path.isfile(path) and self._is_ignored(Path(os.path.abspath(path)))):
            return False
        # Where Git ignores the whole project, its answer says nothing about this file.
        return not all(map(self._is_ignored, self._project_files))

    def looks_confidential(self, path: Path) -> bool:
        """Return whether a small file is private, or has the name or the content of a key."""
        status = path.stat()
        if status.st_size > _MAX_LOGIN_BYTES:
            return False
        is_umask = is_private_mode(self._project_files[0].stat().st_mode)
        if is_private_mode(status.st_mode) and not is_umask:
            return True
        if path.suffix.lower() in _KEY_SUFFIXES or is_sensitive_name(path.stem.lstrip(".")):
            return True
        with suppress(OSError):  # stage reports that it cannot read the file
            return any(map(path.read_bytes().__contains__, _KEY_MARKERS))
        return False

    def is_outside(self, path: Path) -> bool:
        """Return whether a file really lies outside the repository, or a project that has none."""
        project = self._project_files[1].parent.resolve()
        top = work_tree_of(project) or project
        return os.path.isfile(path) and not path.resolve().is_relative_to(top)


@lru_cache(maxsize=32)
def logins_of_run(playbook: Path, _began_at: float) -> PluginLogins:
    """Share the answers within one run. The next run of a process such as ``watch`` asks again."""
    return PluginLogins(playbook)
