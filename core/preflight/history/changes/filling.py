"""Add the run records that the change list lacks, and tell which records it has.

Most commands have nothing to add, and should not pay for opening a database. A small file next to
the database therefore says which records were read. It is valid only for one size and modification
time of the database, so all records are read again if the database is deleted or replaced.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec

from preflight.history.changes.rows import ChangeListError, ChangeRow, database_path
from preflight.records.run_folders import PastRun, list_runs
from preflight.run.link.protocol import is_listening
from preflight.system.atomic import atomic_write
from preflight.system.paths import ensure_private_directory

NO_SQLITE = "this Python has no module sqlite3: install the system's package for it"

_WAIT_S = 2.0  # for another process's transaction, which takes milliseconds
# The *extent* to which a record was read is one of these two, or its size if its run has died.
_RUNNING = 0
_WHOLE = 2**62


class _Progress(msgspec.Struct):
    database: tuple[int, int] = (0, 0)
    extents: dict[str, int] = {}


def fill_change_list(
    project: Path, runs: Sequence[PastRun], *, ending: str = "", is_awaited: bool = False
) -> str:
    """Add the applies among ``runs`` that the list lacks. Return what went wrong, or "".

    ``ending`` is the ID of this process's run, once all its tasks have ended. If the list
    ``is_awaited`` by a reader, it also gets the finished tasks of the runs in progress.
    """
    applies = [run for run in runs if run.started and run.started.may_change]
    if not applies:
        return ""
    known = _read_extents(project)
    extents: dict[str, int] = {}
    readings: list[tuple[int, list[ChangeRow]]] = []
    for run in applies:
        key = _key(run)
        with suppress(OSError):  # an unreadable record stays unlisted, and so is not pruned
            extent = _WHOLE if run.run_id == ending else _extent(run)
            is_due = is_awaited if extent == _RUNNING else known.get(key, _RUNNING) < extent
            if is_due and (rows := _read(run, extent)):
                readings.append((extent, rows))
            extents[key] = max(extent, known.get(key, _RUNNING))
    try:
        if readings:
            from preflight.history.changes.database import store_changes  # imports sqlite3

            recorded = {run.started.ts for run in applies if run.started}
            wait_s = _WAIT_S if ending or is_awaited else 0
            store_changes(project, readings, recorded=recorded, wait_s=wait_s)
        if readings or any(extent > known.get(key, _RUNNING) for key, extent in extents.items()):
            _write_extents(project, extents)
    except ChangeListError as exc:
        return str(exc)
    except ImportError:
        return NO_SQLITE
    return ""


def refresh_change_list(project: Path) -> str:
    """Bring the list up to date before a query. Return what went wrong, or ""."""
    return fill_change_list(project, list_runs(project), is_awaited=True)


def needed_by_change_list(project: Path) -> Callable[[PastRun], bool]:
    """Return a test for the finished runs that the list lacks, whose records must be kept."""
    extents = _read_extents(project)

    def is_needed(run: PastRun) -> bool:
        is_apply = run.started is not None and run.started.may_change
        return is_apply and extents.get(_key(run)) != _WHOLE

    return is_needed


def _key(run: PastRun) -> str:
    return f"{run.run_id} {run.started.ts if run.started else ''}"  # an ID can be reused


def _extent(run: PastRun) -> int:
    if run.finished is not None:
        return _WHOLE
    return _RUNNING if is_listening(run.folder) else run.record.stat().st_size


def _read(run: PastRun, extent: int) -> list[ChangeRow]:
    from preflight.history.changes.reading import read_changes  # most commands read no record

    assert run.started is not None
    return read_changes(run, run.started, is_running=extent == _RUNNING)


def _progress_path(project: Path) -> Path:
    return database_path(project).with_name("listed.json")


def _database_version(project: Path) -> tuple[int, int]:
    try:
        status = database_path(project).stat()
    except OSError:
        return 0, 0
    return status.st_size, status.st_mtime_ns


def _read_extents(project: Path) -> dict[str, int]:
    try:
        progress = msgspec.json.decode(_progress_path(project).read_bytes(), type=_Progress)
    except (OSError, msgspec.DecodeError, UnicodeDecodeError):
        return {}
    return progress.extents if progress.database == _database_version(project) else {}


def _write_extents(project: Path, extents: dict[str, int]) -> None:
    path = _progress_path(project)
    try:
        ensure_private_directory(path.parent)
        atomic_write(path, msgspec.json.encode(_Progress(_database_version(project), extents)))
    except OSError as exc:
        raise ChangeListError.unwritable(path, exc.strerror or str(exc)) from exc
