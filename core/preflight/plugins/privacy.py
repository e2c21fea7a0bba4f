"""Ask a target which files ordinary users cannot read."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from shlex import quote
from typing import Protocol, cast

from msgspec.structs import replace

from preflight.errors import PreflightError
from preflight.interfaces.module import TaskContext
from preflight.interfaces.review_gate import NO_REVIEW
from preflight.redaction import is_private_mode
from preflight.scripting.posix import IS_MISSING, STAT
from preflight.warnings import NamedWarning, Warn

# A new file gets 644. One that cannot be inspected counts as 0.
_MODE = """
if [ -e "$p" ]; then stat_of "$p" || echo 0
elif [ -x "${p%/*}/" ] && [ ! -L "$p" ] || is_missing "$p"; then echo 644
else echo 0
fi
"""


class _FileState(Protocol):
    private: bool


def is_windows(ctx: TaskContext) -> bool:
    return ctx.target.info.runtime_kind == "windows-powershell"


def quote_path(path: str) -> str:
    return quote(path if path.startswith("/") else f"./{path}")


async def public_files(paths: Sequence[str], ctx: TaskContext) -> set[str]:
    """Return those that every account surely can read, or could once they are created."""
    if is_windows(ctx):
        return {path for path in paths if await _is_public_on_windows(path, ctx)}
    if paths:
        script = f"{STAT}{IS_MISSING}for p in {' '.join(map(quote_path, paths))}; do{_MODE}done"
        with suppress(PreflightError, ValueError):
            lines = (await ctx.exec(script, short=True)).text.splitlines()
            modes = zip(paths, (int(line.partition(":")[0], 8) for line in lines), strict=True)
            return {path for path, mode in modes if not is_private_mode(mode)}
    return set()


async def warnings_of_write(
    name: Warn, path: str, data: bytes, ctx: TaskContext
) -> list[NamedWarning]:
    """Return the warnings with this name that the module ``file`` has about writing ``data``."""
    found: list[NamedWarning] = []
    quiet = replace(ctx, review=NO_REVIEW, on_warning=found.append, is_for_plugin=True)
    with suppress(PreflightError):  # the write itself reports the cause
        await ctx.run.call_builtin("file", {"dest": path, "content": data}, quiet, False)
    return [warning for warning in found if warning.name is name]


async def _is_public_on_windows(path: str, ctx: TaskContext) -> bool:
    quiet = replace(ctx, review=NO_REVIEW, on_warning=_ignore)
    with suppress(PreflightError):
        # The module reads the permissions only of a file that differs.
        check = await ctx.run.call_builtin("file", {"dest": path, "content": "\0"}, quiet, False)
        return not cast("_FileState", check.state).private
    return False


def _ignore(_warning: object) -> None:
    pass
