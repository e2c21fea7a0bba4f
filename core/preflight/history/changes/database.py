"""Store and query the change list, in SQLite.

The file uses the rollback journal, because a write-ahead log does not work on a network share.
Most machines of a run have the same change, so its texts are stored once, in the table ``tasks``.
"""

from __future__ import annotations

import os
import sqlite3
import time
from collections.abc import Collection, Generator, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from preflight.events.types import timestamp
from preflight.history.changes.rows import (
    Apply,
    ChangedTask,
    ChangeListError,
    ChangeRow,
    database_path,
)
from preflight.system.paths import ensure_private_directory

KEEP_DAYS = 400

_FORMAT = 1
_READ_WAIT_S = 5.0
_MAX_EXPIRED = 20  # applies for each write, so that a clock that is years ahead cannot erase all
_SCHEMA = (
    """CREATE TABLE applies (
        id INTEGER PRIMARY KEY, run_id TEXT NOT NULL, started_at TEXT NOT NULL,
        ended_at TEXT NOT NULL, playbook TEXT NOT NULL, user TEXT NOT NULL,
        git_commit TEXT NOT NULL, has_edits INTEGER NOT NULL, extent INTEGER NOT NULL,
        UNIQUE (started_at, run_id))""",
    """CREATE TABLE tasks (
        id INTEGER PRIMARY KEY, apply INTEGER NOT NULL, key TEXT NOT NULL, name TEXT NOT NULL,
        outcome TEXT NOT NULL, summary TEXT NOT NULL, action TEXT NOT NULL,
        action_name TEXT NOT NULL)""",
    """CREATE TABLE changes (
        apply INTEGER NOT NULL, machine TEXT NOT NULL, key TEXT NOT NULL, at TEXT NOT NULL,
        task INTEGER NOT NULL, PRIMARY KEY (apply, machine, key)) WITHOUT ROWID""",
    "CREATE INDEX tasks_of_apply ON tasks (apply)",
    f"PRAGMA user_version = {_FORMAT}",
)
_APPLY_COLUMNS = "run_id, started_at, ended_at, playbook, user, git_commit, has_edits"
_TASK_COLUMNS = "key, name, outcome, summary, action, action_name"


def store_changes(
    project: Path,
    readings: Sequence[tuple[int, Sequence[ChangeRow]]],
    *,
    recorded: Collection[str] = (),
    wait_s: float = 0,
) -> None:
    """Store the rows of some runs, and delete expired runs, in one transaction.

    Each reading has the rows of one run, and the *extent* to which its record was read. It replaces
    the run's rows, unless those have a greater extent. ``recorded`` has the start times of the runs
    that still have a record, which do not expire. Raises :class:`ChangeListError`.
    """
    path = database_path(project)
    with _explaining_errors(path):
        ensure_private_directory(path.parent)
        with suppress(FileExistsError):  # SQLite would let everybody read a new file
            os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600))
        with closing(_connect(path, wait_s)) as db:  # closing rolls back an open transaction
            db.execute("BEGIN IMMEDIATE")
            if not _has_tables(db, path):
                for statement in _SCHEMA:
                    db.execute(statement)
            for extent, rows in readings:
                _replace_apply(db, extent, rows)
            _expire(db, recorded)
            db.execute("COMMIT")


def query_changes(
    project: Path,
    *,
    machines: Collection[str] | None = None,
    since: str = "",
    until: str = "",
    words: Sequence[str] = (),
    limit: int | None = None,
) -> list[ChangeRow]:
    """Return the matching rows, newest first. Raises :class:`ChangeListError`.

    ``since`` and ``until`` are inclusive, and formatted like the times of events. Each of the
    ``words`` must be a part of the task's name, its action's name or its summary, in any case.
    ``limit`` counts runs, so that a change on many machines is never cut in two.
    """
    wanted = None if machines is None else set(machines)
    until = until or "9"  # later than any time
    rows: list[ChangeRow] = []
    run_count = 0
    with _reading(project) as db:
        if db is None:
            return []
        applies = db.execute(
            f"SELECT id, {_APPLY_COLUMNS} FROM applies WHERE ended_at >= ? AND started_at <= ? "
            "ORDER BY started_at DESC",
            (since, until),
        )
        for number, *columns in applies.fetchall():
            if run_count == limit:
                break
            apply, tasks = _apply(columns), _matching_tasks(db, number, words)
            if not tasks:
                continue
            found = [
                ChangeRow(at, machine, tasks[task], apply)
                for at, machine, task in _changes(db, number, wanted)
                if task in tasks and since <= at <= until
            ]
            run_count += bool(found)
            rows += found
    return sorted(rows, key=lambda row: row.at, reverse=True)


def listed_machines(project: Path) -> list[str]:
    """Return the names of all machines in the list. Raises :class:`ChangeListError`."""
    with _reading(project) as db:
        found = db.execute("SELECT DISTINCT machine FROM changes") if db else ()
        return sorted(name for (name,) in found)


def listed_applies(project: Path) -> list[Apply]:
    """Return the runs in the list, newest first. Raises :class:`ChangeListError`."""
    with _reading(project) as db:
        if db is None:
            return []
        query = f"SELECT {_APPLY_COLUMNS} FROM applies ORDER BY started_at DESC"
        return [_apply(columns) for columns in db.execute(query)]


def _apply(columns: Sequence[str]) -> Apply:
    run_id, started_at, ended_at, playbook, user, commit, has_edits = columns
    return Apply(run_id, started_at, ended_at, playbook, user, commit, bool(has_edits))


def _matching_tasks(
    db: sqlite3.Connection, apply: int, words: Sequence[str]
) -> dict[int, ChangedTask]:
    """Search in Python, because SQLite ignores the case of ASCII letters only."""
    tasks: dict[int, ChangedTask] = {}
    query = f"SELECT id, {_TASK_COLUMNS} FROM tasks WHERE apply = ?"
    for number, key, name, outcome, summary, action, action_name in db.execute(query, (apply,)):
        task = ChangedTask(key, name, outcome, summary, action, action_name)
        if task.matches(words):
            tasks[number] = task
    return tasks


def _changes(
    db: sqlite3.Connection, apply: int, machines: Collection[str] | None
) -> list[tuple[str, str, int]]:
    query = "SELECT at, machine, task FROM changes WHERE apply = ?"
    if machines is None:
        return db.execute(query, (apply,)).fetchall()
    query += " AND machine = ?"
    return [row for name in sorted(machines) for row in db.execute(query, (apply, name))]


def _replace_apply(db: sqlite3.Connection, extent: int, rows: Sequence[ChangeRow]) -> None:
    apply = rows[0].apply
    query = "SELECT id, extent FROM applies WHERE started_at = ? AND run_id = ?"
    if stored := db.execute(query, (apply.started_at, apply.run_id)).fetchone():
        if stored[1] > extent:  # another process has read more of the record meanwhile
            return
        _delete_apply(db, stored[0])
    insert = f"INSERT INTO applies ({_APPLY_COLUMNS}, extent) VALUES (?, ?, ?, ?, ?, ?, ?, ?)"
    number = db.execute(insert, (*apply, extent)).lastrowid
    insert = f"INSERT INTO tasks (apply, {_TASK_COLUMNS}) VALUES (?, ?, ?, ?, ?, ?, ?)"
    tasks = {
        task: db.execute(insert, (number, *task)).lastrowid
        for task in dict.fromkeys(row.task for row in rows)
    }
    db.executemany(
        "INSERT OR REPLACE INTO changes VALUES (?, ?, ?, ?, ?)",
        [(number, row.machine, row.task.key, row.at, tasks[row.task]) for row in rows],
    )


def _expire(db: sqlite3.Connection, recorded: Collection[str]) -> None:
    cutoff = timestamp(max(0, time.time() - KEEP_DAYS * 86400))
    query = "SELECT id, started_at FROM applies WHERE started_at < ? ORDER BY started_at"
    expired = [number for number, at in db.execute(query, (cutoff,)) if at not in recorded]
    for number in expired[:_MAX_EXPIRED]:
        _delete_apply(db, number)


def _delete_apply(db: sqlite3.Connection, number: int) -> None:
    db.execute("DELETE FROM changes WHERE apply = ?", (number,))
    db.execute("DELETE FROM tasks WHERE apply = ?", (number,))
    db.execute("DELETE FROM applies WHERE id = ?", (number,))


def _connect(path: Path, wait_s: float) -> sqlite3.Connection:
    return sqlite3.connect(path, timeout=wait_s, isolation_level=None)


@contextmanager
def _reading(project: Path) -> Generator[sqlite3.Connection | None]:
    """Open the list for one consistent reading. Yields ``None`` if nothing was stored yet."""
    path = database_path(project)
    with _explaining_errors(path):
        try:
            path.stat()
        except (FileNotFoundError, NotADirectoryError):
            yield None
            return
        with closing(_connect(path, _READ_WAIT_S)) as db:
            db.execute("BEGIN")
            yield db if _has_tables(db, path) else None


def _has_tables(db: sqlite3.Connection, path: Path) -> bool:
    (version,) = db.execute("PRAGMA user_version").fetchone()
    if version > _FORMAT:
        raise ChangeListError(f"{path} was written by a newer release: upgrade preflight")
    return version == _FORMAT


@contextmanager
def _explaining_errors(path: Path) -> Generator[None]:
    try:
        yield
    except OSError as exc:
        raise ChangeListError.unwritable(path, exc.strerror or str(exc)) from exc
    except sqlite3.Error as exc:
        code = getattr(exc, "sqlite_errorcode", 0) & 0xFF  # without the extended part
        if code in (sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED):
            problem = f"{path} is locked: if that lasts, close the program that has it open"
            raise ChangeListError(problem) from exc
        if code in (0, sqlite3.SQLITE_ERROR, sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB):
            raise ChangeListError(
                f"{path} is damaged ({exc}): restore it from a backup, or move it away, and "
                "preflight starts a new list from the run records that are left"
            ) from exc
        raise ChangeListError.unwritable(path, str(exc)) from exc
