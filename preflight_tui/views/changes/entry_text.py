"""Lay out the entries of the change list as text, under a heading for each run."""

from __future__ import annotations

import sys
import textwrap
from collections.abc import Iterator, Sequence
from datetime import datetime

from preflight.history.changes.rows import Apply
from preflight_tui.views.changes.entries import OUTCOME_NOTES, Entry
from preflight_tui.views.text.commits import short_commit
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import join_names

_MAX_MACHINES = 5
_MAX_SUMMARY_LINES = 3
_MIN_WIDTH = 40
_INDENT = " " * len("  14:05  ")


def entry_lines(entries: Sequence[Entry], width: int, *, is_search: bool) -> Iterator[str]:
    """Yield sanitized lines. Long lists are cut, unless the ``width`` is ``sys.maxsize``.

    The result of a search has whole summaries, so that the words that were found are visible.
    """
    is_whole = width == sys.maxsize
    runs: dict[Apply, list[Entry]] = {}
    for entry in entries:
        runs.setdefault(entry.apply, []).append(entry)
    for index, (apply, own) in enumerate(runs.items()):
        if index:
            yield ""
        day = _local(own[0].at).date()
        yield plain(f"{day}  {describe_apply(apply)}")
        for entry in own:
            at = _local(entry.at)
            time = f"{at:%H:%M}" if at.date() == day else f"{at:%Y-%m-%d %H:%M}"
            machines = join_names(entry.machines, sys.maxsize if is_whole else _MAX_MACHINES)
            note = f"  ({OUTCOME_NOTES[entry.outcome]})" if OUTCOME_NOTES[entry.outcome] else ""
            yield f"  {time}  {one_line(entry.name)}  on {plain(machines)}{note}"
            yield from textwrap.wrap(
                plain(entry.summary),
                max(width, _MIN_WIDTH),
                initial_indent=_INDENT,
                subsequent_indent=_INDENT,
                break_long_words=False,
                break_on_hyphens=False,
                max_lines=None if is_search else _MAX_SUMMARY_LINES,
                placeholder=" …",
            )


def describe_apply(apply: Apply) -> str:
    """Return an apply's playbook, user, commit and ID. The text is not sanitized."""
    commit = short_commit(apply.commit, has_edits=apply.has_edits)
    text = f"{apply.playbook or 'one-off command'} by {apply.user or 'an unknown user'}"
    return ", ".join(filter(None, [text, commit and f"commit {commit}", f"run {apply.run_id}"]))


def _local(at: str) -> datetime:
    return datetime.fromisoformat(at).astimezone()
