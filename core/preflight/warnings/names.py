"""The parts of a warning's declaration, and the value that carries a name and a text."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from enum import Enum, StrEnum, auto
from typing import NamedTuple, Self

from preflight.errors import Problem

_MAX_TASK_NAMES = 3


class Default(Enum):
    """What a warning does if the project has set no level for it."""

    WARN = auto()
    """The warning is shown, and the run continues."""
    ERROR = auto()
    """The result would certainly be wrong, so preflight refuses."""
    GUARD = auto()
    """An error that protects a machine against a loss, a leak or a change that halted a rollout.

    Only a guard can refuse a bundle or a saved review, whose playbook was judged when it was saved.
    """


class Topic(Enum):
    """A group of warnings. The value completes the manual's heading "Warnings about …"."""

    PROJECT = "the project and the inventory"
    PLAYBOOKS = "playbooks and templates"
    SECRETS = "secrets and security"
    RUNS = "runs"
    FILES = "files and folders"
    SYSTEM = "commands and the system"
    APPS = "apps and the desktop"
    PLUGINS = "plugins"


class Declared(str):
    """A name with its level and topic. It is a string, so type checkers see ``Warn`` as text."""

    default: Default
    topic: Topic

    def __new__(cls, name: str, default: Default, topic: Topic) -> Self:
        declared = super().__new__(cls, name)
        declared.default = default
        declared.topic = topic
        return declared


class WarningName(StrEnum):
    """The stable name of a warning. The members are those of ``Warn``, in ``catalogue.py``."""

    def __init__(self, declared: Declared) -> None:
        self.default = declared.default
        self.topic = declared.topic

    def saying(self, text: str, *, is_advisory: bool = False) -> NamedWarning:
        """Return this warning with its text, which gives the cause and the fix."""
        return NamedWarning(self, text, is_advisory=is_advisory)

    def about(self, problem: Problem, *, is_advisory: bool = False) -> NamedWarning:
        """Return this warning with the text and the location of ``problem``."""
        return self.saying(problem.message, is_advisory=is_advisory).at(problem)


class Subject(NamedTuple):
    """What a warning about the inventory or a variable concerns.

    ``owners`` are names of hosts and groups, and ``None`` stands for every host. ``variable`` is
    the path of the variable that has the doubtful ``value``.
    """

    owners: frozenset[str] | None = None
    variable: tuple[str, ...] = ()
    value: object = None

    def includes(self, host: str, groups: Iterable[str]) -> bool:
        """Return whether this concerns the host of that name, which is in ``groups``."""
        return self.owners is None or not self.owners.isdisjoint(("all", host, *groups))


class NamedWarning(Problem):
    """A warning. Its ``message`` is its ``text`` after the names of the ``tasks`` it concerns.

    ``is_waived`` means that its task ignores it. ``str()`` leaves out the name: see ``labelled``.
    One that ``is_advisory`` is only a guess, so it stays a warning even if its name is an error.
    """

    __slots__ = ("is_advisory", "is_waived", "name", "subject", "tasks", "text")

    def __init__(
        self,
        name: WarningName,
        text: str,
        *,
        tasks: Sequence[str] = (),
        is_waived: bool = False,
        is_advisory: bool = False,
    ) -> None:
        super().__init__(_task_prefix(tasks) + text)
        self.name = name
        self.text = text
        self.tasks = tuple(tasks)
        self.is_waived = is_waived
        self.is_advisory = is_advisory
        self.subject = Subject()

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
        moved.is_advisory, moved.subject = self.is_advisory, self.subject
        moved.file, moved.line = place.file, place.line
        moved.column, moved.pointer = place.column, place.pointer
        return moved

    def concerning(
        self, owners: Iterable[str] | None, variable: Iterable[str] = (), value: object = None
    ) -> NamedWarning:
        """Return this warning with a :class:`Subject`, so that it cannot stop other hosts."""
        warning = self.at(self)
        names = None if owners is None else frozenset(owners)
        warning.subject = Subject(names, tuple(variable), value)
        return warning

    def with_advisory(self, is_advisory: bool) -> NamedWarning:
        """Return this warning as one that is only shown, or as one that may refuse a run."""
        warning = self.at(self)
        warning.is_advisory = is_advisory
        return warning

    def with_text(self, text: str) -> NamedWarning:
        """Return this warning with another text, such as its own after a path."""
        warning = NamedWarning(
            self.name,
            text,
            tasks=self.tasks,
            is_waived=self.is_waived,
            is_advisory=self.is_advisory,
        )
        warning.subject = self.subject
        return warning.at(self)


class OwnCommitWarning(NamedWarning):
    """A ``newer_commit`` warning about an apply from the checkout that gets the warning."""

    __slots__ = ()


def named_text(text: str, name: str) -> str:
    """Return a warning's text with its name. Records of releases before 0.7.0 have no names."""
    return f"{text} [{name}]" if name else text


def with_name(warning: NamedWarning) -> NamedWarning:
    """Return a warning whose message ends with its name."""
    return warning.with_text(named_text(warning.text, warning.name))


def _task_prefix(tasks: Sequence[str]) -> str:
    if not tasks:
        return ""
    shown = list(dict.fromkeys(tasks))[:_MAX_TASK_NAMES]  # tasks may share a name
    more = f" and {len(tasks) - len(shown)} more" if len(tasks) > len(shown) else ""
    return f"{'task' if len(shown) == 1 else 'tasks'} {', '.join(map(repr, shown))}{more}: "
