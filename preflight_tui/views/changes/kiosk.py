"""Describe what ``linux-kiosk`` changes on one machine, in the user's files and settings.

The report, Markdown, the review, the summary and the key ``d`` all show these lines.
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from preflight.events import Change
from preflight_tui.views.changes.diff import count_changes
from preflight_tui.views.changes.differences import Difference, Differences
from preflight_tui.views.changes.kiosk_inputs import changed_inputs
from preflight_tui.views.text.parts import Parts
from preflight_tui.views.text.sanitize import one_line, plain
from preflight_tui.views.text.wording import join_names, pluralize

_STYLES = {"+": "ok", "-": "error", "~": "changed"}
_FILE_MODULES = ("file", "file_line")
_OWN_MODULES = (*_FILE_MODULES, "shell", "assert", "debug")
_VERBS = {"-": "removed", "+": "added", "~": "updated"}
_MAX_PACKAGES = 6
_SERVICE = "/etc/systemd/system/preflight-kiosk.service"
_RESTART = "The screen restarts.", "The screen restarted."
# What visitors see of a step, in a check and in an apply. The first that applies covers the rest.
_EFFECTS = {
    "give-the-machine-back": ("The kiosk is removed.", "The kiosk was removed."),
    "start-the-session-afresh": _RESTART,
    "keep-it-started": _RESTART,
    "copy-site-folder": ("The browser restarts.", "The browser restarted."),
    "copy-media-folder": ("The player restarts.", "The player restarted."),
    "player-or-server/start": ("Its player or server restarts.", "Its player or server restarted."),
    "browser/start-a-stopped-browser": ("The browser starts.", "The browser started."),
}
_TAKEOVER = "The kiosk takes over the screen.", "The kiosk took over the screen."
_NO_EFFECT = "Nothing restarts.", "Nothing restarted."
_REMOVALS = {
    "remove-the-page": "the browser closes",
    "remove-the-former-player-or-server": "the former folder stays on the disk, but is not shown",
}
_FOLDER_INPUTS = {  # by the file that is new when a kiosk begins to show such a folder
    "/etc/preflight/apps/player/next/settings": "media_folder",
    "/etc/preflight/apps/kiosk-site/next/settings": "site_folder",
}


class KioskChange:
    """``groups`` are the steps that differ on one machine."""

    def __init__(self, groups: Sequence[Difference], differences: Differences) -> None:
        self._groups = [group for group in groups if group.is_change]
        self._errors = [text for group in groups for text in _errors(group)]
        self._differences = differences
        own = (group for group in self._groups if group.module in _FILE_MODULES)
        self._own_files = [change for group in own for change in group.changes]
        self._new_files = {change.path for change in self._own_files if change.before is None}

    def lines(self, max_files: int = sys.maxsize) -> list[Parts]:
        files = [change for group in self._groups for change in users_files(group)]
        lines: list[Parts] = [[(one_line(text), "")] for text in self.settings()]
        lines += _file_lines(files, max_files)
        count = len({change.subject for change in self._own_files})
        closing = f"{pluralize(count, 'system file')}. " if count else ""
        if not lines:  # only our own files differ
            lines, closing = _file_lines(self._own_files, max_files), ""
            lines += [[(one_line(group.own_name), "")] for group in self._other_commands()]
        if closing := (closing + self._effect()).strip():
            lines.append([(closing, "muted")])
        return lines

    def settings(self) -> list[str]:
        """Return the changed inputs, and then whatever else must not be reduced to a count."""
        source = next((group.source for group in self._groups if group.source), "changed")
        texts = [f"{n}: {source}" for path, n in _FOLDER_INPUTS.items() if path in self._new_files]
        texts += changed_inputs(self._own_files)
        for group in self._groups:
            texts += _machine_changes(group)
        return list(dict.fromkeys([*texts, *self._errors]))

    def screen_restart(self) -> list[str]:
        """Return the sentence about a restart of the whole screen, if there is one."""
        return [effect] if (effect := self._effect()) in _RESTART else []

    def _other_commands(self) -> list[Difference]:
        return [g for g in self._groups if g.has_no_diff and g.kiosk_step not in _EFFECTS]

    def _effect(self) -> str:
        steps = {group.kiosk_step for group in self._groups}
        effect = next((texts for step, texts in _EFFECTS.items() if step in steps), _NO_EFFECT)
        if _SERVICE in self._new_files and effect == _RESTART:
            effect = _TAKEOVER
        machines = {machine for group in self._groups for machine in group.targets}
        is_complete = machines and machines <= self._differences.completed
        if not is_complete and effect not in (_RESTART, _TAKEOVER):
            return ""  # a step that has not run may restart the whole screen
        return effect[self._differences.is_apply]


def users_files(group: Difference) -> list[Change]:
    """Return a step's changes to ``site_folder`` or ``media_folder``, with the project's names."""
    if not group.source:
        return []

    def renamed(path: str) -> str:
        is_inside = path == group.dest or path.startswith((f"{group.dest}/", f"{group.dest} ("))
        return group.source + path.removeprefix(group.dest) if is_inside else path

    return [
        replace(each, path=renamed(each.path), moved_to=each.moved_to and renamed(each.moved_to))
        for each in group.changes
    ]


def _machine_changes(group: Difference) -> Iterator[str]:
    """Yield a step's packages, accounts and removals, or what an unknown kind of step says."""
    if group.kiosk_step in _REMOVALS:
        yield _REMOVALS[group.kiosk_step]
    elif group.module == "system_package" and group.changes:
        for sign, verb in _VERBS.items():
            if names := [change.path for change in group.changes if _sign(change) == sign]:
                limit = len(names) if sign == "-" else _MAX_PACKAGES
                yield f"packages {verb}: {join_names(names, limit)}"
    elif group.module not in _OWN_MODULES and not group.source:
        yield group.message or group.own_name


def _errors(group: Difference) -> Iterator[str]:
    """On a new machine, our own files wait for the account as a matter of course."""
    yield from (f"{group.own_name}: ignored: {error}" for error in group.errors)
    if group.waits and group.module not in _OWN_MODULES:
        yield f"{group.own_name}: waits: {group.error_cause or group.message}"


def _sign(change: Change) -> str:
    if change.before is None:
        return "+"
    return "-" if change.after is None else "~"


def _file_lines(changes: Sequence[Change], limit: int) -> list[Parts]:
    """List files. A folder's diff has its removals first, so they are the last to be cut."""
    shown = [change for change in changes if not change.omitted]
    shown = list({change.path: change for change in shown}.values())  # several steps write some
    rest = [change for change in changes if change.omitted]
    if len(shown) > limit + 1:
        shown, rest = shown[:limit], shown[limit:] + rest
    lines = list(map(_file_line, shown))
    if rest:
        signs = Counter(_sign(change) for change in rest if not change.omitted)
        counts = ", ".join(f"{count} {_VERBS[sign]}" for sign, count in signs.items())
        text = f"and {count_changes(rest)} more" + (f", of which {counts}" if counts else "")
        if counts and signs.total() < len(rest):
            text += ", at least"  # the diff itself was cut
        lines.append([(text, "muted")])
    return lines


def _file_line(change: Change) -> Parts:
    sign, note = _sign(change), ""
    if change.moved_to:  # a backup is outside the folder, so it has kept the machine's path
        is_backup = change.moved_to.startswith("/var/lib/preflight-kiosk/")
        note = "  (backup kept)" if is_backup else f"  (renamed to {plain(change.moved_to)})"
    return [(f"{sign} {plain(change.path)}", _STYLES[sign]), (note, "muted")]
