"""Track the edits of a reviewed apply, which the review's later diffs could not include."""

from __future__ import annotations

import hashlib
from collections import Counter
from typing import NamedTuple, cast

from preflight.interfaces.module import TaskContext
from preflight.modules.support.inspection import PathState


class _Edits(NamedTuple):
    original: bytes | None
    result_digest: bytes


def before_own_edits(file: PathState, ctx: TaskContext) -> bytes | None:
    """Return the content without this run's edits, or as it is if anything else has changed it."""
    edits = cast("_Edits | None", (ctx.review_notes or {}).get(file.real_path))
    if edits and file.content is not None and edits.result_digest == _digest(file.content):
        return edits.original
    return file.content


def note_own_edit(file: PathState, content: bytes, ctx: TaskContext) -> None:
    """Remember that this run has written ``content``, if it is a reviewed apply."""
    if ctx.review_notes is not None:
        ctx.review_notes[file.real_path] = _Edits(before_own_edits(file, ctx), _digest(content))


def changed_lines(old: bytes, new: bytes) -> tuple[Counter[bytes], Counter[bytes]]:
    before, after = Counter(old.splitlines()), Counter(new.splitlines())
    return before - after, after - before


def _digest(content: bytes) -> bytes:
    return hashlib.sha256(content).digest()
