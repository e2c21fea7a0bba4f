"""A target's journal: the applies that have changed it, as lines of JSON.

An apply appends one line before its first change, and one with its tasks after the last. Each line
is complete in itself, and replaces the earlier ones of its run. No login reads the journal. Anybody
with the login account, or with root privileges, can edit it, so its lines are untrusted text.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import UTC, datetime

import msgspec
from msgspec.structs import replace

from preflight.notes.storage import (
    APPLY_BYTES,
    JournalEntry,
    JournalLine,
    JournalTask,
    is_plausible,
    name_digest,
)

_MAX_LINE_BYTES = 32 * 1024  # so that one apply cannot push all others out
_ALL_BYTES = 16 * 1024 * 1024
_MAX_TEXT = 200
_decoder = msgspec.json.Decoder(JournalEntry)


def journal_name(target: str) -> str:
    """Return the name of a target's journal. It must not look like that of a last-change file."""
    return f"journal-{name_digest([target])}.ndjson"


def journal_line(target: str, entry: JournalEntry, former: Sequence[str] = ()) -> JournalLine:
    """Return an entry as it is written now. If it is too long, its last tasks are only counted.

    ``former`` has the names under which the target has journals from before it was renamed.
    """
    now, tasks = datetime.now(UTC), entry.tasks
    entry = replace(
        entry,
        written_at=max(now, entry.at),
        user=_storable(entry.user),
        playbook=_storable(entry.playbook),
        program=_storable(entry.program),
        tasks=None if tasks is None else tuple(_fitting(tasks)),
    )
    apply_bytes = APPLY_BYTES if entry.playbook else _ALL_BYTES
    names = tuple(map(journal_name, former))
    return JournalLine(journal_name(target), _encode(entry), apply_bytes, names)


def decode_entry(line: bytes) -> JournalEntry | None:
    """Return ``None`` for a damaged line."""
    with suppress(msgspec.DecodeError, UnicodeError, RecursionError):
        entry = _decoder.decode(line)
        if is_plausible(entry.at) and is_plausible(entry.written_at):
            return entry
    return None


def _fitting(tasks: tuple[JournalTask, ...]) -> Iterator[JournalTask]:
    size = 0
    for index, task in enumerate(tasks):
        stored = replace(task, name=_storable(task.name))
        size += len(_encode(stored))
        if size > _MAX_LINE_BYTES:
            rest = tasks[index:]
            worst = next((it for it in rest if it.outcome != "changed"), task)
            yield replace(worst, key="…", name=f"and {len(rest)} more")
            return
        yield stored


def _storable(text: str) -> str:
    """Shorten a text, and replace what is not valid Unicode, as in the name of a file."""
    return text[:_MAX_TEXT].encode(errors="replace").decode()


def _encode(value: object) -> str:
    return json.dumps(msgspec.to_builtins(value), separators=(",", ":"))  # in ASCII
