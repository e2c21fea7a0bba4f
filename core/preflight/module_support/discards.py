"""Show the local files that a built-in action would discard, and bind them to a review.

The action's check prints a line ``preflight-discards: PATH`` for each. A review binds the names but
not the contents, because a running app may keep writing to a file whose loss was approved.
If its only output is ``FOLDER: finding``, the files are named relative to that folder.
"""

from __future__ import annotations

import re

from msgspec.structs import replace

from preflight.events import Change
from preflight.interfaces.module import CheckResult, TaskContext
from preflight.interfaces.resources import path_resource
from preflight.interfaces.target import ExecResult
from preflight.module_support.script_output import only_line
from preflight.system.listing import first_few
from preflight.warnings import Warn

_LINE = re.compile(r"^preflight-discards: ([^\r\n]+)", re.MULTILINE)
_MAX_SHOWN = 20


def with_discards(check: CheckResult, result: ExecResult, ctx: TaskContext) -> CheckResult:
    """Add the files that ``result`` names to ``check``, and warn if another task writes one."""
    paths: list[str] = list(dict.fromkeys(_LINE.findall(f"{result.text}\n{result.error_text}")))
    if not paths or not check.needs_change:
        return check
    written = {
        touch.resource
        for effects in ctx.run.planned_effects()
        for touch in effects.touches
        if touch.is_change
    }
    if path := next((path for path in paths if path_resource(path) in written), None):
        fix = "make that change in the repository, or outside the checkout"
        ctx.warn(
            Warn.CONFLICTING_TASKS.saying(
                f"this task and the one that changes {path} undo each other: {fix}"
            )
        )
    changes = [Change(path=path, before="local change", after="discarded") for path in paths]
    folder = only_line(result, "").partition(": ")[0]
    prefix = folder.rstrip("/") + "/" if folder else ""
    names = first_few([path.removeprefix(prefix) for path in paths], _MAX_SHOWN)
    return replace(
        check,
        message=f"{check.message}; discards {names}",
        essential=[*changes, Change(path="", after=check.message)],
    )
