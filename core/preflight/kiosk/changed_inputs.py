"""Work out which inputs of ``linux-kiosk`` changed, from the diffs of the files that it generates.

The operator edits inputs such as ``rotate: 90``, but a run reports only diffs of shell and JSON
files on the machine. For the report and the change list, :func:`changed_inputs` turns those diffs
back into lines such as ``rotate: 0 → 90``. There are three sources:

1. Most inputs are a line ``NAME=VALUE``, or the arguments of ``set --``, in a generated shell file.
   The old and the new text are parsed, and their values compared.
2. ``screen_hours`` is read from the timetable (``timetable.py``).
3. ``site_folder``, ``media_folder`` and ``allowed_urls`` appear in no readable diff, so the action
   records them in ``inputs.json`` just for this purpose. That file has only the host of each URL,
   so the report cannot show a URL's old path.

An old value always comes from the machine's own file, so it stays true after a partial apply, a
manual edit, or an apply by another release. A value that a diff hides is never shown.

A new input needs no entry here: a line ``NAME=VALUE`` in ``settings.j2`` is enough.
"""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cache, lru_cache
from pathlib import Path

import msgspec

from preflight.action_rules import Setting
from preflight.events import Change
from preflight.kiosk.timetable import changed_dates, weekly_periods
from preflight.parsing.addresses import hide_login

HIDDEN = "(hidden)"
ALL_SITES = "all sites"

_ACTION = Path(__file__).parents[1] / "builtin_actions/linux-kiosk/action.yml"
_CHANGED = f"changed {HIDDEN}"
_SETTINGS = "/etc/preflight/kiosk/settings"
_INPUTS_FILE = "/etc/preflight/kiosk/inputs.json"
_WHOLE_LIST = "/etc/preflight/kiosk/allowed-urls.json"
_BROWSER = "/etc/preflight/browser.sh"
_PLAYER = "/etc/preflight/apps/player/next/settings"
_TIMETABLE = "/etc/preflight/kiosk/timetable"
_LOGINS = "/etc/preflight/kiosk/logins.json"
_POLICY = "/etc/chromium/policies/managed/preflight-kiosk.json"
_OWN_SITE = "http://127.0.0.1:28417/"
_LAST_OWN_FLAG = "--ozone-platform=wayland"

# The inputs that each file holds. The settings file is not listed, since it may hold any input.
_HELD_BY = {
    "/etc/preflight/screen.sh": ("rotate", "hide_pointer"),
    _BROWSER: ("url", "idle_minutes", "refresh_seconds", "next_urls", "args"),
    _PLAYER: ("args",),
    _TIMETABLE: ("screen_hours",),
}
# What to call a change to a file whose diff is hidden.
_HIDDEN_NAMES = {
    _SETTINGS: "username or another setting of the session",
    _BROWSER: "url or another setting of the browser",
    _PLAYER: "args or another setting of the player",
    _LOGINS: "an address with a login",
}
_ALWAYS_ON = "always on"
# What happens when one of these inputs is removed. "none" would read as no sound, or no image.
_WITHOUT = {
    "volume": "the earlier volume returns",
    "sound_output": "the machine chooses",
    "resolution": "the monitor chooses",
}
# The browser's policy also lists the sites of these inputs, so editing one changes the policy.
_PAGES = {"url", "next_urls", _HIDDEN_NAMES[_BROWSER]}
_ASSIGNMENT = re.compile(r"^(\w+)=(.*)", re.MULTILINE)
_COMMAND = re.compile(r"^set -- (.*)", re.MULTILINE)


def changed_inputs(changes: Sequence[Change], *, are_noted: bool) -> list[Setting]:
    """Return a setting such as ``rotate: 0 → 90`` for each input that ``changes`` reveal.

    ``are_noted`` says whether the run's release writes ``inputs.json``. Up to 0.13.0, none did.
    """
    by_path = {change.path: change for change in changes}
    # If inputs.json is unchanged, it has no diff, and both of these are empty.
    recorded = by_path.get(_INPUTS_FILE, Change(path=_INPUTS_FILE))
    old, new = _recorded_inputs(recorded.before), _recorded_inputs(recorded.after)

    settings = [
        Setting(name, _transition(old[name], new[name]))
        for name in ("site_folder", "media_folder")
        if name in old and name in new and old[name] != new[name]
    ]
    for change in changes:
        settings += _settings_in(change)

    page_explains_policy = are_noted and any(setting.name in _PAGES for setting in settings)
    allowed_urls = _allowed_urls_setting(
        old.get("allowed_urls"),
        new.get("allowed_urls"),
        by_path,
        page_explains_policy=page_explains_policy,
    )
    if allowed_urls is not None:
        settings.append(allowed_urls)
    return list(dict.fromkeys(settings))


def changed_input_names(changes: Sequence[Change]) -> list[str]:
    """Return only the names, without the dates in one such as "screen_hours on 2027-12-24"."""
    settings = changed_inputs(changes, are_noted=True)
    return list(dict.fromkeys(setting.name.partition(" on ")[0] for setting in settings))


def _allowed_urls_setting(
    before: str | None,
    after: str | None,
    changes: Mapping[str, Change],
    *,
    page_explains_policy: bool,
) -> Setting | None:
    """Say what happened to ``allowed_urls``, or return ``None`` if nothing shows a change.

    The list may contain logins, so no readable diff has all of it. Three files give clues:

    - ``inputs.json`` has only the hosts, which are ``before`` and ``after``. Each is "" if all
      sites are allowed, and ``None`` if the diff does not have the list.
    - ``allowed-urls.json`` has the whole list. Its diff is hidden, and shows only that it changed.
    - The browser's policy enforces the list. It also changes with the page and with other locks.
    """
    edited = {path for path, change in changes.items() if change.before is not None}

    if before is not None and after is not None and before != after:
        return Setting("allowed_urls", _transition(before or ALL_SITES, after or ALL_SITES))

    # There is no old list if the page is new, or if this is the first apply after an upgrade.
    # The new list is then news only if the policy changes too.
    if before is None and after is not None:
        is_new_restriction = bool(after) and _POLICY in changes
        if _POLICY in edited or is_new_restriction:
            return Setting("allowed_urls", _shown(after or ALL_SITES))
        return None

    if _POLICY not in edited:
        return None
    # The hosts are the same, so a path or a login in the list has changed.
    if _WHOLE_LIST in edited:
        return Setting("allowed_urls", f"an entry changed {HIDDEN}")
    if page_explains_policy:
        return None
    return Setting("allowed_urls or another lock of the browser", _CHANGED)


def former_folder(changes: Sequence[Change], name: str) -> str | None:
    """Return the folder from which the machine got its files for the input ``name``.

    That is ``None`` if the input is unchanged, and "" if ``inputs.json`` does not tell.
    """
    no_change = Change(path=_INPUTS_FILE)
    recorded = next((change for change in changes if change.path == _INPUTS_FILE), no_change)
    old = _recorded_inputs(recorded.before).get(name, "")
    new = _recorded_inputs(recorded.after).get(name, "")
    if old == new:
        return None
    return "" if old == HIDDEN else old


def _recorded_inputs(text: str | None) -> dict[str, str]:
    """Read what ``inputs.json.j2`` writes. A missing or damaged file has no values."""
    try:
        values = msgspec.json.decode(text or "", type=dict[str, list[str]])
    except msgspec.DecodeError:
        return {}
    return {name: "\n".join(items) for name, items in values.items()}


@cache
def _defaults() -> Mapping[str, str]:
    """Return the default of each input, as the machine's files would have it."""
    action = msgspec.yaml.decode(_ACTION.read_bytes())
    values = {name: declared.get("default", "") for name, declared in action["inputs"].items()}
    return {name: _as_text(value) for name, value in values.items()} | {"screen_hours": _ALWAYS_ON}


def _as_text(default: object) -> str:
    if default in ([], {}, None):
        return ""
    return default if isinstance(default, str) else json.dumps(default)


@lru_cache(maxsize=256)  # most machines of a fleet have the same diffs
def _settings_in(change: Change) -> list[Setting]:
    """Return the inputs that changed in one file.

    A new file has no old values, so only the inputs that differ from their defaults are returned.
    """
    names = _defaults() if change.path == _SETTINGS else _HELD_BY.get(change.path, ())
    if change.after_kind:  # hidden, or too large for a diff
        name = _HIDDEN_NAMES.get(change.path) or " or ".join(names)
        is_new_file = change.before is None
        if not name or (is_new_file and not names):
            return []
        return [Setting(name, _CHANGED)]
    if not names:
        return []
    if change.after is None:  # the diff of a removal has no content
        return [Setting(name, f"removed, so {_shown(_defaults()[name])}") for name in names]
    old, new = _values(change.path, change.before), _values(change.path, change.after)
    if change.path == _SETTINGS:  # it may leave out the line of a default
        new = {name: _defaults()[name] for name in old} | new
    settings: list[Setting] = []
    for name in names:
        old_or_default = old.get(name, _defaults()[name])
        if name in new and new[name] != old_or_default:
            settings.append(Setting(name, _edit(name, old.get(name), new[name])))
    if change.path == _TIMETABLE:
        settings += changed_dates(change.before or "", change.after)
    return settings


def _edit(name: str, old: str | None, new: str) -> str:
    """Describe the edit of one input. ``old`` is ``None`` if the old value is not known."""
    if name in _WITHOUT and not new:
        return f"{_transition(old, 'not set')}, so {_WITHOUT[name]}"
    if name in _WITHOUT and old == "":
        return _transition("not set", new)
    return _transition(old, new)


def _transition(old: str | None, new: str) -> str:
    """Return ``old → new``, or say that the change is hidden if both look alike when masked."""
    if old is None:
        return _shown(new)
    if _shown(old) == _shown(new):
        return _CHANGED
    return f"{_shown(old)} → {_shown(new)}"


def _shown(value: str) -> str:
    """Format a value, which has a line for each item of a list, with its logins hidden."""
    return ", ".join(map(hide_login, value.split("\n"))) or "none"


def _values(path: str, text: str | None) -> dict[str, str]:
    """Return the inputs that a file holds. A line that was damaged by hand is left out."""
    if path == _TIMETABLE:
        hours = _ALWAYS_ON if text is None else weekly_periods(text)
        return {"screen_hours": hours} if hours else {}
    values: dict[str, str] = {}
    for variable, quoted in _ASSIGNMENT.findall(text or ""):
        name = "username" if variable == "account" else variable
        if name in _defaults() and name not in values:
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
    """Return the browser's ``args`` without the flags that the action adds.

    Raises ``ValueError`` if the action's own flags are missing.
    """
    flags = words[words.index(_LAST_OWN_FLAG) + 1 :]
    return [flag for flag in flags if not flag.startswith(("--preflight-logins", "--app="))]
