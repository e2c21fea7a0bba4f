"""The health of a fleet as one self-contained page, for people without a terminal.

Three things grow old separately: a machine's health, its picture, and the page. The first two are
judged here. Only the browser can judge the third, in ``status_page.js``.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from datetime import UTC, datetime
from importlib.resources import files
from itertools import groupby
from typing import NamedTuple

from preflight.events.masking import truncate
from preflight.project.inventory.loader import Project
from preflight.records import sheet
from preflight.records.gallery import Gallery, Screenshot
from preflight.status.answers import Condition, condition_of
from preflight.status.targets import TargetStatus
from preflight_tui.command.shared.formats.status_strip import LEGEND, strips
from preflight_tui.command.shared.formats.thumbnails import thumbnails
from preflight_tui.views.status import fleet
from preflight_tui.views.text.clock import parse_timestamp
from preflight_tui.views.text.sanitize import one_line

_OLD_AFTER_S = 15 * 60
_RELOAD_AFTER_S = 60
_MAX_CAUSE_CHARS = 200
_HEADINGS: dict[sheet.Tone, str] = {
    "bad": "Problems",
    "doubtful": "Not known",
    "good": "No problem found",
    "quiet": "Outside opening hours",
}


class _Machine(NamedTuple):
    """What a card says. ``checked_at`` is 0 for never."""

    status: TargetStatus
    tone: sheet.Tone
    word: str
    cause: str
    checked_at: float


def status_page(project: Project, targets: Sequence[TargetStatus], now: float) -> bytes:
    """Return the page, in UTF-8. Problems come first, and otherwise the order is kept."""
    machines = sorted((_judge(project, status, now) for status in targets), key=_urgency)
    screens = _screens(Gallery.of_project(project.folder), targets, now)
    body = [f"<small>Page updated {_time(now)}</small>", _notices(machines, now), _totals(machines)]
    if days := strips(project, [status.host for status in targets], int(now)):
        body.append(LEGEND)
    for heading, members in groupby(machines, key=_heading):
        cards = [_card(machine, screens, days) for machine in members]
        body += [f"<h2>{heading}</h2>", sheet.grid(cards)]
    script = files("preflight_tui.command.shared.formats").joinpath("status_page.js")
    body.append(f"<script>\n{script.read_text(encoding='utf-8')}</script>\n")
    reload = f'<noscript><meta http-equiv="refresh" content="{_RELOAD_AFTER_S}"></noscript>\n'
    return sheet.page(project.project or project.folder.name, "\n".join(body), reload)


def _judge(project: Project, status: TargetStatus, now: float) -> _Machine:
    host, condition, cause = status.host, condition_of(status), _cause(status)
    at = parse_timestamp(fleet.condition_time(status))
    formerly = f"last result: {condition.word}" + (f" ({cause})" if cause else "")
    if condition is Condition.OUT_OF_SERVICE:
        return _Machine(status, "quiet", condition.word, host.out_of_service, at)
    if not project.watch_problems and not project.watch.is_open(host.name, host.groups, now):
        return _Machine(status, "quiet", "closed", formerly if condition.is_down else "", at)
    if condition.is_down:
        return _Machine(status, "bad", condition.word, cause, at)
    if condition in (Condition.UNKNOWN, Condition.NOT_SEEN):
        return _Machine(status, "doubtful", condition.word, cause, at)
    if _is_old(at, now):
        return _Machine(status, "doubtful", "not checked lately", formerly, at)
    tone = "quiet" if condition is Condition.CLOSED else "good"
    return _Machine(status, tone, condition.word, cause, at)


def _cause(status: TargetStatus) -> str:
    if status.reachable is False:
        return "it does not answer" if status.contact == "down" else status.sighting.error
    if (health := status.measured_health) is None:
        return "no health check has run" if status.reachable else ""
    if health.verdict == "unhealthy" and health.failed_check:
        return f'The check "{health.failed_check}" failed: {health.cause}'
    return "" if health.verdict == "healthy" else health.reason


def _heading(machine: _Machine) -> str:
    return "Out of service" if machine.status.host.out_of_service else _HEADINGS[machine.tone]


def _urgency(machine: _Machine) -> tuple[int, int]:
    return list(_HEADINGS).index(machine.tone), list(Condition).index(condition_of(machine.status))


def _is_old(at: float, now: float) -> bool:
    """A time far in the future comes from a clock that was wrong, and proves nothing either."""
    return abs(now - at) >= _OLD_AFTER_S


def _notices(machines: Sequence[_Machine], now: float) -> str:
    """Return the hidden notice for an old page, after one if nothing is being checked."""
    notices = ""
    latest = max((each.checked_at for each in machines if each.tone != "quiet"), default=0)
    if latest and _is_old(latest, now):
        notices = (
            '<p class="notice"><b>These results are old.</b> '
            f"The machines were last checked {_time(latest)}.</p>"
        )
    return notices + (
        f'<p class="notice" id="old-page" data-old-after="{_OLD_AFTER_S}" '
        f'data-reload-after="{_RELOAD_AFTER_S}" hidden><b>This page is out of date.</b> '
        f"It was last updated {_time(now)}, so do not rely on it.</p>"
    )


def _totals(machines: Sequence[_Machine]) -> str:
    counts = Counter((machine.tone, machine.word) for machine in machines)
    totals = " ".join(
        f'<span class="{tone}"><b>{count}</b> {word}</span>'
        for (tone, word), count in counts.items()
    )
    return f'<p class="totals">{totals or "No machines"}</p>'


def _card(machine: _Machine, screens: dict[str, str], days: dict[str, str]) -> str:
    status = machine.status
    times = f"Checked {_time(machine.checked_at)}" if machine.checked_at else "Never checked"
    if status.reachable is False and status.sighting.seen_at:
        times += f", last seen {_time(parse_timestamp(status.sighting.seen_at))}"
    placeholder = (
        "No screenshot" if screens else ""
    )  # a fleet without pictures needs no room for them
    return sheet.card(
        name=status.host.name,
        tone=machine.tone,
        word=machine.word,
        detail=truncate(one_line(machine.cause), _MAX_CAUSE_CHARS),
        screen_html=screens.get(status.host.name, placeholder),
        time_html=times,
        footer_html=days.get(status.host.name, ""),
    )


def _screens(gallery: Gallery, targets: Sequence[TargetStatus], now: float) -> dict[str, str]:
    """Return the markup of each picture. A machine that cannot be reached has none."""
    shots = gallery.read()  # before the files, so that no picture is older than its label
    reachable = {status.host.name: status for status in targets if status.reachable}
    names = [name for name in reachable if name in shots and not shots[name].error]
    screens: dict[str, str] = {}
    for name, source in thumbnails({name: gallery.image_path(name) for name in names}).items():
        image, taken = sheet.image(source, name), _time(parse_timestamp(shots[name].taken_at))
        if _is_current(shots[name], reachable[name], now):
            screens[name] = f"{image}<small>{taken}</small>"
        else:
            label = f"<small><b>Old screenshot</b><br>{taken}</small>"
            screens[name] = f'<div class="old-picture">{image}{label}</div>'
    return screens


def _is_current(shot: Screenshot, status: TargetStatus, now: float) -> bool:
    """Return whether a picture is recent, and nothing is known to have happened since."""
    taken_at, health = parse_timestamp(shot.taken_at), status.measured_health
    if health is not None and health.verdict != "healthy":
        # The checks may have ended before the capture, which leaves the picture of a good pass.
        good = status.history.last_healthy.get(health.playbook)
        if good is not None and taken_at <= parse_timestamp(good.at):
            return False
    changes = status.sighting.moved_at, status.last_change.at if status.last_change else ""
    changed_at = int(max(map(parse_timestamp, changes)))  # a picture's time has whole seconds
    return taken_at >= changed_at and not _is_old(taken_at, now)


def _time(at: float) -> str:
    """Return a date, which stays true without scripts. The script turns it into an age."""
    moment = datetime.fromtimestamp(int(at), UTC).astimezone()
    text = sheet.escape(moment.strftime("%Y-%m-%d %H:%M %Z"))
    return f'<time datetime="{moment.isoformat()}" title="{text}">{text}</time>'
