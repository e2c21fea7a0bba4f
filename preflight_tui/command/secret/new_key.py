"""Create a private key, and warn if Git would commit it."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path

import pyrage

from preflight.errors import Problem
from preflight.system.git import NoAnswerError, ask_git, work_tree_of
from preflight.system.paths import make_private_directory
from preflight_tui.command.shared.new_file import create_file
from preflight_tui.command.shared.terminal.printing import show_warning


def create_key(path: Path) -> str:
    """Write a key for its owner only, and return its public key. Raises ``FileExistsError``."""
    key = pyrage.x25519.Identity.generate()
    make_private_directory(path.parent)
    now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    create_file(path, f"# created: {now}\n# public key: {key.to_public()}\n{key}\n", mode=0o600)
    if _git_would_commit(path.resolve()):
        remedy = "add it to .gitignore, or keep it outside the repository"
        show_warning(Problem(f"Git would commit the private key {path}: {remedy}"))
    return str(key.to_public())


def _git_would_commit(path: Path) -> bool:
    try:
        return not ask_git(path.parent, "check-ignore", f"./{path.name}", max_code=1)
    except NoAnswerError:  # there is no repository, or Git cannot tell what it ignores
        return work_tree_of(path.parent) is not None
