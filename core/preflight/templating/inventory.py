"""The questions that ``groups`` and ``hostvars`` ask of the inventory, and their answers.

A template never holds the inventory. Each lookup becomes a small :class:`Question`, such as "the
value at hostvars, north, port". The answers that a template has got are therefore exactly what its
result depends on. Digests hash those answers, and a bundle stores them.

``inventory_maps.py`` asks the questions, and ``plan/inventory.py`` answers them.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable, Iterable
from typing import Literal, Protocol, TypeAlias

import msgspec

from preflight.system.patterns import lazy_pattern

GROUPS = "groups"
HOSTVARS = "hostvars"
INVENTORY_NAMES = (GROUPS, HOSTVARS)
MAP_METHODS = ("get", "items", "keys", "values")
LOGIN_NAMES = ("ansible_host", "ansible_port", "ansible_user")
OTHER_HOSTS = ""
"""In place of a host's name, it stands for all hosts that have no answer of their own."""

INVENTORY_WORD = lazy_pattern(r"(?<!target\.)\bgroups\b|\bhostvars\b")
"""A text without a match uses neither name, unless one of its variables does."""

KeyPath: TypeAlias = tuple[str | int, ...]


class Question(msgspec.Struct, frozen=True, omit_defaults=True):
    """A question about ``path``, which begins with one of the two names. Bundles store it.

    ``has`` asks whether a map has the last key, and ``member`` whether a group has the last name.
    With ``like_ansible``, a variable is rendered as for the template file of a role.
    """

    kind: Literal["value", "keys", "has", "member"]
    path: KeyPath
    like_ansible: bool = False


class Answer(msgspec.Struct, frozen=True, omit_defaults=True):
    """The answer to a :class:`Question`. Bundles store it.

    ``data`` is in ``value``. The content of a ``map`` takes further questions, and so does that of
    a ``list`` with maps in it, whose length is in ``value``. ``absent`` is a missing key.
    ``undefined`` and ``error`` have a ``message``, and only the former gives way to a default.
    An ``implied`` value is one of :data:`LOGIN_NAMES` that an Ansible inventory does not set.
    ``made_from`` names the other variables from which a variable was rendered.
    """

    kind: Literal["data", "map", "list", "absent", "undefined", "error", "implied"]
    value: object = None
    message: str = ""
    made_from: tuple[str, ...] = ()


Answers: TypeAlias = list[tuple[Question, Answer]]


class Memory:
    """The latest results that were worked out from one inventory, for other hosts to reuse."""

    _KEPT = 8  # for each subject, so that results which differ by host do not fill the memory

    def __init__(self) -> None:
        self._results: dict[Hashable, deque[object]] = {}

    def recent(self, subject: Hashable) -> deque[object]:
        """Return the results for a subject. Add new ones at the left, and iterate over a copy."""
        return self._results.setdefault(subject, deque(maxlen=self._KEPT))


class Inventory(Protocol):
    """What templates can know about the hosts of a project. Its answers never change."""

    memory: Memory

    def answer(self, question: Question) -> Answer: ...

    def candidates(self, path: KeyPath) -> Iterable[str]:
        """Return the keys of a map, as suggestions in an error. They do not count as read."""
        ...


class Recorder:
    """An inventory that remembers the answers that it passes on."""

    def __init__(self, inventory: Inventory) -> None:
        self._inventory = inventory
        self.memory = inventory.memory
        self.answers: dict[Question, Answer] = {}

    def answer(self, question: Question) -> Answer:
        answer = self.answers[question] = self._inventory.answer(question)
        return answer

    def candidates(self, path: KeyPath) -> Iterable[str]:
        return ()


def written(path: KeyPath) -> str:
    """Return a path as a template would write it, such as ``hostvars['north'].port``."""
    text = str(path[0])
    for depth, key in enumerate(path[1:]):
        text += f".{key}" if depth and str(key).isidentifier() else f"[{key!r}]"
    return text
