"""The catalogue of warnings, and the value that carries a name and a text."""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum, auto

from preflight.errors import Problem

_MAX_TASK_NAMES = 3


class Warn(StrEnum):
    """The stable name of a warning. Each has an entry in docs/reference/warnings.md.

    Both have the same groups, each in alphabetical order. A released name that is deleted moves
    to ``RETIRED``.
    """

    # The project and the inventory

    # Playbooks and templates

    # Secrets and security

    # Runs

    # Files and folders
    INLINE_TEMPLATE_TAG = auto()

    # Commands and the system
    FROM_SCRIPT = auto()

    # Apps and the desktop on Linux
    APP_BACKGROUND_SERVER = auto()
    APP_CANNOT_WRITE = auto()
    APP_COMMAND_MISSING = auto()
    APP_EDITS_SAVED = auto()
    APP_EXCLUDED_FILES_STAY = auto()
    APP_KILLED = auto()
    APP_LINK_LEAVES_BUILD = auto()
    APP_OTHER_COPY = auto()
    APP_RESTARTS_ITSELF = auto()
    APP_UNKNOWN = auto()
    APP_UNKNOWN_FILES = auto()
    BROWSER_ACCOUNT_MISSING = auto()
    BROWSER_MISSING = auto()
    BROWSER_NOT_CLOSED = auto()
    BROWSER_PAGE_MISSING = auto()
    DESKTOP_MISSING = auto()
    POINTER_STAYS_VISIBLE = auto()

    # Apps and the desktop on Windows

    # Plugins
    FROM_PLUGIN = auto()

    def saying(self, text: str) -> NamedWarning:
        """Return this warning with its text, which gives the cause and the fix."""
        return NamedWarning(self, text)

    def about(self, problem: Problem) -> NamedWarning:
        """Return this warning with the text and the location of ``problem``."""
        return self.saying(problem.message).at(problem)


RETIRED: frozenset[str] = frozenset()
"""The names of warnings that no longer exist. A project may still list them, without effect."""


class NamedWarning(Problem):
    """A warning. Its ``message`` is its ``text`` after the names of the ``tasks`` it concerns.

    ``is_waived`` means that its task ignores it. ``str()`` leaves out the name: see ``labelled``.
    """

    __slots__ = ("is_waived", "name", "tasks", "text")

    def __init__(
        self, name: Warn, text: str, *, tasks: Sequence[str] = (), is_waived: bool = False
    ) -> None:
        super().__init__(_task_prefix(tasks) + text)
        self.name = name
        self.text = text
        self.tasks = tuple(tasks)
        self.is_waived = is_waived

    def __eq__(self, other: object) -> bool:
        return isinstance(other, NamedWarning) and self._identity() == other._identity()

    def __hash__(self) -> int:
        return hash(self._identity())

    def __repr__(self) -> str:
        return f"NamedWarning({self.labelled!r})"

    def _identity(self) -> tuple[object, ...]:
        return self.name, str(self), self.is_waived

    @property
    def labelled(self) -> str:
        """The location, the message and the name, as the operator sees them."""
        return named_text(str(self), self.name)

    def at(self, place: Problem) -> NamedWarning:
        """Return this warning at the location of ``place``."""
        moved = NamedWarning(self.name, self.text, tasks=self.tasks, is_waived=self.is_waived)
        moved.file, moved.line = place.file, place.line
        moved.column, moved.pointer = place.column, place.pointer
        return moved

    def with_text(self, text: str) -> NamedWarning:
        """Return this warning with another text, such as its own after a path."""
        return NamedWarning(self.name, text, tasks=self.tasks, is_waived=self.is_waived).at(self)


def named_text(text: str, name: str) -> str:
    """Return a warning's text with its name. Records of releases before 0.7.0 have no names."""
    return f"{text} [{name}]" if name else text


def with_name(warning: Problem) -> Problem:
    """Return a warning whose message ends with its name."""
    if not isinstance(warning, NamedWarning):
        return warning
    return warning.with_text(named_text(warning.text, warning.name))


def script_warning(line: str) -> NamedWarning:
    """Return the warning that a script on a target gives as ``NAME: TEXT``, or as any text."""
    name, _, text = line.partition(": ")
    if text and name in set(Warn):
        return Warn(name).saying(text)
    return Warn.FROM_SCRIPT.saying(line)


def _task_prefix(tasks: Sequence[str]) -> str:
    if not tasks:
        return ""
    names = ", ".join(map(repr, tasks[:_MAX_TASK_NAMES]))
    more = f" and {len(tasks) - _MAX_TASK_NAMES} more" if len(tasks) > _MAX_TASK_NAMES else ""
    return f"{'task' if len(tasks) == 1 else 'tasks'} {names}{more}: "
