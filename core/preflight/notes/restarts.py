"""The rules for the due restarts in a note. ``found`` is the note before this run's first change.

A task's handlers become due before its change. After the target's tasks, only those stay that the
state still has as due. One that ran for another controller is *done*, so that its state drops it.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from msgspec.structs import replace

from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Due, Note, latest


def causes_of(settings: NoteSettings, found: Note, handler: str) -> list[str] | None:
    """Return the tasks whose changes wait for a handler, or ``None`` if the note cannot tell."""
    causes = [due.cause for due in _due_from_others(settings, found) if due.handler == handler]
    last_ran = found.definitions.get(handler)
    if found.broken_by and last_ran and last_ran not in settings.definitions.values():
        causes = causes or settings.handlers.get(handler, [])
    return causes if causes or found.settled_at > settings.reviewed_at else None


def with_change(settings: NoteSettings, task: str, note: Note) -> Note:
    added = [Due(handler, task, settings.run.id) for handler in _handlers_of(settings, task)]
    if definition := settings.definitions.get(task):
        note = replace(note, definitions=note.definitions | {task: definition})
    return replace(
        note,
        due=tuple(dict.fromkeys([*note.due, *added])),
        done=tuple(due for due in note.done if due not in added),
    )


def settled(
    settings: NoteSettings,
    found: Note,
    note: Note,
    *,
    asked: Collection[str],
    left: Collection[Due],
    statuses: Mapping[str, str],
) -> Note:
    """Keep what the state has ``left`` as due. It knows only of the handlers that it ``asked``."""
    if not settings.handlers:
        return note
    unknown = _due_from_others(settings, found)
    done = [due for due in unknown if statuses.get(due.handler) in ("ok", "changed")]
    seen = [due for due in unknown if due.handler in asked and due not in done]
    unseen = [due for due in unknown if due.handler not in asked]
    newer = [due for due in note.due if due not in found.due and due.run != settings.run.id]
    due = tuple(dict.fromkeys([*latest(seen), *unseen, *newer, *sorted(left)]))
    all_done = latest(each for each in (*note.done, *done) if each not in due)
    if set(due) == set(note.due) and note.settled_at >= settings.reviewed_at:
        return note
    return replace(note, due=due, done=all_done, settled_at=settings.run.started_at)


def _due_from_others(settings: NoteSettings, found: Note) -> list[Due]:
    """Return the entries of unknown runs. The cause's handlers stand in for one now gone."""
    entries: list[Due] = []
    for due in found.due:
        if due.run in settings.known_runs:
            continue
        if due.handler in settings.handlers:
            entries.append(due)
        else:
            entries += [replace(due, handler=key) for key in _handlers_of(settings, due.cause)]
    return entries


def _handlers_of(settings: NoteSettings, cause: str) -> list[str]:
    return [key for key, causes in settings.handlers.items() if cause in causes]
