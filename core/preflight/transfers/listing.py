"""List what is at the paths that a task changes, so that a review notices any later edit.

The result maps each existing path to a stamp. That of a file has its size and the time of its last
write, so nothing large is read. A path that cannot be examined is stamped as such.
"""

from __future__ import annotations

import ntpath
import posixpath
from collections.abc import Sequence

from preflight.errors import ModuleError
from preflight.interfaces.effects import Touch
from preflight.interfaces.module import TaskContext
from preflight.module_support.by_runtime import is_windows
from preflight.module_support.params import quote_path
from preflight.module_support.paths.inspection import GUARDED_PARENTS
from preflight.module_support.script_output import expect
from preflight.scripting.posix import STAT
from preflight.transfers.excludes import Excludes
from preflight.transfers.folders import batches
from preflight.transfers.staging import folders_of
from preflight.transfers.target_files import inspect_path
from preflight.transfers.tree import without_excluded

_UNREADABLE = "unreadable"
_DIRECTORY = "directory"

# Prints one stamp for each path, and an empty one if it is missing. A removal follows no link.
_STAMP = rf"""{STAT}
LC_ALL=C TZ=UTC; export LC_ALL TZ
stamp() {{
  if [ -L "$2" ] && {{ [ "$1" = deletes ] || [ ! -e "$2" ]; }}; then echo link; readlink "$2"
  elif [ -d "$2" ]; then echo {_DIRECTORY}; stat_of "$2"
  elif [ -e "$2" ]; then
    echo file; stat_of "$2"
    stat -L -c '%s %y' "$2" 2>/dev/null || stat -L -f'%z %Fm' "$2" 2>/dev/null || cksum <"$2"
  fi
  printf '\000'
}}
"""


async def list_paths(touches: Sequence[Touch], ctx: TaskContext) -> dict[str, str]:
    """Stamp the path of each touch, and the content of a folder if the touch may change that."""
    stamps = await (_windows_stamps if is_windows(ctx) else _posix_stamps)(touches, ctx)
    listing: dict[str, str] = {}
    for touch, stamp in zip(touches, stamps, strict=True):
        if stamp:
            listing[touch.path] = stamp
        if stamp.startswith(_DIRECTORY) and _lists_content(touch):
            listing |= await _content(touch, ctx)
    return listing


def _lists_content(touch: Touch) -> bool:
    """A system or home folder is huge and never at rest, so only its removal lists it."""
    if touch.verb in ("writes", "deletes"):
        return touch.verb == "deletes"
    path = posixpath.normpath(ntpath.splitdrive(touch.path)[1].replace("\\", "/"))
    return touch.verb == "replaces" or posixpath.dirname(path) not in GUARDED_PARENTS


async def _content(touch: Touch, ctx: TaskContext) -> dict[str, str]:
    excludes = None if touch.verb == "deletes" else Excludes(touch.exclude)
    join = ntpath.join if "\\" in touch.path and is_windows(ctx) else posixpath.join
    try:
        entries = (await folders_of(ctx).scan(touch.path, excludes)).entries
    except ModuleError:
        return {join(touch.path, "*"): _UNREADABLE}
    if excludes is not None:
        entries = without_excluded(entries, excludes)
    return {
        join(touch.path, name.encode("utf-8", "backslashreplace").decode()): (
            _DIRECTORY if entry.kind == "directory" else entry.stamp
        )
        for name, entry in entries.items()
    }


async def _posix_stamps(touches: Sequence[Touch], ctx: TaskContext) -> list[str]:
    stamps: list[str] = []
    for batch in batches([f"stamp {touch.verb} {quote_path(touch.path)}" for touch in touches]):
        result = await ctx.exec(_STAMP + "\n".join(batch), short=True)
        expect(result, "cannot inspect the task's paths")
        stamps += result.text.split("\0")[:-1]
    if len(stamps) != len(touches):
        raise ModuleError("cannot inspect the task's paths: the output is incomplete")
    return stamps


async def _windows_stamps(touches: Sequence[Touch], ctx: TaskContext) -> list[str]:
    stamps: list[str] = []
    for touch in touches:
        try:
            state = await inspect_path(touch.path, ctx, sha256="unknown")
        except ModuleError:
            stamps.append(_UNREADABLE)
        else:
            stamps.append(f"{state.kind} {state.sha256}" if state.exists else "")
    return stamps
