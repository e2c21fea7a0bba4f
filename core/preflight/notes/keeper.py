"""Keep one target's note during a run.

Each entry names the run that made it, and counts only if this controller has no record of that run.

=========================================  ===============================================
a task with handlers is about to change    they are noted as due
the target's tasks have ended              only those stay that the state still has as due
a rollout turns a healthy target unwell    it is noted as broken
an apply finds it healthy                  it is no longer broken
=========================================  ===============================================
"""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import Collection, Mapping

import msgspec
from msgspec.structs import replace

from preflight.events import HealthChecked, HealthPhase
from preflight.interfaces.target import Target
from preflight.notes.storage import Due, Note, read_note, write_note


class NoteSettings(msgspec.Struct, frozen=True, kw_only=True):
    """What the keepers of one run share. ``handlers`` maps each one's key to its causes."""

    project: str = ""
    playbook: str = ""
    run_id: str = ""
    started_at: str = ""
    reviewed_at: str = ""
    known_runs: frozenset[str] = frozenset()
    handlers: dict[str, list[str]] = {}
    may_read: bool = False
    may_write: bool = False


class NoteKeeper:
    """Reads the note once, and writes it only when its content changes."""

    def __init__(self, settings: NoteSettings | None = None) -> None:
        self._settings = settings or NoteSettings()
        self._target: Target | None = None
        self._file = ""
        self._found = self._note = Note()
        self._recalled: set[str] = set()  # the handlers that the state has been told about
        self._writing = asyncio.Lock()  # background tasks share the note

    async def open(self, target: Target) -> None:
        """Use this connection from now on."""
        settings, self._target = self._settings, target
        if settings.may_read and not self._file:
            key = repr([settings.project, settings.playbook, target.name]).encode()
            self._file = f"{hashlib.sha256(key).hexdigest()[:32]}.json"
            self._found = self._note = await read_note(target, self._file)

    @property
    def has_handlers(self) -> bool:
        return self._settings.may_write and bool(self._settings.handlers)

    @property
    def broken_at(self) -> str:
        """When a rollout of which this controller has no record broke the target, if one did."""
        return "" if self._note.broken_by in self._settings.known_runs else self._note.broken_at

    @property
    def passed_at(self) -> str:
        return self._note.passed_at

    def recall(self, handler: str) -> list[str] | None:
        """Return the causes for which unknown runs left a handler due.

        ``None`` means that it has none, but that no apply has ended here since the review.
        """
        self._recalled.add(handler)
        causes = [due.cause for due in self._unknown() if due.handler == handler]
        return causes if causes or self._found.settled_at > self._settings.reviewed_at else None

    async def before_change(self, task: str) -> None:
        added = [self._entry(handler, task) for handler in self._handlers_of(task)]
        await self._save(replace(self._note, due=tuple(dict.fromkeys([*self._note.due, *added]))))

    async def settle(self, triggers: Collection[tuple[str, str]]) -> None:
        """Keep the ``triggers`` that the state still has, each a handler and its cause."""
        unseen = [due for due in self._unknown() if due.handler not in self._recalled]
        left = [self._entry(handler, cause) for handler, cause in sorted(triggers)]
        note = replace(self._note, due=tuple(dict.fromkeys([*unseen, *left])))
        if note != self._note or note.settled_at < self._settings.reviewed_at:
            await self._save(replace(note, settled_at=self._settings.started_at))

    async def note_health(
        self, health: HealthChecked, earlier: Mapping[HealthPhase, HealthChecked]
    ) -> None:
        """Note a result. Only a target that a rollout changes has one from before."""
        note, settings = self._note, self._settings
        before = None if health.phase == "before" else earlier.get("before")
        if health.verdict == "healthy":
            passed_at = settings.started_at if before else note.passed_at
            await self._save(replace(note, passed_at=passed_at, broken_at="", broken_by=""))
        elif health.verdict and before and any(e.verdict == "healthy" for e in earlier.values()):
            broken = replace(note, broken_at=settings.started_at, broken_by=settings.run_id)
            await self._save(replace(broken, passed_at=self._found.passed_at))

    def _unknown(self) -> list[Due]:
        """Return the entries of unknown runs. The cause's handlers stand in for one now gone."""
        entries: list[Due] = []
        for due in self._found.due:
            if due.run in self._settings.known_runs:
                continue
            if due.handler in self._settings.handlers:
                entries.append(due)
            else:
                entries += [replace(due, handler=key) for key in self._handlers_of(due.cause)]
        return entries

    def _handlers_of(self, cause: str) -> list[str]:
        return [key for key, causes in self._settings.handlers.items() if cause in causes]

    def _entry(self, handler: str, cause: str) -> Due:
        noted = (due for due in self._note.due if (due.handler, due.cause) == (handler, cause))
        return next(noted, Due(handler, cause, self._settings.run_id))

    async def _save(self, note: Note) -> None:
        if self._settings.may_write and self._target and note != self._note:
            self._note = note
            async with self._writing:
                await write_note(self._target, self._file, self._note)
