"""Find the uses of the kiosk and the browser that succeed, but leave a screen blank or unlocked.

Validation calls :func:`find_mistakes` for each machine, without connecting. A *use* is one task
that calls an action, with the inputs that it gives; see ``action_rules.py``. A mistake holds a
function that words its warning later, given the affected machines and the place where the input was
set.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import pairwise

from preflight.action_rules import Mistake, Use
from preflight.kiosk.inputs import CONTENT, KIOSK, is_present, screen_periods
from preflight.parsing.nested import as_str
from preflight.parsing.written_hours import is_from_door_sign, without_days_after_days
from preflight.warnings import NamedWarning, Warn

NAMES = (
    Warn.BROWSER_REPLACED,
    Warn.KIOSK_CONTENT_EMPTY,
    Warn.KIOSK_HOURS_AMBIGUOUS,
    Warn.KIOSK_OWNS_SCREEN,
    Warn.KIOSK_URL_IS_FILE,
)

_BROWSER = "preflight/linux-browser"
_RIVALS = {  # what goes wrong, and the kiosk's input for that job
    _BROWSER: ("sets up a browser without the kiosk's locks", "url"),
    "preflight/linux-screen": (
        "and the kiosk overwrite each other's settings in every apply",
        "rotate or hide_pointer",
    ),
    "preflight/linux-autologin": (
        "logs in to an unlocked desktop, which the kiosk is meant to replace",
        "username",
    ),
}


def find_mistakes(uses: Sequence[Use]) -> Iterator[Mistake]:
    """Yield the mistakes among the uses of one machine.

    A task whose ``when`` reads a registered result may not run, so it is nobody's rival. An app
    with a command excuses a kiosk without content, although the app may have no window.
    """
    kiosks = [use for use in uses if use.ref == KIOSK and is_present(use)]
    for kiosk in kiosks:
        if kiosk.tasks:
            yield from _content_mistakes(kiosk, uses)
            yield from _hours_mistakes(kiosk)

    if any(kiosk.runs for kiosk in kiosks):  # one that the tags skip still has the screen
        for use in uses:
            if use.ref in _RIVALS and use.tasks and use.runs:
                yield Mistake(use, partial(_rival, use.ref))
    else:
        yield from _replaced_browsers(uses)


def _replaced_browsers(uses: Sequence[Use]) -> Iterator[Mistake]:
    """A machine has one set of the browser's files, whichever account a call names."""
    browsers = [use for use in uses if use.ref == _BROWSER and use.tasks and use.runs]
    for earlier, use in pairwise(browsers):
        if _inputs(use) != _inputs(earlier):
            yield Mistake(use, _second_browser)


def _inputs(use: Use) -> dict[str, object]:
    return {name: each.value for name, each in use.given.items()}


def _content_mistakes(kiosk: Use, uses: Sequence[Use]) -> Iterator[Mistake]:
    """Find content inputs that are all empty, and a ``url`` that names a file in the project."""
    content = {name: kiosk.given[name] for name in CONTENT if name in kiosk.given}
    is_empty = all(each.is_known and each.value in (None, "") for each in content.values())
    # A kiosk without content is right if it is there to show the user's own app.
    if content and is_empty and not any(map(_may_run_own_app, uses)):
        names = tuple(content)
        yield Mistake(kiosk, partial(_empty_content, names), names, is_certain=bool(kiosk.runs))
    if _url_is_own_file(kiosk):
        yield Mistake(kiosk, _own_file, ("url",), is_certain=bool(kiosk.runs))


def _hours_mistakes(kiosk: Use) -> Iterator[Mistake]:
    """Find periods in ``screen_hours`` that probably mean something else than intended."""
    hours = kiosk.given.get("screen_hours")
    if not (hours and hours.is_known):
        return
    periods, _ = screen_periods(hours.value)

    without_am_or_pm = "; ".join(filter(is_from_door_sign, periods))
    if without_am_or_pm:
        describe = partial(_ends_early, without_am_or_pm)
        yield Mistake(kiosk, describe, ("screen_hours",), is_certain=bool(kiosk.runs))
    without_days = "; ".join(without_days_after_days(periods))
    if without_days:
        yield Mistake(kiosk, partial(_is_daily, without_days), ("screen_hours",), is_certain=False)


def _url_is_own_file(kiosk: Use) -> bool:
    url = kiosk.given.get("url")
    path = re.split("[?#]", as_str(url.value))[0] if url and url.is_known else ""
    if not path or path.startswith("/"):  # a full path means a file on the machine
        return False
    return kiosk.has_file(path) or kiosk.has_file(f"{path}/index.html")


def _may_run_own_app(use: Use) -> bool:
    if use.ref != "preflight/linux-app" or use.runs is False:
        return False
    known = {name: each.value for name, each in use.given.items() if each.is_known}
    has_command = known.get("command", "command" in use.given)
    return bool(has_command) and known.get("state") not in ("stopped", "absent")


def _empty_content(inputs: Sequence[str], machines: str, place: str) -> NamedWarning:
    fix = f"set {place} for {machines}" if place else f"give it a value for {machines}"
    return Warn.KIOSK_CONTENT_EMPTY.saying(
        f"linux-kiosk gets an empty {' and '.join(inputs)} on {machines}, "
        f"which leaves the screen blank: {fix}"
    )


def _own_file(machines: str, place: str) -> NamedWarning:
    return Warn.KIOSK_URL_IS_FILE.saying(
        f"{place or 'url'} names a page in your project, but {machines} would take it for a URL: "
        "replace url with site_folder, and name the folder that holds index.html"
    )


def _ends_early(hours: str, machines: str, place: str) -> NamedWarning:
    return Warn.KIOSK_HOURS_AMBIGUOUS.saying(
        f"on {machines}, {hours!r} has no am or pm, so it ends in the morning: "
        f"write {place or 'screen_hours'} like 09:00-17:00 or 9am-5pm"
    )


def _is_daily(hours: str, machines: str, place: str) -> NamedWarning:
    return Warn.KIOSK_HOURS_AMBIGUOUS.saying(
        f"on {machines}, {hours!r} names no days, so it applies to every day: "
        f"in {place or 'screen_hours'}, begin it with its days, such as 'mon-fri' or 'daily'"
    )


def _second_browser(machines: str, _place: str) -> NamedWarning:
    return Warn.BROWSER_REPLACED.saying(
        f"on {machines}, this task replaces the page of an earlier linux-browser task, because a "
        "machine has only one such browser: remove one task, "
        "or start a second browser with linux-app"
    )


def _rival(ref: str, machines: str, _place: str) -> NamedWarning:
    harm, inputs = _RIVALS[ref]
    return Warn.KIOSK_OWNS_SCREEN.saying(
        f"{ref.removeprefix('preflight/')} {harm}: on {machines}, "
        f"leave this task out, and set {inputs} of linux-kiosk instead"
    )
