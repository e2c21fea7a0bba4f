"""Reduce the change of a file to the lines that an edit changes."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable
from io import StringIO

from msgspec import UNSET, UnsetType
from msgspec.structs import replace

from preflight.events.masking import MASK
from preflight.events.types import Change

SCATTERED = 0
"""In place of a ``first_line``, it says that a change's lines are not neighbours in the file."""

_CONTEXT_LINES = 3
_MAX_COMPARED_LINES = 10_000  # difflib can take quadratic time


def without_context(change: Change, mask: Callable[[str], str]) -> Change:
    """Keep only the lines that an edit changes, since the others may have the machine's secrets.

    ``before`` then has the removed lines, ``after`` the added ones, and ``lines`` their numbers.
    """
    if change.before is None or change.after is None:
        return change
    if change.before_kind or change.after_kind:  # a text cannot be compared with a digest
        before = change.before if change.before_kind else "(text)"
        return replace(change, before=before, after=change.after if change.after_kind else "(text)")
    # Masking would not recognise a part of a secret that has several lines.
    before, after = mask(change.before), mask(change.after)
    if before == after != change.after:
        return replace(change, before=MASK, after=MASK, first_line=UNSET)
    has_kept_lines = before.count("\n") == change.before.count("\n")
    has_numbers = has_kept_lines and change.first_line != SCATTERED
    part = around_changes(replace(change, before=before, after=after))
    old, new = lines_of(part.before or ""), lines_of(part.after or "")
    old, new = _with_final_endings(old, new)
    lines: str | UnsetType = UNSET
    if not has_numbers or len(old) + len(new) > _MAX_COMPARED_LINES:
        old_counts, new_counts = Counter(old), Counter(new)
        removed, added = (old_counts - new_counts).elements(), (new_counts - old_counts).elements()
    else:
        from difflib import unified_diff  # a run without changes does not need it

        diff = list(unified_diff(old, new, n=0))[2:]
        removed, added = ([line[1:] for line in diff if line[0] == sign] for sign in "-+")
        lines = "\n".join(_in_file(line, (part.first_line or 1) - 1) for line in diff)
    before, after = "".join(removed), "".join(added)
    return replace(change, before=before, after=after, lines=lines, first_line=UNSET)


def around_changes(change: Change) -> Change:
    """Cut both sides down to the lines from the first difference to the last, with context.

    A loop calls this for each item, so it never splits the whole file into lines.
    """
    before, after = change.before, change.after
    if before is None or after is None or change.before_kind or change.after_kind:
        return change
    if change.first_line == SCATTERED:
        return change
    start = _shared_length(before, after)
    for _ in range(_CONTEXT_LINES + 1):
        start = max(0, before.rfind("\n", 0, start))
    start += start > 0
    end = len(before) - _shared_length(before[start:][::-1], after[start:][::-1])
    for _ in range(_CONTEXT_LINES + 1):
        end = before.find("\n", end) + 1 or len(before)
    return replace(
        change,
        before=before[start:end],
        after=after[start : end + len(after) - len(before)],
        first_line=(change.first_line or 1) + before.count("\n", 0, start),
    )


def _shared_length(one: str, other: str) -> int:
    """Count the characters with which both texts begin. Comparing halves is faster than a loop."""
    low, high = 0, min(len(one), len(other))
    while low < high:
        middle = (low + high + 1) // 2
        low, high = (middle, high) if one[low:middle] == other[low:middle] else (low, middle - 1)
    return low


def lines_of(text: str) -> list[str]:
    """Split only at line feeds, as a diff does, and keep them."""
    return StringIO(text, newline="\n").readlines()


def _with_final_endings(old: list[str], new: list[str]) -> tuple[list[str], list[str]]:
    """Keep a last line out of the diff if it has only gained an ending, to let a line follow."""
    for ending in ("\n", "\r\n"):
        if old and not old[-1].endswith("\n") and old[-1] + ending in new[:-1]:
            return [*old[:-1], old[-1] + ending], new
    return old, new


def _in_file(line: str, lines_above: int) -> str:
    """Format a line of an excerpt's diff as ``diff -U0`` would for the whole file."""
    if line.startswith("@@"):
        return re.sub(r"(?<=[-+])\d+", lambda number: str(int(number[0]) + lines_above), line[:-1])
    return line[:-1] if line.endswith("\n") else f"{line}\n\\ No newline at end of file"
