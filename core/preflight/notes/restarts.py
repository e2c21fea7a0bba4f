"""Keep track of due restarts in a target's note, so that any controller can make up for them.

Say that your apply writes a config file, and loses the connection before it restarts the player.
Your state file knows that the restart is due, but a colleague's does not. Their apply finds the
file correct, and would restart nothing. So the due restart is also kept on the target.

A *handler* is a task with ``on_change``, and its *causes* are the tasks that it lists there.
``keeper.py`` calls these pure functions at three points of a run:

1. Before a task changes anything, :func:`with_change` notes its handlers as due. Afterwards would
   be too late, since the run may die during the change.
2. At a handler, :func:`causes_of` says whether another controller has left it due.
3. After the last task, :func:`settled` removes what is no longer due. If their run made your
   restart, it notes that as *done*, so that your next run does not repeat it.

``found`` is the note before this run's first change, and ``note`` is the note as it is now.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from msgspec.structs import replace

from preflight.notes.settings import NoteSettings
from preflight.notes.storage import Due, Note, latest


def causes_of(settings: NoteSettings, found: Note, handler: str) -> list[str] | None:
    """Return the tasks whose changes wait for a handler, or ``None`` if the note cannot tell."""
    causes = [due.cause for due in _due_from_others(settings, found) if due.handler == handler]
    ran_as = found.definitions.get(handler)
    was_edited = ran_as and ran_as not in settings.definitions.values()
    if found.broken_by and was_edited:
        # The handler itself may have broken the target. Its fix must run though no cause changes.
        causes = causes or settings.handlers.get(handler, [])
    # A review may have approved this handler. Only a newer note shows that it is no longer due.
    is_current = found.settled_at > settings.reviewed_at
    return causes if causes or is_current else None


def done_by_others(settings: NoteSettings, found: Note, handler: str) -> list[Due]:
    """Return the restarts that another controller has made with the handler as it is written here.

    Another project can have the same names, and its handler restarts something else.
    """
    if found.definitions.get(handler) not in (None, *settings.definitions.values()):
        return []
    return [due for due in found.done if due.handler == handler]


def with_change(settings: NoteSettings, task: str, note: Note) -> Note:
    """Make the handlers of ``task`` due. If it is a handler itself, note how it is written."""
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
    """Return the note with only those restarts that are still due after the target's tasks.

    ``left`` is what this controller's state still has as due. ``asked`` has the handlers for which
    the run called :func:`causes_of`, and ``statuses`` has the result of each task.
    """
    if not settings.handlers:
        return note
    inherited = _due_from_others(settings, found)
    done = [due for due in inherited if statuses.get(due.handler) in ("ok", "changed")]
    not_done = [due for due in inherited if due.handler in asked and due not in done]
    not_asked = [due for due in inherited if due.handler not in asked]
    # Another controller may have added entries while this run was going on.
    newer = [due for due in note.due if due not in found.due and due.run != settings.run.id]
    due = tuple(dict.fromkeys([*latest(not_done), *not_asked, *newer, *sorted(left)]))
    all_done = latest(each for each in (*note.done, *done) if each not in due)
    if set(due) == set(note.due) and note.settled_at >= settings.reviewed_at:
        return note  # an unchanged note costs no write
    return replace(note, due=due, done=all_done, settled_at=settings.run.started_at)


def _due_from_others(settings: NoteSettings, found: Note) -> list[Due]:
    """Return what other controllers have left due. For our own runs, the state file decides.

    If a handler has since been renamed or removed, today's handlers of its cause are due instead.
    An unknown step of a built-in action stands for that action.
    """
    entries: list[Due] = []
    today = settings.builtin_steps.today
    for due in found.due:
        if due.run in settings.known_runs:
            continue
        handlers = today([due.handler]).intersection(settings.handlers) or {
            key for cause in today([due.cause]) for key in _handlers_of(settings, cause)
        }
        entries += [replace(due, handler=key) for key in sorted(handlers)]
    return entries


def _handlers_of(settings: NoteSettings, cause: str) -> list[str]:
    return [key for key, causes in settings.handlers.items() if cause in causes]
