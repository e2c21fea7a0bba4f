"""Read the journals of machines, and merge them into the project's change list."""

from __future__ import annotations

import asyncio
from collections.abc import Container, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from preflight.engine.queries import connect, mask_credentials
from preflight.errors import PreflightError, TargetError
from preflight.events.types import timestamp
from preflight.history.changes.database import (
    listed_applies,
    machines_of,
    merge_journals,
    read_bookmarks,
)
from preflight.history.changes.journals import JournalPart
from preflight.history.changes.rows import Bookmark
from preflight.interfaces.target import Target
from preflight.notes.changes import ChangeNote, decode_change_note, last_change
from preflight.notes.identity import former_names
from preflight.notes.journal import journal_name
from preflight.notes.shared import read_shared
from preflight.notes.storage import read_from
from preflight.project.inventory.hosts import Host
from preflight.records.last_seen import LastSeenRecorder
from preflight.system.open_files import connections_that_fit

_WITHIN_S = 300  # for one machine


class Refreshed(NamedTuple):
    """What has become of one machine's journal."""

    bookmark: Bookmark | None  # None if nothing could be read
    problem: str = ""  # why it could not be read, or only in part
    missing_run: str = ""  # a run that has changed the machine, and has no entry


async def refresh_journals(
    project: Path, hosts: Sequence[Host], inventory: Container[str], *, concurrency: int
) -> dict[str, Refreshed]:
    """Read the journals of ``hosts``. ``inventory`` has all names. Raises ``ChangeListError``."""
    known, last_seen = read_bookmarks(project), LastSeenRecorder(project)
    slots = asyncio.Semaphore(connections_that_fit(concurrency))
    parts: list[JournalPart] = []
    problems: dict[str, str] = {}
    notes: dict[str, list[ChangeNote]] = {}

    async def visit(host: Host) -> None:
        try:
            async with (
                slots,
                asyncio.timeout(_WITHIN_S) as limit,
                connect(host, last_seen, limit) as target,
            ):
                account = target.account
                try:
                    await read_shared(target)
                    last_seen.record_last_change(host.name, last_change(account))
                except TargetError as exc:  # the account's own journal can still be read
                    problems[host.name] = mask_credentials(exc.message, host)
                notes[host.name] = [*filter(None, map(decode_change_note, account.change_notes))]
                parts.append(await _read(target, known.get(host.name, Bookmark()), inventory))
        except PreflightError as exc:
            problems[host.name] = mask_credentials(exc.message, host)
        except TimeoutError:
            problems[host.name] = f"no answer within {_WITHIN_S} s"

    try:
        async with asyncio.TaskGroup() as group:
            for host in hosts:
                group.create_task(visit(host))
    finally:
        last_seen.save()
    read = merge_journals(project, ((part.machine, *part.read()) for part in parts))
    missing = _without_entry(project, notes, read)
    return {
        name: Refreshed(read.get(name), problems.get(name, ""), missing.get(name, ""))
        for name in (host.name for host in hosts)
    }


async def _read(target: Target, bookmark: Bookmark, inventory: Container[str]) -> JournalPart:
    names = [*map(journal_name, (*former_names(target, inventory), target.name))]
    data = await read_from(target, names, bookmark.offset) if bookmark.line else b""
    if bookmark.line and data.partition(b"\n")[0] == bookmark.line:
        return JournalPart(target.name, bookmark, data)
    return JournalPart(target.name, Bookmark(), await read_from(target, names, 0))


def _without_entry(
    project: Path, notes: Mapping[str, Sequence[ChangeNote]], read: Mapping[str, Bookmark]
) -> dict[str, str]:
    """Return, by machine, a run that its last-change files name and its journal should have too."""
    runs = {note.run for each in notes.values() for note in each}
    applies = [it for it in listed_applies(project, of_journals=True) if it.run_id in runs]
    listed = {
        (apply.run_id, machine)
        for apply, machines in machines_of(project, applies, of_journals=True).items()
        for machine in machines
    }
    return {
        name: note.run
        for name, bookmark in read.items()
        for note in notes[name]
        if "" < bookmark.since < timestamp(note.at.timestamp()) and (note.run, name) not in listed
    }
