"""Find the part of a file that an edit changes."""

from __future__ import annotations

from collections import Counter
from itertools import compress, count
from operator import ne

from msgspec.structs import replace

from preflight.events import Change
from preflight.events.changed_lines import SCATTERED
from preflight.module_support.paths.inspection import MAX_SHOWN_BYTES
from preflight.transfers.content import ABSENT, content_change, display_content

_CONTEXT_LINES = 3


def reviewed_change(path: str, old: bytes | None, new: bytes) -> Change:
    """Return the change that a review binds. For a large file, it has only the edited part."""
    if old is None:
        return content_change(path, ABSENT, display_content(new))
    first_line = 1
    if max(len(old), len(new)) > MAX_SHOWN_BYTES:
        old, new, first_line = _excerpts(old, new)
    change = content_change(path, display_content(old), display_content(new))
    if first_line != 1 and not (change.before_kind or change.after_kind):
        return replace(change, first_line=first_line)
    return change


def _excerpts(old: bytes, new: bytes) -> tuple[bytes, bytes, int]:
    """Return the part of a large file that changes, and the number of its first line."""
    before, after = old.splitlines(keepends=True), new.splitlines(keepends=True)
    first = _shared_lines(before, after)
    last = _shared_lines(before[first:][::-1], after[first:][::-1])
    first, last = max(0, first - _CONTEXT_LINES), max(0, last - _CONTEXT_LINES)
    old, new = (b"".join(lines[first : len(lines) - last]) for lines in (before, after))
    if max(len(old), len(new)) <= MAX_SHOWN_BYTES:
        return old, new, first + 1
    removed, added = Counter(before) - Counter(after), Counter(after) - Counter(before)
    if removed or added:
        return b"".join(removed.elements()), b"".join(added.elements()), SCATTERED
    return old, new, first + 1


def _shared_lines(first: list[bytes], second: list[bytes]) -> int:
    differing = compress(count(), map(ne, first, second))
    return next(differing, min(len(first), len(second)))
