"""Read the changed inputs of ``linux-kiosk`` from the diffs of the files that hold them.

Nothing is stored for this. An old value is what the machine's own file says, so it stays true after
a partial apply, an edit by hand, or an apply by another release. What a diff hides stays hidden.
``test_kiosk_inputs.py`` renders the action's templates, so a template cannot drift from this file.
"""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterable, Mapping
from contextlib import suppress
from itertools import groupby

from preflight.events import Change
from preflight.parsing.addresses import hide_login

_BROWSER = "/etc/preflight/browser.sh"
_PLAYER = "/etc/preflight/apps/player/next/settings"
_TIMETABLE = "/etc/preflight/kiosk/timetable"
_LOGINS = "/etc/preflight/kiosk/logins.json"
_POLICY = "/etc/chromium/policies/managed/preflight-kiosk.json"
_OWN_SITE = "http://127.0.0.1:28417/"
_LAST_OWN_FLAG = "--ozone-platform=wayland"

_DEFAULTS: Mapping[str, Mapping[str, str]] = {
    "/etc/preflight/kiosk/settings": {
        "username": "kiosk",
        "keyboard": "false",
        "forget_visitors": "false",
    },
    "/etc/preflight/screen.sh": {"rotate": "0", "hide_pointer": "false"},
    _BROWSER: {"url": "", "idle_minutes": "3", "refresh_seconds": "0", "next_urls": "", "args": ""},
    _PLAYER: {"args": ""},
    _TIMETABLE: {"screen_hours": "always on"},
}
_HIDDEN = {
    _BROWSER: "url or another setting of the browser",
    _PLAYER: "args or another setting of the player",
    _LOGINS: "an address with a login",
    _POLICY: "allowed_urls or another lock of the browser",
}
_ASSIGNMENT = re.compile(r"^(\w+)=(.*)", re.MULTILINE)
_COMMAND = re.compile(r"^set -- (.*)", re.MULTILINE)
_SPAN = re.compile(r"^(\w+) (\d\d:\d\d) (\d\d:\d\d)$", re.MULTILINE)
_DAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")


def changed_inputs(changes: Iterable[Change]) -> list[str]:
    """Return lines such as ``rotate: 0 → 90``. A new file has no old values, and no defaults."""
    lines: list[str] = []
    for change in changes:
        defaults = _DEFAULTS.get(change.path, {})
        if change.after_kind:  # hidden, or too large for a diff
            name = _HIDDEN.get(change.path) or " or ".join(defaults)
            if name and (change.before is not None or defaults):
                lines.append(f"{name}: changed (hidden)")
        elif defaults:
            old, new = _values(change.path, change.before), _values(change.path, change.after)
            for name, default in defaults.items():
                if name in new and new[name] != old.get(name, default):
                    lines.append(f"{name}: {_transition(old.get(name), new[name])}")
    return lines


def _transition(old: str | None, new: str) -> str:
    shown = [_shown(value) for value in (old, new) if value is not None]
    return " → ".join(shown) if len(set(shown)) == len(shown) else "changed (hidden)"


def _shown(value: str) -> str:
    """``value`` has a line for each item of a list."""
    return ", ".join(map(hide_login, value.split("\n"))) or "none"


def _values(path: str, text: str | None) -> dict[str, str]:
    """Return the inputs that a file holds. A line that was damaged by hand is left out."""
    if path == _TIMETABLE:
        hours = "always on" if text is None else _periods(text)
        return {"screen_hours": hours} if hours else {}
    values: dict[str, str] = {}
    for variable, quoted in _ASSIGNMENT.findall(text or ""):
        name = "username" if variable == "account" else variable
        if name in _DEFAULTS[path] and name not in values:
            with suppress(ValueError, TypeError):
                value = " ".join(shlex.split(quoted))
                values[name] = "\n".join(json.loads(value)) if name == "next_urls" else value
    for command in _COMMAND.findall(text or ""):
        with suppress(ValueError):
            words = shlex.split(command)
            args = words[1:] if path == _PLAYER else _users_flags(words)
            values["args"] = "\n".join(args)
    if values.get("url") == _OWN_SITE:
        values["url"] = ""
    return values


def _users_flags(words: list[str]) -> list[str]:
    """Take away what the action puts around the browser's ``args``. Raises ``ValueError``."""
    flags = words[words.index(_LAST_OWN_FLAG) + 1 :]
    return [flag for flag in flags if not flag.startswith(("--preflight-logins", "--app="))]


def _periods(timetable: str) -> str:
    """Join lines such as ``Tue 09:30 18:00`` into ``tue-sun 09:30-18:00``."""
    days: dict[str, set[str]] = {}
    for day, start, end in _SPAN.findall(timetable):
        days.setdefault(f"{start}-{end}", set()).add(day.lower())
    periods: list[str] = []
    for times, open_days in days.items():
        runs = [list(run) for is_open, run in groupby(_DAYS, open_days.__contains__) if is_open]
        ranges = (run[0] if len(run) == 1 else f"{run[0]}-{run[-1]}" for run in runs)
        periods.append(f"{','.join(ranges)} {times}")
    return "; ".join(periods)
