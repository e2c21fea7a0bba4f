"""The values in which a target's note is reported to the state recorder and to the rollout.

``keeper.py`` derives them from the note. They are plain structs, because the rollout may be in
another process than the target. ``notes/__init__.py`` defines the terms. Tasks are given by their
keys, and each ``..._at`` is the time at which a run started, or empty if there was no such run.
"""

from __future__ import annotations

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
    # The halts that the target has been told of, open or closed.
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
    # The tasks that rollouts have changed since the target last ended a soak.
    unproven_tasks: frozenset[str] = frozenset()

    @property
    def last_pass(self) -> str:
        """``passed_at``, unless the target may have failed or missed that rollout's soak."""
        return "" if self.broken_at or self.unproven_at else self.passed_at


class Stop(msgspec.Struct, frozen=True, kw_only=True):
    """A rollout that stopped at a target after it had changed that target with ``tasks``.

    If ``is_broken``, it left the target unhealthy. Otherwise it ended during the target's soak.
    """

    run: Run
    origin: Origin | None
    tasks: frozenset[str]
    is_broken: bool
