"""What a built-in action changes on one machine, in the user's settings and files."""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from preflight.action_rules import Setting as Setting
from preflight.events import Change
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import pluralize

VERBS = {"-": "removed", "+": "added", "~": "updated"}
_STYLES = {"+": "ok", "-": "error", "~": "changed"}


class File(NamedTuple):
    """A changed file. ``kept`` says where its old content stays, if it does."""

    sign: str
    path: str
    kept: str = ""


class Description(NamedTuple):
    """Machines with equal descriptions have the same change."""

    settings: tuple[Setting, ...] = ()
    warnings: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    files: tuple[File, ...] = ()
    unlisted_files: int = 0
    """Those that a folder's long diff only counts."""
    system_files: int = 0
    effect: str = ""
    has_hidden: bool = False

    def lines(self, max_files: int = sys.maxsize) -> list[Parts]:
        lines: list[Parts] = [[(one_line(str(setting)), "")] for setting in self.settings]
        lines += [[(one_line(text), "warning")] for text in self.warnings]
        lines += [[(one_line(text), "")] for text in self.notes]
        lines += self._file_lines(max_files)
        count = f"{pluralize(self.system_files, 'system file')}. " if self.system_files else ""
        if closing := (count + self.effect).strip():
            lines.append([(closing, "muted")])
        return lines

    def _file_lines(self, limit: int) -> list[Parts]:
        """A folder's diff has its removals first, so they are the last to be cut."""
        limit += len(self.files) == limit + 1
        lines, rest = list(map(_file_line, self.files[:limit])), self.files[limit:]
        if more := len(rest) + self.unlisted_files:
            text = f"and {more} more"
            if rest:
                text += (
                    f", of which {count_files(rest)}{', at least' if self.unlisted_files else ''}"
                )
            lines.append([(text, "muted")])
        return lines


def count_files(files: Sequence[File]) -> str:
    """Return a text such as "2 removed, 1 added"."""
    signs = Counter(file.sign for file in files)
    return ", ".join(f"{count} {VERBS[sign]}" for sign, count in signs.items())


def sign_of(change: Change) -> str:
    if change.before is None:
        return "+"
    return "-" if change.after is None else "~"


def _file_line(file: File) -> Parts:
    note = f"  ({plain(file.kept)})" if file.kept else ""
    return [(f"{file.sign} {plain(file.path)}", _STYLES[file.sign]), (note, "muted")]
