"""The facts about a run that each target's ``NoteKeeper`` needs."""

from __future__ import annotations

import msgspec

from preflight.events import Basis
from preflight.notes.answers import Stop
from preflight.notes.storage import Halt, Origin, Run
from preflight.project.playbook.builtin_steps import BuiltinSteps


class NoteSettings(msgspec.Struct, frozen=True, kw_only=True):
    """What the keepers of one run share. Tasks are given by their keys.

    ``engine/note_settings.py`` builds it. With the default value, no note is read or written.
    """

    project: str = ""
    playbook: str = ""
    run_id: str = ""
    started_at: str = ""
    # When the review that this run applies was checked, or empty without a review.
    reviewed_at: str = ""
    # The ids of the other runs that this checkout has recorded.
    known_runs: frozenset[str] = frozenset()
    # The run that a retry continues (or None), for each target that has tasks to run.
    retried: dict[str, Run | None] = {}
    # The basis of each task in that run. A part that differed between targets is empty.
    retried_bases: dict[str, Basis] = {}
    recorded_stops: dict[str, Stop] = {}  # by target, as this controller has recorded them
    recorded_halts: tuple[Halt, ...] = ()  # open or closed, as this controller has recorded them
    # The inventory's targets, except those that the run excludes by name.
    awaitable: frozenset[str] = frozenset()
    unchecked: frozenset[str] = frozenset()  # the targets without health checks
    # By target, the digests in `TargetHistory.trusted_checks`. Only a rollout has them.
    trusted_checks: dict[str, frozenset[str]] = {}
    origin: Origin = Origin()  # of this run
    playbook_origin: Origin = Origin()  # of a run without flags
    # The run has --tags or --skip-tags, so it may leave out tasks.
    has_tags: bool = False
    skipped_tasks: frozenset[str] = frozenset()  # because of their tags
    # The tasks that are not read-only.
    changing_tasks: frozenset[str] = frozenset()
    # Maps each handler to its causes, the tasks in its `on_change`.
    handlers: dict[str, list[str]] = {}
    definitions: dict[str, str] = {}  # the digest of each handler as it is written
    builtin_steps: BuiltinSteps = BuiltinSteps()
    has_waves: bool = False
    has_soak: bool = False
    soak_s: float = 0
    is_at_once: bool = False  # its only wave has all targets, and no soak
    is_bypass: bool = False  # the operator has asked for that with flags
    may_write: bool = False

    @property
    def is_rollout(self) -> bool:
        """Whether the run tries a change on one target first. Only such a run closes a halt."""
        return self.has_waves and not self.is_at_once

    @property
    def run(self) -> Run:
        return Run(self.run_id, self.started_at)
