"""Find the commit and the timestamp of a bundle, by which a machine tells an older one.

Staging is reproducible, so the timestamp is that of the commit, or else of the newest input file.
"""

from __future__ import annotations

import hashlib
import json
import os
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path

from preflight.project.inventory.loader import Project
from preflight.project.playbook.model import Playbook
from preflight.project.root import CONFIG_NAME
from preflight.system.git import NoAnswerError, ask_git

_CLOCK_MARGIN_S = 300  # a file server's clock may be a little ahead


def provenance(project: Path, files: Iterable[Path]) -> tuple[str, bool, str]:
    """Return the project's commit, whether it has uncommitted changes, and a timestamp."""
    commit = _git(project, "rev-parse", "HEAD")
    modified = bool(commit and _git(project, "status", "--porcelain"))
    epoch = os.environ.get("SOURCE_DATE_EPOCH", "")
    if not epoch.isdigit() and commit and not modified:
        epoch = _git(project, "log", "-1", "--format=%ct")
    seconds = int(epoch) if epoch.isdigit() else max(_past_times(files), default=0)
    return commit, modified, datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def defining_files(playbook: Playbook, project: Project) -> set[Path]:
    """Return the files that hold the tasks and the variables, and the inventory's folders."""
    files = {playbook.path, project.folder / CONFIG_NAME, *project.paths}
    files.update(file.path for file in playbook.files)
    own = {Path(source.file) for source in (*project.sources, *playbook.role_sources)}
    for task in playbook.tasks:
        written = task.builtin_action or task
        own.update(step.file for step in (written, *written.actions))
    # The file of a remote action has the time of its download.
    return files | {file for file in own if file.absolute().is_relative_to(project.folder)}


def variant(project: Project, choices: Sequence[Sequence[str]]) -> str:
    """Return a digest of all that selects a bundle's content without changing a file's time."""
    return hashlib.sha256(json.dumps([project.environment, choices]).encode()).hexdigest()[:8]


def _past_times(files: Iterable[Path]) -> Iterator[float]:
    """Leave out times in the future, which would make every later bundle look older."""
    latest = time.time() + _CLOCK_MARGIN_S
    for file in files:
        with suppress(OSError):
            if (modified_at := file.stat().st_mtime) <= latest:
                yield modified_at


def _git(directory: Path, *args: str) -> str:
    try:
        return ask_git(directory, *args).decode(errors="replace").strip()
    except NoAnswerError:
        return ""
