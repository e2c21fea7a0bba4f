"""Ask Git about a work tree on the controller. No question fetches, or refreshes the index."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

# A Git hook that starts us sets these for its own repository.
_HOOK_VARIABLES = ("GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_OBJECT_DIRECTORY")
# A partial clone would download what it is missing. An older Git knows only the second variable.
_OFFLINE = {"GIT_NO_LAZY_FETCH": "1", "GIT_ALLOW_PROTOCOL": "none"}


class NoAnswerError(Exception):
    """Git is missing, or has refused to answer."""


def ask_git(
    folder: str | Path, *args: str, stdin: bytes = b"", timeout_s: float = 30, max_code: int = 0
) -> bytes:
    """Return the output of a command. An exit code above ``max_code`` is a refusal. Blocks."""
    env = {name: value for name, value in os.environ.items() if name not in _HOOK_VARIABLES}
    try:
        result = subprocess.run(
            ["git", "--no-optional-locks", "-C", str(folder), *args],
            env=env | _OFFLINE,
            input=stdin,
            capture_output=True,
            timeout=timeout_s,
            check=False,
        )
    except OSError as exc:
        raise NoAnswerError(f"cannot run git: {exc.strerror}") from exc
    except subprocess.TimeoutExpired as exc:
        raise NoAnswerError(f"no answer in {timeout_s:.0f} seconds") from exc
    if not 0 <= result.returncode <= max_code:
        first_line = result.stderr.decode(errors="replace").strip().partition("\n")[0]
        raise NoAnswerError(first_line.removeprefix("fatal: ") or f"exit code {result.returncode}")
    return result.stdout


def work_tree_of(folder: str | Path) -> Path | None:
    """Return the top of the work tree that has a folder, without starting Git."""
    for top in (Path(folder), *Path(folder).parents):
        # In a submodule or a second work tree, .git is a file.
        if os.path.isfile(top / ".git") or os.path.exists(top / ".git" / "HEAD"):
            return top
    return None
