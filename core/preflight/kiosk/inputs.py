"""The rules for the inputs of ``linux-kiosk``, which ``validate`` and its first step share."""

from __future__ import annotations

import re
from collections.abc import Iterator

from preflight.action_rules import BrokenRule, Use, Values
from preflight.parsing.addresses import parse_address
from preflight.parsing.nested import as_list, as_str, texts_in
from preflight.parsing.written_hours import read_hours

KIOSK = "preflight/linux-kiosk"
NO_EXTENSION = re.compile(r"--incognito$|--disable-extensions($|-except)")
CONTENT = ("url", "site_folder", "media_folder")
_FIRST_INPUTS = (
    "url username allowed_urls forget_visitors keyboard idle_minutes refresh_seconds next_urls "
    "args rotate hide_pointer state"
)
_MAX_IDLE_MINUTES, _MIN_REFRESH_S = 1440, 5

_Problems = Iterator[BrokenRule]


def is_later_input(name: str) -> bool:
    """Return whether the kiosk's first release lacked this input."""
    return name not in _FIRST_INPUTS.split()


def is_present(kiosk: Use) -> bool:
    """Return whether a kiosk may run, and is known to have ``state: present``."""
    if kiosk.runs is False:
        return False
    state = kiosk.given.get("state")
    return state is None or (state.is_known and state.value == "present")


def problems_of_use(kiosk: Use, inputs: Values) -> _Problems:
    """Yield what the first step will refuse, if it runs. An unknown input has its default."""
    if not (is_present(kiosk) and kiosk.starts_with("check-the-inputs")):
        return
    url = kiosk.given.get("url")
    if url and not inputs["url"] and not url.depends_on_target:
        # An address with a secret is unknown, but needs the browser.
        inputs = {**inputs, "url": url.value}
    yield from find_problems(inputs)


def find_problems(inputs: Values) -> _Problems:
    """For each broken rule, yield the inputs that decide it, and what to write instead.

    Read a new input with ``get``, since the bundles of earlier releases do not pass it.
    """
    if not re.fullmatch(r"[A-Za-z_][A-Za-z0-9._-]*", as_str(inputs["username"])):
        yield ("username",), "username takes only letters, digits and . _ -"
    examples = {
        "allowed_urls": "example.org",
        "next_urls": "https://example.org/menu",
        "args": "--mute=yes" if inputs["media_folder"] else "--lang=de",
    }
    for name, example in examples.items():
        if not isinstance(inputs[name], list):
            yield (name,), f"{name} must be a list, such as [{example}]"
    if problem := screen_periods(inputs["screen_hours"])[1]:
        yield ("screen_hours",), f"screen_hours is not valid: {problem}"
    yield from _content_problems(inputs)
    yield from _browser_problems(inputs)
    yield from _output_problems(inputs)


def screen_periods(hours: object) -> tuple[list[str], str]:
    """Return the standard periods of ``screen_hours``, or else none and the problem with it."""
    written = as_str(hours).strip() or [
        "" if each is None else str(each) for each in as_list(hours)
    ]
    if not isinstance(hours, (str, list)):
        return [], "write a list or a string, such as 'tue-sun 09:30-18:00'"
    try:
        return read_hours(written), ""
    except ValueError as error:
        return [], str(error)


def _content_problems(inputs: Values) -> _Problems:
    url, chosen = as_str(inputs["url"]), tuple(name for name in CONTENT if inputs[name])
    if len(chosen) > 1:
        yield chosen, f"a kiosk shows one thing, so set only one of {' and '.join(chosen)}"
    for name in ("site_folder", "media_folder"):
        if any(re.match(r"[./]+$", folder) for folder in texts_in(inputs[name])):
            yield (name,), f"{name} takes a folder of its own, and not the whole project"
    for name in ("allowed_urls", "forget_visitors", "refresh_seconds", "next_urls"):
        if inputs[name] and not (url or inputs["site_folder"]):
            yield (name, "url", "site_folder"), f"{name} needs url or site_folder"
    if inputs["args"] and not chosen:
        yield ("args", *CONTENT), "args needs url, site_folder or media_folder"
    if re.match(r"[A-Za-z]+:/", url) and not re.match(r"(?i)https?://|file:/", url):
        examples = "https://example.org or /srv/kiosk/index.html"
        yield ("url",), f"url must be a valid URL or a full path, such as {examples}"
    elif (address := parse_address(url)).scheme in ("http", "https") and not address.host:
        fix = "if it has a password, encode that with urlencode, and write a / in it as %2F"
        yield ("url",), f"url needs a valid host and port; {fix}"


def _output_problems(inputs: Values) -> _Problems:
    def fits(value: object, pattern: str) -> bool:
        return value in (None, "") or re.fullmatch(pattern, str(value)) is not None

    if not fits(inputs.get("resolution"), r"[1-9][0-9]*x[1-9][0-9]*"):
        yield ("resolution",), "resolution must be a width and a height, such as 1920x1080"
    if not fits(inputs.get("sound_output"), r"[\w.:+@-]+"):
        yield ("sound_output",), "sound_output must be hdmi, jack, usb, or a name without spaces"
    if not fits(inputs.get("volume"), r"100|[1-9]?[0-9]"):
        yield ("volume",), "volume must be a whole number from 0 to 100, such as 80"


def _browser_problems(inputs: Values) -> _Problems:
    """Include all that ``linux-browser`` refuses, since it runs after the kiosk's first changes."""
    idle, refresh = inputs["idle_minutes"], inputs["refresh_seconds"]
    if inputs["forget_visitors"] and idle == 0:
        yield ("forget_visitors", "idle_minutes"), "forget_visitors needs idle_minutes"
    if not (inputs["url"] or inputs["site_folder"]):
        return
    if idle not in range(_MAX_IDLE_MINUTES + 1):
        yield ("idle_minutes",), f"idle_minutes must be from 0 to {_MAX_IDLE_MINUTES}"
    if not isinstance(refresh, int) or (refresh != 0 and refresh < _MIN_REFRESH_S):
        yield ("refresh_seconds",), f"refresh_seconds must be 0, or at least {_MIN_REFRESH_S}"
    if not all(map(as_str, as_list(inputs["next_urls"]))):
        yield ("next_urls",), "next_urls takes only addresses"
    if inputs["next_urls"] and refresh == 0:
        yield ("next_urls", "refresh_seconds"), "next_urls needs refresh_seconds"
    for flag in filter(NO_EXTENSION.match, map(str, as_list(inputs["args"]))):
        if needing := tuple(name for name in ("idle_minutes", "refresh_seconds") if inputs[name]):
            fix = f"remove it from args, or set {' and '.join(needing)} to 0"
            yield ("args", *needing), f"{flag} turns off the kiosk's browser extension: {fix}"
