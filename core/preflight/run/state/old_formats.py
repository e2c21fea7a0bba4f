"""Read the state files of Preflight 1.0, which are versions 1 and 2.

Those files are ``state/provision.json`` and ``state/targets/NAME.json``, and are read only if a
target has no state yet. If version 0.1 wrote the state, edits to files and templates are noticed
only after the next apply.
"""

from __future__ import annotations

from typing import cast

import msgspec

from preflight.events import Status
from preflight.run.state.digests import Digests
from preflight.run.state.model import TaskState

UNKNOWN = "?"
"""The digest of a param that Preflight 1.0 redacted."""

_REDACTED = b"[redacted]"


class _Task(msgspec.Struct):
    task_name: str = ""
    module: str = ""
    status: Status = "ok"
    timestamp: str = ""
    param_summary: dict[str, object] | None = None


class _State(msgspec.Struct):
    tasks: dict[str, _Task] | None = None


def read_old_tasks(data: bytes, digests: Digests) -> dict[str, TaskState]:
    """Return the tasks of a file, with digests in place of params. Raises ``MsgspecError``."""

    def digest(value: object) -> str:
        return UNKNOWN if _REDACTED in msgspec.json.encode(value) else digests.of_value(value)

    tasks = msgspec.json.decode(data, type=_State).tasks or {}
    return {
        key: TaskState(
            name=task.task_name or key,
            module=task.module,
            status=task.status,
            at=task.timestamp,
            given={name: digest(value) for name, value in _params(task).items()},
        )
        for key, task in tasks.items()
    }


def _params(task: _Task) -> dict[str, object]:
    """Return a task's params, which were nested one level deeper if it had ``become``."""
    summary = task.param_summary or {}
    if set(summary) == {"become", "params"}:
        return cast("dict[str, object]", summary["params"] or {})
    return summary
