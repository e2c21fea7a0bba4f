"""The tasks with which ``doctor --modules`` tries a module on a throwaway resource."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from preflight.interfaces.module import Args

Task = tuple[str, Args]
"""A module and its params."""

HARMLESS_PROGRAM = r"C:\Windows\System32\whoami.exe"
"""A program for the Windows resources that need one."""


class Machine(NamedTuple):
    """The target of a trial.

    ``name`` is a random name for the resource, and ``password`` one for an account. ``path``
    returns a path in a temporary folder, which is removed afterwards.
    """

    name: str
    windows: bool
    init: str
    password: str
    path: Callable[[str], str]


class Trial(NamedTuple):
    """The tasks that create, change and remove one resource. Each must make a change."""

    create: Sequence[Task]
    change: Sequence[Task] = ()
    remove: Sequence[Task] = ()
    privileged: bool = False


def ensure_trial(
    module: str, identity: Args, create: Args, change: Args, *, privileged: bool = False
) -> Trial:
    """Return the trial of a module that removes its resource with ``ensure: absent``."""
    return Trial(
        [(module, {**identity, **create})],
        [(module, {**identity, **create, **change})] if change else [],
        [(module, {**identity, "ensure": "absent"})],
        privileged,
    )
