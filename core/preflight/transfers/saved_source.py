"""Read a small source again if it is saved during its upload.

An upload fails before it replaces anything once its source changes. That is right for a film that
is being exported, but an editor's save is over in a moment. So a small file that has come to rest
gets another attempt, from the start: it is hashed, compared, validated and sent anew.
"""

from __future__ import annotations

import time
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from pathlib import Path
from typing import TypeVar

from msgspec.structs import replace

from preflight.errors import PreflightError, Reason
from preflight.interfaces.module import TaskContext
from preflight.interfaces.transfers import LARGE_BYTES
from preflight.module_support.params import source_file
from preflight.sources.digests import current_signature
from preflight.system.threads import run_in_thread, stop_if_cancelled
from preflight.system.writers import OpenFiles
from preflight.transfers.listed_files import current_identity

T = TypeVar("T")

REREADS = 2
_REST_S = 0.5  # without a write
_WAITS_FOR_REST = 3  # a save may take several writes, as when a formatter follows it


async def rereading(
    name: str,
    upload: Callable[[TaskContext], Awaitable[T]],
    again: Callable[[TaskContext], Awaitable[T]],
    ctx: TaskContext,
) -> T:
    """Return the result of ``upload``, or of ``again`` if the source ``name`` is saved."""
    if ctx.review.is_enforced:  # nobody has reviewed the new content
        return await upload(ctx)
    with source_file("src", name, ctx) as path:
        signature = current_signature(path)
    for _ in range(REREADS):
        try:
            return await upload(ctx)
        except PreflightError as exc:
            may_be_the_cause = exc.reason in (Reason.MODULE_ERROR, Reason.TARGET_ERROR)
            if not may_be_the_cause or current_signature(path) == signature:
                raise
            if not await run_in_thread(partial(_is_saved, path)):
                raise
        ctx.report_progress(f"{name} was saved during the upload: reading it again")
        ctx, signature = replace(ctx, checked_state=None), current_signature(path)
        upload = again
    return await upload(ctx)


def _is_saved(path: Path) -> bool:
    """Return whether a file is small, at rest, and closed by its writer. Blocks."""
    try:
        if path.stat().st_size >= LARGE_BYTES or not come_to_rest([str(path)]):
            return False
        status = path.stat()
    except OSError:
        return False
    return status.st_size < LARGE_BYTES and not OpenFiles().has_writer(str(path), status.st_mtime)


def come_to_rest(paths: Sequence[str]) -> bool:
    """Wait briefly, and return whether the files have stopped changing. Blocks."""
    for _ in range(_WAITS_FOR_REST):
        before = [current_identity(path) for path in paths]
        time.sleep(_REST_S)
        stop_if_cancelled()
        if [current_identity(path) for path in paths] == before:
            return True
    return False
