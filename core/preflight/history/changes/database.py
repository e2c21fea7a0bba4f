"""Store and query the change list, in SQLite.

The file uses the rollback journal, because a write-ahead log does not work on a network share.
Most machines of a run have the same change, so its texts are stored once, in the table ``tasks``.
A second file has the same tables for the machines' journals, and their bookmarks.
"""

from __future__ import annotations

import os
import sqlite3
import time
from collections.abc import Callable, Collection, Generator, Iterable, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from preflight.events.types import timestamp
from preflight.history.changes.rows import (
    NO_CHANGE,
    Apply,
    Bookmark,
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
_BOOKMARKS = """CREATE TABLE bookmarks (
    machine TEXT PRIMARY KEY, position INTEGER NOT NULL, line BLOB NOT NULL,
    damaged_before INTEGER NOT NULL, damaged INTEGER NOT NULL, since TEXT NOT NULL,
    read_at TEXT NOT NULL)"""
_APPLY_COLUMNS = "run_id, started_at, ended_at, playbook, user, git_commit, has_edits"
_TASK_COLUMNS = "key, name, outcome, summary, action, action_name"
_INSERT_APPLY = f"INSERT INTO applies ({_APPLY_COLUMNS}, extent) VALUES (?, ?, ?, ?, ?, ?, ?, ?)"
_INSERT_TASK = f"INSERT INTO tasks (apply, {_TASK_COLUMNS}) VALUES (?, ?, ?, ?, ?, ?, ?)"
_INSERT_CHANGE = "INSERT OR REPLACE INTO changes VALUES (?, ?, ?, ?, ?)"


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
    with _writing(database_path(project), _SCHEMA, wait_s) as db:
        for extent, rows in readings:
            _replace_apply(db, extent, rows)
        _expire(db, recorded)


def merge_journals(
    project: Path, journals: Iterable[tuple[str, Sequence[ChangeRow], Bookmark]]
) -> dict[str, Bookmark]:
    """Store the rows and bookmarks of machines, and return the bookmarks.

    The rows replace those of the same run on that machine. Raises :class:`ChangeListError`.
    """
    bookmarks: dict[str, Bookmark] = {}
    path = database_path(project, of_journals=True)
    with _writing(path, (*_SCHEMA, _BOOKMARKS), _READ_WAIT_S) as db:
        task_numbers: dict[int, dict[ChangedTask, int | None]] = {}
        for machine, rows, bookmark in journals:
            applies = {apply: _merge_apply(db, apply) for apply in {row.apply for row in rows}}
            delete = "DELETE FROM changes WHERE apply = ? AND machine = ?"
            db.executemany(delete, [(number, machine) for number in applies.values()])
            for row in rows:
                number = applies[row.apply]
                if number not in task_numbers:
                    task_numbers[number] = {task: n for n, task in _tasks(db, number).items()}
                if row.task not in (tasks := task_numbers[number]):
                    tasks[row.task] = db.execute(_INSERT_TASK, (number, *row.task)).lastrowid
                db.execute(_INSERT_CHANGE, (number, machine, row.task.key, row.at, tasks[row.task]))
            insert = "INSERT OR REPLACE INTO bookmarks VALUES (?, ?, ?, ?, ?, ?, ?)"
            db.execute(insert, (machine, *bookmark))
            bookmarks[machine] = bookmark
        _expire(db, ())
    return bookmarks


def read_bookmarks(project: Path) -> dict[str, Bookmark]:
    """Return how far each machine's journal was read. Raises :class:`ChangeListError`."""
    with _reading(project, of_journals=True) as db:
        found = db.execute("SELECT * FROM bookmarks") if db else ()
        return {
            machine: Bookmark(offset, line, damaged_before, damaged, since, read_at)
            for machine, offset, line, damaged_before, damaged, since, read_at in found
        }


def machines_of(
    project: Path, applies: Iterable[Apply], *, of_journals: bool = False
) -> dict[Apply, set[str]]:
    """Return the machines that the list has for some runs. Raises :class:`ChangeListError`."""
    query = (
        "SELECT DISTINCT machine FROM changes "
        "WHERE apply = (SELECT id FROM applies WHERE started_at = ? AND run_id = ?)"
    )
    with _reading(project, of_journals=of_journals) as db:
        return {
            apply: {name for (name,) in db.execute(query, (apply.started_at, apply.run_id))}
            for apply in applies
            if db
        }


def query_changes(
    project: Path,
    *,
    machines: Collection[str] | None = None,
    since: str = "",
    until: str = "",
    words: Sequence[str] = (),
    limit: int | None = None,
    of_journals: bool = False,
    leave_out: Callable[[Apply], Collection[str]] = lambda _: (),
) -> list[ChangeRow]:
    """Return the matching rows, newest first. Raises :class:`ChangeListError`.

    ``since`` and ``until`` are inclusive, and formatted like the times of events. Each of the
    ``words`` must be a part of the task's name, its action's name or its summary, in any case.
    ``limit`` counts runs, so that a change on many machines is never cut in two. ``leave_out``
    returns the machines whose rows of a run are not wanted. A journal's row has no paths, and
    matches all words, because its task may have changed anything.
    """
    wanted = None if machines is None else set(machines)
    until = until or "9"  # later than any time
    rows: list[ChangeRow] = []
    run_count = 0
    with _reading(project, of_journals=of_journals) as db:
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
            apply = _apply(columns)
            # The search is in Python, because SQLite ignores the case of ASCII letters only.
            tasks = {
                key: task
                for key, task in _tasks(db, number).items()
                if task != NO_CHANGE and (task.matches(words) or of_journals)
            }
            if not tasks:
                continue
            left_out = leave_out(apply)
            found = [
                ChangeRow(at, machine, tasks[task], apply)
                for at, machine, task in _changes(db, number, wanted)
                if task in tasks and since <= at <= until and machine not in left_out
            ]
            run_count += bool(found)
            rows += found
    return sorted(rows, key=lambda row: row.at, reverse=True)


def listed_machines(project: Path, *, of_journals: bool = False) -> list[str]:
    """Return the names of all machines in the list. Raises :class:`ChangeListError`."""
    with _reading(project, of_journals=of_journals) as db:
        found = db.execute("SELECT DISTINCT machine FROM changes") if db else ()
        return sorted(name for (name,) in found)


def listed_applies(project: Path, *, of_journals: bool = False) -> list[Apply]:
    """Return the runs in the list, newest first. Raises :class:`ChangeListError`."""
    with _reading(project, of_journals=of_journals) as db:
        if db is None:
            return []
        query = f"SELECT {_APPLY_COLUMNS} FROM applies ORDER BY started_at DESC"
        return [_apply(columns) for columns in db.execute(query)]


def _apply(columns: Sequence[str]) -> Apply:
    run_id, started_at, ended_at, playbook, user, commit, has_edits = columns
    return Apply(run_id, started_at, ended_at, playbook, user, commit, bool(has_edits))


def _tasks(db: sqlite3.Connection, apply: int) -> dict[int, ChangedTask]:
    query = f"SELECT id, {_TASK_COLUMNS} FROM tasks WHERE apply = ?"
    return {
        number: ChangedTask(key, name, outcome, summary, action, action_name)
        for number, key, name, outcome, summary, action, action_name in db.execute(query, (apply,))
    }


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
    number = db.execute(_INSERT_APPLY, (*apply, extent)).lastrowid
    tasks = {
        task: db.execute(_INSERT_TASK, (number, *task)).lastrowid
        for task in dict.fromkeys(row.task for row in rows)
    }
    db.executemany(
        _INSERT_CHANGE,
        [(number, row.machine, row.task.key, row.at, tasks[row.task]) for row in rows],
    )


def _merge_apply(db: sqlite3.Connection, apply: Apply) -> int:
    """Return the number of a run, which each machine has seen end at another time."""
    db.execute(
        f"{_INSERT_APPLY} ON CONFLICT (started_at, run_id) DO UPDATE SET ended_at = "
        "max(ended_at, excluded.ended_at), has_edits = max(has_edits, excluded.has_edits)",
        (*apply, 0),
    )
    query = "SELECT id FROM applies WHERE started_at = ? AND run_id = ?"
    return db.execute(query, (apply.started_at, apply.run_id)).fetchone()[0]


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
def _writing(path: Path, schema: Sequence[str], wait_s: float) -> Generator[sqlite3.Connection]:
    """Open a list for one transaction, and create it if it is new."""
    with _explaining_errors(path):
        ensure_private_directory(path.parent)
        with suppress(FileExistsError):  # SQLite would let everybody read a new file
            os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600))
        with closing(_connect(path, wait_s)) as db:  # closing rolls back an open transaction
            db.execute("BEGIN IMMEDIATE")
            if not _has_tables(db, path):
                for statement in schema:
                    db.execute(statement)
            yield db
            db.execute("COMMIT")


@contextmanager
def _reading(project: Path, *, of_journals: bool = False) -> Generator[sqlite3.Connection | None]:
    """Open the list for one consistent reading. Yields ``None`` if nothing was stored yet."""
    path = database_path(project, of_journals=of_journals)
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
