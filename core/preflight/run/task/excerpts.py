"""Cut the diff of a loop item down to the part of the file that the item edits.

The items of a loop often edit one file. With the whole file in each diff, the record would grow
with the square of the loop. Only events carry the excerpt: reviews and rollouts use the whole diff.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from io import StringIO
from itertools import takewhile
from operator import eq

from msgspec.structs import replace

from preflight.events import Change
from preflight.interfaces.module import CheckResult, TaskContext

_CONTEXT_LINES = 3


def changes_of_item(check: CheckResult, ctx: TaskContext) -> list[Change]:
    """Return the changes that a loop item's event carries.

    They are redacted before they are cut, because a part of a private key does not look like one.
    """
    changes = ctx.visible_changes(check)
    is_edit = check.forecast is not None and check.forecast.found is not None
    return [excerpt(change, ctx.mask) for change in changes] if is_edit else changes


def excerpt(change: Change, mask: Callable[[str], str]) -> Change:
    """Keep the lines from the first difference to the last, with their context."""
    if not change.before or not change.after:
        return change
    # Masking would not recognise a part of a secret that has several lines.
    old, new = _lines(mask(change.before)), _lines(mask(change.after))
    if (len(old), len(new)) != (len(_lines(change.before)), len(_lines(change.after))):
        return change  # the line numbers would be wrong
    # If only a secret differs, its lines are found in the unmasked text.
    first, second = (_lines(change.before), _lines(change.after)) if old == new else (old, new)
    above = _shared_lines(first, second)
    below = _shared_lines(reversed(first[above:]), reversed(second[above:]))
    above, below = max(0, above - _CONTEXT_LINES), max(0, below - _CONTEXT_LINES)
    before, after = ("".join(lines[above : len(lines) - below]) for lines in (old, new))
    first_line = (change.first_line or 1) + above if above else change.first_line
    return replace(change, before=before, after=after, first_line=first_line)


def _lines(text: str) -> list[str]:
    """Split only at line feeds, as a diff does, and keep them."""
    return StringIO(text, newline="\n").readlines()


def _shared_lines(first: Iterable[str], second: Iterable[str]) -> int:
    return sum(takewhile(bool, map(eq, first, second)))
