"""The rows of the change list, and the place of its file."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Literal, NamedTuple, TypeAlias

Outcome: TypeAlias = Literal["changed", "failed", "cancelled", "interrupted", "unknown"]
"""How a task ended after it began to change something. ``interrupted`` means that its run died.

``unknown`` stands for all tasks of an apply that only a machine's last-change file has named, or
whose entry in the machine's journal has no end.
"""

SETTINGS_PREFIX = "set "
"""Begins a summary that names the inputs of a built-in action, instead of its generated files."""


class ChangeListError(Exception):
    """The change list cannot be read or written. The message has the cause and the repair."""

    @staticmethod
    def unwritable(path: Path, cause: str) -> ChangeListError:
        return ChangeListError(
            f"cannot use {path} ({cause}): make sure that the disk has room, and that your "
            "account owns this file and its folder and may write to both"
        )


class Apply(NamedTuple):
    """A run that has changed something. IDs can be reused, so ``started_at`` identifies it too.

    Times are formatted like those of events. An ``exec`` has no ``playbook``.
    """

    run_id: str
    started_at: str
    ended_at: str
    playbook: str
    user: str
    commit: str
    has_edits: bool


class ChangedTask(NamedTuple):
    """What a task has changed, which is often the same on many machines.

    A step of a built-in action has the key and the name of the task that uses the ``action``.
    """

    key: str
    name: str
    outcome: Outcome
    summary: str
    action: str = ""
    action_name: str = ""

    def matches(self, words: Sequence[str]) -> bool:
        """Return whether each word is a part of the names or the summary, in any case."""
        text = f"{self.action_name}\n{self.name}\n{self.summary}".casefold()
        return all(word.casefold() in text for word in words)

    @property
    def lacks_paths(self) -> bool:
        """Whether the task has changed more paths than its summary names."""
        return re.search(r"(^|; )and \d+ more$", self.summary) is not None


NO_CHANGE = ChangedTask("", "", "unknown", "")
"""Stands for an apply that a journal lists without any change. No query returns it."""


def describe_command(program: str, outcome: Outcome) -> ChangedTask:
    """Return the task of a one-off command, whose ``program`` may be unknown."""
    return ChangedTask("command", "command", outcome, f"ran {program or 'a script'}")


class Bookmark(NamedTuple):
    """How far a machine's journal was read: up to the entry ``line``, which begins at ``offset``.

    The journal has ``damaged`` lines, and is complete ``since`` a time, unless it has no entries.
    """

    offset: int = 0
    line: bytes = b""
    damaged_before: int = 0
    damaged: int = 0
    since: str = ""
    read_at: str = ""


class ChangeRow(NamedTuple):
    """The change that one task of one run has made on one machine. Its texts are unsanitized."""

    at: str
    machine: str
    task: ChangedTask
    apply: Apply


def database_path(project: Path, *, of_journals: bool = False) -> Path:
    """Return the path of a project's change list, or of its copy of the machines' journals."""
    return project / ".preflight" / "changes" / ("journals.db" if of_journals else "changes.db")
