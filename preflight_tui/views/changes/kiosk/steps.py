"""Describe what ``linux-kiosk`` changes on one machine, from the results of its steps.

The action has many internal steps, whose diffs mean little to an operator. :func:`describe`, which
``describers.py`` registers, turns them into a :class:`Description` in the operator's terms: the
inputs that changed (``changed_inputs.py``), the content files that are added or removed, warnings,
and what visitors will see happen on the screen.

Steps are recognised by their keys, such as ``remove-the-page``, which come from the step names in
``linux-kiosk/action.yml``. Renaming a step there needs an edit here.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import PureWindowsPath

import msgspec

from preflight.events import Change
from preflight.kiosk.changed_inputs import (
    ALL_SITES,
    HIDDEN,
    changed_inputs,
    former_folder,
)
from preflight.kiosk.places import media_places
from preflight.transfers.tree import STAGING_NAME
from preflight_tui.views.changes.description import VERBS, Description, File, Setting, sign_of
from preflight_tui.views.changes.differences import ActionSteps, Difference
from preflight_tui.views.changes.outlook import without_advice
from preflight_tui.views.text.wording import join_names

_FILE_MODULES = ("file", "file_line")
_OWN_MODULES = (*_FILE_MODULES, "shell", "assert", "debug")
_MAX_PACKAGES = 6
_SERVICE = "/etc/systemd/system/preflight-kiosk.service"
_BROWSER = "/etc/preflight/browser.sh"
_GIVE_BACK = "give-the-machine-back"
_REMOVE_PAGE = "remove-the-page"
_REMOVE_APP = "remove-the-former-player-or-server"
_LOCK = "lock-the-browser"
_RESTART = "The screen restarts.", "The screen restarted."
# What visitors see of a step, in a check and in an apply. The first that applies covers the rest.
_EFFECTS = {
    _GIVE_BACK: ("The kiosk is removed.", "The kiosk was removed."),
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
    _REMOVE_PAGE: "the browser closes",
    _REMOVE_APP: "the former folder stays on the disk, but is not shown",
}
_FOLDER_INPUTS = {  # by the file that is new when a kiosk begins to show such a folder
    "/etc/preflight/apps/player/next/settings": "media_folder",
    "/etc/preflight/apps/kiosk-site/next/settings": "site_folder",
}
_COPIED_INPUTS = {"copy-media-folder": "media_folder", "copy-site-folder": "site_folder"}

_Steps = Mapping[str, Difference]


def describe(steps: ActionSteps) -> Description:
    changed = {key: group for key, group in steps.groups.items() if group.is_change}
    own: list[Change] = []  # the changes to the files that the action generates
    for group in changed.values():
        if group.module in _FILE_MODULES:
            own += group.changes
    new_files = {change.path for change in own if change.before is None}

    # The changes to the user's files, in the folders that the action copies.
    content_files: list[File] = []
    unlisted_files = 0
    for key, (source, dest) in steps.folders.items():
        if key in changed:
            former_source = former_folder(own, _COPIED_INPUTS.get(key, ""))
            content_files += _files(changed[key].changes, source, dest, former_source)
            unlisted_files += sum(change.omitted or 0 for change in changed[key].changes)

    inputs = changed_inputs(own, are_noted=steps.exists("note-the-inputs"))
    named = {setting.name for setting in inputs}
    content = [each for each in _content(steps, changed, new_files) if each.name not in named]
    settings = [*content, *inputs]
    told = Description(
        settings=tuple(settings),
        warnings=tuple(dict.fromkeys(_warnings(steps, changed, settings))),
        notes=tuple(dict.fromkeys(_notes(steps, changed))),
        files=tuple(content_files),
        unlisted_files=unlisted_files,
        has_hidden=any(HIDDEN in setting.text for setting in settings),
    )
    effect = _effect(steps, changed, new_files)
    if told != Description():
        return told._replace(system_files=len({each.subject for each in own}), effect=effect)
    # Only our own files and commands differ, so name them.
    commands = (g.own_name for key, g in changed.items() if g.has_no_diff and key not in _EFFECTS)
    return Description(notes=tuple(commands), files=tuple(_files(own)), effect=effect)


def _content(steps: ActionSteps, changed: _Steps, new_files: set[str]) -> Iterator[Setting]:
    """Yield the content inputs that were added or removed, judging by which apps come and go.

    This works even if the machine has no record of the old values.
    """
    if _GIVE_BACK in changed:
        yield Setting("state", "absent")
        return
    if _REMOVE_APP in changed:
        keeps_browser = not steps.is_off(_LOCK) and _BROWSER not in new_files
        had_browser = _REMOVE_PAGE in changed or keeps_browser
        yield Setting("site_folder" if had_browser else "media_folder", "removed")
    elif _REMOVE_PAGE in changed and steps.is_off(_REMOVE_APP):
        yield Setting("url", "removed")
    source = next((", ".join(_folders(src)) for src, _ in steps.folders.values()), "changed")
    yield from (Setting(name, source) for path, name in _FOLDER_INPUTS.items() if path in new_files)


def _warnings(steps: ActionSteps, changed: _Steps, settings: Sequence[Setting]) -> Iterator[str]:
    """Yield what the operator may not intend, and the steps that failed or cannot be checked."""
    if any(name == "allowed_urls" and text.endswith(ALL_SITES) for name, text in settings):
        yield "visitors may then open any site"
    has_no_content = steps.is_off(_LOCK) and steps.is_off("copy-media-folder")
    if has_no_content and changed.keys() & _REMOVALS and not steps.is_off("keep-it-started"):
        yield "nothing is left to show, unless you run an app of your own"
    for group in steps.groups.values():
        yield from (f"{group.own_name}: ignored: {error}" for error in group.errors)
        # On a new machine, our own files wait for the account as a matter of course.
        if group.waits and group.module not in _OWN_MODULES:
            yield f"{group.own_name}: waits: {without_advice(group.error_cause or group.message)}"


def _notes(steps: ActionSteps, changed: _Steps) -> Iterator[str]:
    """Yield the packages, accounts and removals, and what an unknown kind of step says."""
    for key, group in changed.items():
        if key in _REMOVALS:
            yield _REMOVALS[key]
        elif group.module == "system_package" and group.changes:
            for sign, verb in VERBS.items():
                if names := [change.path for change in group.changes if sign_of(change) == sign]:
                    limit = len(names) if sign == "-" else _MAX_PACKAGES
                    yield f"packages {verb}: {join_names(names, limit)}"
        elif group.module not in _OWN_MODULES and key not in steps.folders:
            yield group.message or group.own_name


def _effect(steps: ActionSteps, changed: _Steps, new_files: set[str]) -> str:
    """Say what visitors see happen on the screen, or return "" if that is not certain."""
    idle = {key for key in changed.keys() & _COPIED_INPUTS if _leaves_app_running(changed[key])}
    visible = changed.keys() - idle
    effect = next((texts for step, texts in _EFFECTS.items() if step in visible), _NO_EFFECT)
    if effect == _NO_EFFECT and any(each.omitted for key in idle for each in changed[key].changes):
        return ""  # the changes that are not listed may have replaced a file
    if _SERVICE in new_files and effect == _RESTART:
        effect = _TAKEOVER
    if effect == _NO_EFFECT and changed.keys() & _REMOVALS:
        return ""  # an app closes, so "Nothing restarts" would be false comfort
    if not (changed and steps.is_complete) and effect not in (_RESTART, _TAKEOVER):
        return ""  # a step that has not run may restart the whole screen
    in_check, in_apply = effect
    return in_apply if steps.is_apply else in_check


def _leaves_app_running(copy: Difference) -> bool:
    """Return whether a copy lists only changes for which ``sync`` does not close the app.

    Those are new permissions, and the removal of an upload that was rejected or never finished.
    """
    listed = [change for change in copy.changes if not change.omitted]
    if not listed:
        return False
    return all(change.attribute or change.path.endswith(f"/{STAGING_NAME}") for change in listed)


def _folders(source: str) -> list[str]:
    """Read the ``src`` of a step, as its event shows it: a list is JSON there."""
    with suppress(msgspec.DecodeError):
        return [each.rstrip("/\\") for each in msgspec.json.decode(source, type=list[str])]
    return [source]


def _files(
    changes: Iterable[Change], source: str = "", dest: str = "", former: str | None = None
) -> Iterator[File]:
    """Yield each changed file once. A file in ``dest`` gets its path in the project.

    ``source`` is the step's ``src``. ``former`` is the previous ``src`` if that has changed, and
    removed files are shown under it. If the previous ``src`` is not known, ``former`` is "", and a
    removed file keeps its path on the machine.
    """
    places = media_places(_folders(source))
    former_places = places if former is None else media_places(former.split("\n"))
    by_path = {each.path: each for each in changes if not each.omitted}
    moved = _moved_with_folder(by_path, dest, former_places, places)
    arrived = set(moved.values())

    def renamed(path: str, folders: Mapping[str, str] = places) -> str:
        return "".join(_locate(path, dest, folders))

    for path, change in by_path.items():
        if path in arrived:
            yield File("~", renamed(path), "its folder has a new place")
        elif path not in moved:
            kept = ""
            if change.moved_to:  # a backup is outside the folder
                is_backup = not change.moved_to.startswith(f"{dest}/")
                kept = "backup kept" if is_backup else f"renamed to {renamed(change.moved_to)}"
            sign = sign_of(change)
            yield File(sign, renamed(path, former_places if sign == "-" else places), kept)


def _locate(path: str, dest: str, places: Mapping[str, str]) -> tuple[str, str]:
    """Split a path on the machine into the user's folder, if it has one, and the rest."""
    for place, folder in places.items():
        top = f"{dest}/{place}".removesuffix("/")
        if path == top or path.startswith((f"{top}/", f"{top} (")):
            return folder, path.removeprefix(top)
    return "", path


def _moved_with_folder(
    changes: Mapping[str, Change], dest: str, former: Mapping[str, str], now: Mapping[str, str]
) -> dict[str, str]:
    """Return the new path of each file that is only removed because its folder's number changes.

    The machine's note has just the last part of a full path, so folders are compared by that.
    """
    if max(len(former), len(now)) <= 1:
        return {}

    def paths(sign: str, places: Mapping[str, str]) -> dict[tuple[str, str], str]:
        found = {p: _locate(p, dest, places) for p, c in changes.items() if sign_of(c) == sign}
        return {(PureWindowsPath(top).name, rest): p for p, (top, rest) in found.items() if top}

    added = paths("+", now)
    return {path: added[key] for key, path in paths("-", former).items() if key in added}
