r"""Tell a target's launchers that an apply has changed the machine.

Any task may be the repair of an app, such as one that adds a font, so crashes from before the last
change do not count for health. The launchers watch one file, and a new line in it is a change.

That file is ``/etc/preflight/changed``, or ``C:\Program Files\Preflight Apps\changed``. On Linux
any account may write it, since the account that applies need not be root.
"""

from __future__ import annotations

import asyncio
import uuid
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import cast

from preflight.errors import PreflightError
from preflight.interfaces.target import Script, ScriptTarget, Target
from preflight.project.playbook.model import TaskSpec
from preflight.project.playbook.task_keys import POWERSHELL_COMMAND_ID, SH_COMMAND_ID

_LAUNCHER_ACTIONS = ("preflight/linux-desktop", "preflight/windows-launcher")
_TIMEOUT_S = 15.0
_POSIX = 'f=/etc/preflight/changed; [ ! -w "$f" ] || echo {token} >"$f"'
_WINDOWS = Script(
    name="last-change",
    text="""\
param([psobject]$Params)
$path = "$env:ProgramFiles/Preflight Apps/changed"
if ([IO.File]::Exists($path)) { [IO.File]::WriteAllText($path, $Params.line) }
""",
)


async def announce_change(
    target: Target, tasks: Sequence[TaskSpec], statuses: Mapping[str, str]
) -> None:
    """Write a new line if a task has changed the target. A machine without apps is not asked.

    If that fails, the earlier crashes merely count for the rest of their hour.
    """
    if not any(statuses.get(task.key) == "changed" and not _is_one_off(task) for task in tasks):
        return
    if not (target.account.has_launcher or any(map(installs_launcher, tasks))):
        return
    token = uuid.uuid4()
    with suppress(PreflightError, TimeoutError):
        async with asyncio.timeout(_TIMEOUT_S):
            if target.info.runtime_kind == "posix-shell":
                await target.exec(_POSIX.format(token=token), short=True)
            else:
                await cast("ScriptTarget", target).call(_WINDOWS, {"line": f"{token}\n"})


def _is_one_off(task: TaskSpec) -> bool:
    """``exec`` reports every command as a change, even ``preflight-app status``."""
    return task.id in (SH_COMMAND_ID, POWERSHELL_COMMAND_ID)


def installs_launcher(task: TaskSpec) -> bool:
    """Return whether a task is a step of the launcher, which every app needs."""
    return any(action.ref in _LAUNCHER_ACTIONS for action in task.actions)
