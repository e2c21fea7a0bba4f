"""Add to a large state file without writing all of it again.

A task with ``creates`` saves the state before and after its command, so a long playbook would write
bytes in proportion to the square of its tasks. Instead, the run appends a line of JSON to a hidden
file beside the state file, with the new results and all current marks. It writes the whole state,
and removes these *additions*, when they outgrow it, when anything else changes, and when the target
is finished. They therefore outlast only a run that dies.

The first line is the SHA-256 of the state file that they extend. They do not count for any other
content, so a crash between writing the state and removing them does no harm.
"""

from __future__ import annotations

import hashlib
import os
from pathlib import Path

import msgspec
from msgspec.structs import replace

from preflight.run.state.model import PartialApply, PlaybookState, TaskState


class _Addition(msgspec.Struct):
    tasks: dict[str, TaskState]
    in_progress: dict[str, PartialApply]


def path_of(state_file: Path) -> Path:
    """Return the file of additions. The state file's own name may leave no room for a suffix."""
    name = hashlib.sha256(os.fsencode(state_file.name)).hexdigest()[:16]
    return state_file.parent / f".{name}.additions"


def header(whole: bytes) -> bytes:
    """Return the first line of the additions to a state file with this content."""
    return hashlib.sha256(whole).hexdigest().encode() + b"\n"


def line_between(old: PlaybookState, new: PlaybookState) -> bytes | None:
    """Return the line that turns ``old`` into ``new``, or ``None`` if no line can."""
    is_rest_equal = replace(old, tasks=new.tasks, in_progress=new.in_progress) == new
    if not is_rest_equal or not old.tasks.keys() <= new.tasks.keys():
        return None
    results = {key: task for key, task in new.tasks.items() if old.tasks.get(key) != task}
    return msgspec.json.encode(_Addition(results, new.in_progress)) + b"\n"


def append(path: Path, line: bytes, *, durable: bool) -> None:
    """Add a line to existing additions. Raises ``OSError``."""
    with path.open("ab") as file:
        file.write(line)
        if durable:
            file.flush()
            os.fsync(file.fileno())


def applied(state: PlaybookState, whole: bytes, added: bytes) -> PlaybookState:
    """Return ``state``, which was decoded from ``whole``, with its additions."""
    if not added or not added.startswith(header(whole)):
        return state
    tasks, in_progress = dict(state.tasks), state.in_progress
    for line in added.splitlines()[1:]:
        try:
            addition = msgspec.json.decode(line, type=_Addition)
        except (msgspec.MsgspecError, UnicodeDecodeError):
            break  # its write was interrupted, so no command has started since
        tasks |= addition.tasks
        in_progress = addition.in_progress
    return replace(state, tasks=tasks, in_progress=in_progress)
