"""Notice that a file which Git tracks has changed since a run began."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Callable
from pathlib import Path

from preflight.project.checkout import Checkout
from preflight.system.git import NoAnswerError, ask_git


class TrackedEdits:
    """Compares the files with the commit at the start, so that a later commit or pull counts too.

    Only the files that differ from that commit, and for which ``matters`` is true, are read. The
    methods block.
    """

    def __init__(self, project: Path, checkout: Checkout, matters: Callable[[Path], bool]) -> None:
        self._project = project.resolve()
        self._top = self._project.joinpath(*[".."] * checkout.folder.count("/")).resolve()
        self._commit = checkout.commit
        self._matters = matters
        self._at_start: dict[Path, str] | None = None

    def remember(self) -> None:
        """Take the files as they are now for unedited."""
        self._at_start = self._differences()

    def first(self) -> str:
        """Return the path of an edited file, or "" if there is none or Git does not answer."""
        before, now = self._at_start, self._differences()
        if before is None or now is None:
            return ""
        edited = sorted(path for path in before | now if before.get(path) != now.get(path))
        if not edited:
            return ""
        name = os.path.relpath(edited[0], self._project)
        return os.fsencode(name).decode("utf-8", "backslashreplace")

    def _differences(self) -> dict[Path, str] | None:
        try:
            listed = ask_git(
                self._top, "diff", "--name-only", "-z", "--no-renames", self._commit, "--"
            )
        except NoAnswerError:
            return None
        paths = (self._top / os.fsdecode(name) for name in listed.split(b"\0") if name)
        return {path: _digest(path) for path in paths if self._matters(path)}


def _digest(path: Path) -> str:
    try:
        with path.open("rb") as file:
            return hashlib.file_digest(file, "sha256").hexdigest()
    except OSError:  # it was deleted, or is a submodule
        return ""
