"""Read the journals of machines, and merge them into the project's change list."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from pathlib import Path

from preflight.engine.queries import connect, mask_credentials
from preflight.errors import PreflightError
from preflight.history.changes.database import merge_journals, read_bookmarks
from preflight.history.changes.journals import JournalPart
from preflight.history.changes.rows import Bookmark
from preflight.interfaces.target import Target
from preflight.notes.journal import journal_name
from preflight.notes.storage import read_from
from preflight.project.inventory.hosts import Host
from preflight.records.last_seen import LastSeenRecorder
from preflight.system.open_files import connections_that_fit

_WITHIN_S = 300  # for one machine


async def refresh_journals(
    project: Path, hosts: Sequence[Host], *, concurrency: int
) -> dict[str, Bookmark | str]:
    """Return each host's new bookmark, or why it has none. Raises ``ChangeListError``."""
    known, last_seen = read_bookmarks(project), LastSeenRecorder(project)
    slots = asyncio.Semaphore(connections_that_fit(concurrency))
    parts: list[JournalPart] = []
    problems: dict[str, str] = {}

    async def visit(host: Host) -> None:
        try:
            async with (
                slots,
                asyncio.timeout(_WITHIN_S) as limit,
                connect(host, last_seen, limit) as target,
            ):
                parts.append(await _read(target, known.get(host.name, Bookmark())))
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
    return {host.name: read.get(host.name) or problems[host.name] for host in hosts}


async def _read(target: Target, bookmark: Bookmark) -> JournalPart:
    name = journal_name(target.name)
    data = await read_from(target, name, bookmark.offset) if bookmark.line else b""
    if bookmark.line and data.partition(b"\n")[0] == bookmark.line:
        return JournalPart(target.name, bookmark, data)
    return JournalPart(target.name, Bookmark(), await read_from(target, name, 0))
