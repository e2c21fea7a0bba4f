"""Render changes as unified diffs, with invisible characters made visible."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from difflib import unified_diff
from itertools import pairwise

from msgspec.structs import replace

from preflight.events import Change
from preflight.events.masking import MASK
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import plain, plain_output

_STYLES = {"+": "ok", "-": "error", "@": "checking"}
# Control characters, zero-width and bidirectional marks, the BOM, and trailing whitespace.
_INVISIBLE = re.compile(
    r"[\x00-\x08\x0b-\x1f\x7f-\x9f\xad\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff]"
    r"|\t+$|[ \u00a0]+$"
)
_CONTEXT = 3  # unchanged lines on each side of a change
_NO_NEWLINE = "\n"  # marks a last line that lacks the newline which the other side has
_DIGEST = re.compile(r"(sha256 [0-9a-f]{12})[0-9a-f]{20,}")


def count_changes(changes: Sequence[Change]) -> int:
    """Count changes, including those that the end of a long sync's diff stands for."""
    return sum(change.omitted or 1 for change in changes)


def may_omit_deletions(changes: Sequence[Change]) -> bool:
    """Return whether a long sync's diff, which lists its deletions first, is cut among them."""
    return any(
        change.after is None and following.omitted for change, following in pairwise(changes)
    )


def short_digest(side: str) -> str:
    """Shorten the hash in a side of the kind ``digest``. Reviews hash the full text, not this."""
    return _DIGEST.sub(r"\1…", side)


def with_short_digests(change: Change) -> Change:
    """Return a change for display, unless shortening would make its two sides look the same."""
    before, after = change.before, change.after
    if before and change.before_kind == "digest":
        before = short_digest(before)
    if after and change.after_kind == "digest":
        after = short_digest(after)
    return change if before == after else replace(change, before=before, after=after)


def diff_lines(changes: Sequence[Change], *, whole_digests: bool = False) -> list[Parts]:
    """Return the path and the unified diff of each change."""
    lines: list[Parts] = []
    for change in changes if whole_digests else map(with_short_digests, changes):
        if change.omitted:
            lines += [[(f"{change.omitted} more changes in {plain(change.path)}", "muted")], []]
            continue
        kind = change_kind(change) + (": only a secret differs" if _is_masked_alike(change) else "")
        lines.append([(plain(change.path), "bold"), (f"  {kind}", "muted")])
        for text in _hunks(change):
            style = _STYLES.get(text[:1], "")
            line = text.removesuffix(_NO_NEWLINE)
            line = visible(line) if style in ("ok", "error") else line.removesuffix("\r")
            lines.append([(_safe(line) or " ", style)])
            if text.endswith(_NO_NEWLINE):
                lines.append([("\\ No newline at end of file", "muted")])
        if change.why_no_lines:
            lines.append([(f"lines not shown: {plain(change.why_no_lines)}", "muted")])
        lines.append([])
    return lines


def _is_masked_alike(change: Change) -> bool:
    """Return whether masking has left the two sides with the same text."""
    return change.before == change.after and MASK in (change.after or "")


def _hunks(change: Change) -> list[str]:
    """Return the lines of a unified diff. A synced file's changed lines replace its digests."""
    if change.lines:
        hunks: list[str] = []
        for line in change.lines.split("\n"):
            if line.startswith("\\") and hunks:  # "\ No newline at end of file"
                hunks[-1] += _NO_NEWLINE
            else:
                hunks.append(line)
        return hunks
    lines_above = (change.first_line or 1) - 1
    return [_moved_down(line, lines_above) for line in _compared_sides(change)]


def _moved_down(line: str, count: int) -> str:
    """Turn the positions in the hunk header of an excerpt into those of the file."""
    if not line.startswith("@@"):
        return line
    return re.sub(r"(?<=[-+])\d+", lambda number: str(int(number[0]) + count), line)


def _compared_sides(change: Change) -> list[str]:
    before, after = _lines(change.before, change.after), _lines(change.after, change.before)
    if appended := _appended(before, after):
        first = len(before) - _CONTEXT + 1
        header = f"@@ -{first},{_CONTEXT} +{first},{_CONTEXT + len(appended)} @@"
        return [header, *(f" {line}" for line in before[-_CONTEXT:]), *appended]
    is_whole_text = None in (change.before, change.after) or max(len(before), len(after)) == 1
    # Skip the two file headers, and the hunk header too if the hunk is the whole text.
    return list(unified_diff(before, after, n=_CONTEXT, lineterm=""))[3 if is_whole_text else 2 :]


def _appended(before: list[str], after: list[str]) -> list[str]:
    """Return the added lines with their signs, if a longer text has only grown at its end.

    difflib finds the same, but too slowly for a loop that appends thousands of lines to a file.
    """
    if len(before) < _CONTEXT or after[: len(before)] != before:
        return []
    return [f"+{line}" for line in after[len(before) :]]


def edited_lines(change: Change) -> list[str]:
    """Return the removed and added lines with their signs, without context or positions."""
    if change.lines:
        return [line for line in _hunks(change) if not line.startswith("@")]
    before, after = _lines(change.before, change.after), _lines(change.after, change.before)
    if appended := _appended(before, after):
        return appended
    return [line for line in unified_diff(before, after, n=0) if not line.startswith("@")][2:]


def visible_edit(line: str) -> str:
    """Make one of the ``edited_lines`` safe to show."""
    note = " (no newline at end of file)" if line.endswith(_NO_NEWLINE) else ""
    return _safe(visible(line.removesuffix(_NO_NEWLINE))) + note


def around_difference(text: str, others: Iterable[str], chars: int) -> str:
    """Cut a long text down to the place where it departs from the most similar of ``others``."""
    if len(text) <= chars:
        return text
    shared = max((shared_length(text, other) for other in others), default=0)
    start = max(0, shared - chars // 4)
    start = start if start > len("...") else 0
    end = start + chars - 6
    return f"{'...' if start else ''}{text[start:end]}{'...' if text[end:] else ''}"


def not_named_in(message: str, changes: Sequence[Change]) -> Sequence[Change]:
    """Return the changes to list below a result: none if its message names the only one."""
    words = re.sub(r"[:,;]? ", " ", f" {message} ")
    return [] if len(changes) == 1 and f" {changes[0].path} " in words else changes


def visible(text: str) -> str:
    """Escape invisible characters and show trailing spaces as dots."""

    def escape(match: re.Match[str]) -> str:
        part = match.group()
        return "·" * len(part) if part.isspace() and part[0] in " \u00a0" else repr(part)[1:-1]

    return _INVISIBLE.sub(escape, text)


def shared_length(one: str, other: str) -> int:
    """Count the characters with which both texts begin."""
    differing = (at for at, (a, b) in enumerate(zip(one, other, strict=False)) if a != b)
    return next(differing, min(len(one), len(other)))


def _safe(line: str) -> str:
    return plain_output("\t".join(map(plain, line.split("\t"))))


def _lines(text: str | None, other: str | None) -> list[str]:
    if not text:
        return []
    lines = text.removesuffix("\n").split("\n")
    if other and other.endswith("\n") and not text.endswith("\n"):
        lines[-1] += _NO_NEWLINE
    return lines


def change_kind(change: Change) -> str:
    if change.before is None:
        return "new"
    if change.moved_to:
        moved = f"moved to {plain(change.moved_to)}"
        return moved if change.after is None else f"changed, old version {moved}"
    return "removed" if change.after is None else "changed"
