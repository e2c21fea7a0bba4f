"""Find the commit and the timestamp of a bundle, by which a machine tells an older one.

The timestamp is that of the commit, which keeps staging reproducible, or else the time of staging.
"""

from __future__ import annotations

import hashlib
import json
import os
import time
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

from preflight.project.inventory.loader import Project
from preflight.system.git import NoAnswerError, ask_git


def provenance(project: Path, committed_at: int) -> tuple[str, bool, str]:
    """Return the project's commit, whether it has uncommitted changes, and a timestamp.

    ``committed_at`` is 0 for a project that is not committed to Git.
    """
    commit = _git(project, "rev-parse", "HEAD")
    modified = bool(commit and _git(project, "status", "--porcelain"))
    epoch = os.environ.get("SOURCE_DATE_EPOCH", "")
    seconds = int(epoch) if epoch.isdigit() else committed_at or time.time()
    return commit, modified, datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def variant(project: Project, choices: Sequence[Sequence[str]]) -> str:
    """Return a digest of the choices that make several current bundles from one playbook."""
    return hashlib.sha256(json.dumps([project.environment, choices]).encode()).hexdigest()[:8]


def _git(directory: Path, *args: str) -> str:
    try:
        return ask_git(directory, *args).decode(errors="replace").strip()
    except NoAnswerError:
        return ""
