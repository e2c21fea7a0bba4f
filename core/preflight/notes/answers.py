"""The values in which a target's note is reported to the state recorder and to the rollout.

``keeper.py`` derives them from the note. They are plain structs, because the rollout may be in
another process than the target. ``notes/__init__.py`` defines the terms. Tasks are given by their
keys, and each ``..._at`` is the time at which a run started, or empty if there was no such run.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from typing import TypeAlias

import msgspec

from preflight.notes.storage import Due, Halt, Origin, Run


class NotedHandler(msgspec.Struct, frozen=True, kw_only=True):
    """What a note says about one handler.

    ``causes`` are the tasks whose changes still wait for the handler. ``None`` means that the note
    cannot tell: it lists none, but no apply has ended on the target since the review was made.
    """

    causes: list[str] | None = None
    # The pending restarts that another controller has since carried out.
    done: list[Due] = []
    # Another apply has begun a change here since the halt that this controller recorded.
    has_later_apply: bool = False


class EarlierRollouts(msgspec.Struct, frozen=True):
    """What one target's note says about earlier rollouts. ``halts.earlier_rollouts`` builds it.

    The rollout receives it with the target's first check, and ``halt_rules.py`` compares those of
    all targets to decide which one goes first. The default value stands for a target without a
    note.
    """

    # Another apply has begun a change here since the halt that this controller recorded.
    has_later_apply: bool = False
    # The rollout that broke this target. Empty again once an apply finds the target healthy.
    broken_at: str = ""
    # The last rollout without tags that left this target healthy.
    passed_at: str = ""
    # The entries about other targets, which broke while this one was waiting.
    halts: tuple[Halt, ...] = ()
    # The runs that may explain this target's present state: the run that broke it and all that have
    # changed it since, or only the last run that changed it if it is not noted as broken. Another
    # target's entry about this one is current only if its run is among these.
    suspect_runs: frozenset[Run] = frozenset()
    # The runs that changed this target before the rollout of `passed_at`. If a broken target's
    # suspect run is among them, this target has since moved on without it.
    overtaken_runs: frozenset[Run] = frozenset()
    # The tasks whose last change came from one of `suspect_runs`. Empty unless `broken_at` is set.
    breaking_tasks: frozenset[str] = frozenset()
    # The handlers that ran in the run that broke it, although none of their causes did.
    breaking_handlers: tuple[str, ...] = ()
    # The rollout for whose change this target still has to pass a soak.
    unproven_at: str = ""
    # That rollout, if the note lists it among the runs that began a change.
    unproven_run: Run | None = None
    # The tasks whose last change came from `unproven_run`.
    unproven_tasks: frozenset[str] = frozenset()


class Stop(msgspec.Struct, frozen=True, kw_only=True):
    """A rollout that stopped at a target after it had changed that target with ``tasks``.

    If ``is_broken``, it left the target unhealthy. Otherwise it ended during the target's soak.
    """

    run: Run
    origin: Origin | None
    tasks: frozenset[str]
    is_broken: bool


class Blame(msgspec.Struct, frozen=True):
    """What earlier halts say about the machines that are absent from this rollout.

    An *absent* machine has provided no note, because it did not answer or was not selected. Both
    dictionaries map such a machine's name to the suspects of the halts at that machine.

    For example, the task ``url`` broke machine ``a``, which is now switched off. ``unedited`` and
    ``awaited`` are both ``{"a": {"url"}}``. Once the user edits the task, ``unedited`` is empty,
    but ``awaited`` stays the same, because ``a`` should be the first to try the fix.
    """

    # The suspects of changes that are not known to have been edited. The rollout holds them back.
    unedited: dict[str, set[str]]
    # The suspects, edited or not, of the entries that still wait for the absent machine (see
    # `halt_rules.open_entries`). That machine should try these tasks before any other gets them.
    awaited: dict[str, set[str]]
    # The absent machines to warn about, because an earlier rollout may have stopped there. These
    # are the silent ones and the broken ones that were left out, unless the others' notes show that
    # the recorded halt has ended.
    stopped: set[str]


BlameAbsent: TypeAlias = Callable[
    [list[str], Mapping[str, EarlierRollouts], Mapping[str, set[str]]],
    Awaitable[Blame],
]
"""``HaltedChanges.blame_absent(silent, notes, needs)``, which a rollout calls after its checks.

- ``silent`` names the machines that should go first, but are offline or refused. This controller's
  records stand in for their notes.
- ``notes`` has the note of each machine that answered, by its name.
- ``needs`` has the keys of the tasks that would change each of the machines in ``notes``.
"""

AreEdited: TypeAlias = Callable[[str, list[Halt]], Awaitable[list[bool | None]]]
"""``HaltedChanges.are_edited(name, halts)``, for the entries in the note of the machine ``name``.

It returns one answer for each entry: ``True`` if the user has edited the halted change, ``False``
if not, and ``None`` if an upgrade of preflight hides the answer. Only ``True`` lifts the hold.
"""
