"""What a run tells the keepers of its targets' notes."""

from __future__ import annotations

import msgspec

from preflight.events import Basis
from preflight.notes.answers import Stop
from preflight.notes.storage import Halt, Origin, Run
from preflight.project.playbook.builtin_steps import BuiltinSteps


class NoteSettings(msgspec.Struct, frozen=True, kw_only=True):
    """What the keepers of one run share. Tasks are given by their keys."""

    project: str = ""
    playbook: str = ""
    run_id: str = ""
    started_at: str = ""
    reviewed_at: str = ""
    known_runs: frozenset[str] = frozenset()
    retried: dict[str, Run | None] = {}  # by target that has tasks left
    retried_bases: dict[str, Basis] = {}  # by task; a part that differed between targets is empty
    recorded_stops: dict[str, Stop] = {}  # by target, as this controller has recorded them
    recorded_halts: dict[str, tuple[Halt, ...]] = {}  # by target, in case it has no note
    left_out: frozenset[str] = frozenset()  # the targets that are excluded by name
    unchecked: frozenset[str] = frozenset()  # the targets without health checks
    origin: Origin = Origin()  # of this run
    has_tags: bool = False
    changing_tasks: frozenset[str] = frozenset()
    handlers: dict[str, list[str]] = {}  # with their causes
    definitions: dict[str, str] = {}  # the digest of each handler as it is written
    builtin_steps: BuiltinSteps = BuiltinSteps()
    has_waves: bool = False
    has_soak: bool = False
    has_fleet: bool = False  # it has several targets, and so could have waves
    may_write: bool = False

    @property
    def can_end_halts(self) -> bool:
        """A rollout with tags and no soak may neither repair the bad change nor see it fail."""
        return self.has_soak or not self.has_tags

    @property
    def run(self) -> Run:
        return Run(self.run_id, self.started_at)
