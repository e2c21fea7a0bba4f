"""Lay out the entries of the change list as the rows and the details of the console."""

from __future__ import annotations

import re
import sys
from collections.abc import Mapping, Sequence
from datetime import datetime, tzinfo

from preflight.history.changes.rows import Apply
from preflight_tui.views.changes.entries import OUTCOME_NOTES, Entry
from preflight_tui.views.changes.entry_text import describe_apply
from preflight_tui.views.text.cells import cell_width, fit_width
from preflight_tui.views.text.commits import short_commit
from preflight_tui.views.text.parts import Part, Parts, label
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import join_names, pluralize

_GAP = "  "
_TIME_WIDTH = len("2027-01-31 14:05")
_MAX_USER_WIDTH = 10
_WIDE = 106  # from here on, the names of the machines get more room
_FOLDERS = re.compile(r"((?:^|; )(?:removed|updated|added) |, )[^,;]*([/\\])(?=[^,;])")
_FIRST_VERB = re.compile(r"^(?:removed|updated|added) ")


class EntryTable:
    """The columns for some entries. The summary gets the width that the other columns leave.

    ``subjects`` has ``None`` for a commit that the checkout does not have. In a narrow list, the
    subject takes the place of the summary, which the details have in full.
    """

    def __init__(
        self,
        entries: Sequence[Entry],
        width: int,
        zone: tzinfo | None,
        subjects: Mapping[str, str | None],
        *,
        has_machines: bool,
    ) -> None:
        self._subjects = subjects
        self._zone = zone
        users = {entry.apply.user for entry in entries}
        machines = {_machines(entry) for entry in entries}
        self._widths = {"when": _TIME_WIDTH, "by": _widest({"by", *users}, _MAX_USER_WIDTH)}
        if has_machines:
            self._widths["on"] = _widest(machines, 24 if width >= _WIDE else 13)
        rest = width - sum(self._widths.values()) - len(_GAP) * (len(self._widths) + 1)
        names = {"task", *(_name(entry) for entry in entries)}
        has_commits = any(entry.apply.commit for entry in entries)
        self._widths["task"] = _widest(names, max(1, rest * (2 if has_commits else 3) // 5))
        rest -= self._widths["task"]
        if has_commits and width >= _WIDE:
            self._widths["change"] = rest // 2
            rest -= rest // 2 + len(_GAP)
        self._widths["commit" if has_commits else "change"] = max(1, rest)

    def heading(self) -> Parts:
        return self._line({name: (name, "muted") for name in self._widths})

    def row(self, entry: Entry) -> Parts:
        summary = _short_summary(entry.summary, self._widths.get("change", sys.maxsize))
        return self._line(
            {
                "when": (_time(entry, self._zone), "muted"),
                "by": (entry.apply.user, ""),
                "on": (_machines(entry), ""),
                "task": (_name(entry), "failed" if OUTCOME_NOTES[entry.outcome] else ""),
                "change": (summary, "muted"),
                "commit": _subject(entry.apply, self._subjects),
            }
        )

    def _line(self, cells: dict[str, tuple[str, str]]) -> Parts:
        parts: Parts = []
        for name, width in self._widths.items():
            text, style = cells[name]
            parts += [(fit_width(one_line(text), width), style), (_GAP, "")]
        return parts[:-1]


def entry_details(
    entry: Entry, zone: tzinfo | None, subjects: Mapping[str, str | None], *, is_kept: bool
) -> list[Parts]:
    """Return all that is known of an entry. ``is_kept`` says whether its run has a record."""
    when: Parts = [(_time(entry, zone), "")]
    if note := OUTCOME_NOTES[entry.outcome]:
        when.append((f"  {note}", "failed"))
    record = "" if is_kept or entry.outcome == "unknown" else "; its record is no longer kept"
    subject, style = _subject(entry.apply, subjects)
    has_subject = entry.apply.commit in subjects
    return [
        label("when", when),
        label("apply", [(plain(describe_apply(entry.apply)), ""), (record, "muted")]),
        *([label("change", [(plain(entry.summary), "")])] if entry.summary else []),
        *([label("commit", [(one_line(subject), style)])] if has_subject else []),
        label("machines", [(plain(join_names(entry.machines, sys.maxsize)), "")]),
    ]


def _subject(apply: Apply, subjects: Mapping[str, str | None]) -> Part:
    """Until Git has answered, a commit has only its ID."""
    commit = short_commit(apply.commit, has_edits=apply.has_edits)
    subject = subjects.get(apply.commit, "")
    if subject is None:
        return f"not in this checkout: {commit}", "warning"
    return (subject, "") if subject else (commit, "muted")


def _short_summary(summary: str, width: int) -> str:
    """Leave out the folders, and then the first verb, so that the first file's name fits."""
    text = one_line(summary)
    if cell_width(text) <= width:
        return text
    text = _FOLDERS.sub(r"\1…\2", text)
    first = re.split("(?<=[,;]) ", text)[0]
    return text if cell_width(first) <= width else _FIRST_VERB.sub("", text)


def _time(entry: Entry, zone: tzinfo | None) -> str:
    return f"{datetime.fromisoformat(entry.at).astimezone(zone):%Y-%m-%d %H:%M}"


def _name(entry: Entry) -> str:
    return f"✗ {entry.name}" if OUTCOME_NOTES[entry.outcome] else entry.name


def _machines(entry: Entry) -> str:
    count = len(entry.machines)
    return entry.machines[0] if count == 1 else pluralize(count, "machine")


def _widest(texts: set[str], limit: int) -> int:
    return min(limit, max(cell_width(one_line(text)) for text in texts))
