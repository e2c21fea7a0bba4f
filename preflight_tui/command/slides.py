"""``slides``: say what each screen shows, for staff who read it as a text file.

``preflight/slides.py`` works out each screen's list of slides without contacting the machine. This
file only prints the lists. Screens with the same list share one heading, which also gives each
screen's bad news and its *delivery*: whether the machine is known to have the current files. A list
says "Showing" only for screens that have the files and no bad news, so the others get their own.
"""

from __future__ import annotations

import re
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

from preflight.errors import EXIT_FAILED, EXIT_OK, EXIT_PENDING, ConfigError, Problem
from preflight_tui.command.shared.flags import add_output_flags, add_plugin_flags
from preflight_tui.command.shared.signals import run_until_signal
from preflight_tui.command.shared.terminal.printing import print_json, print_line, show_warning

if TYPE_CHECKING:
    from preflight.slides import SlideList, SlideScreen

_HEADINGS = {
    "cannot_show": "CANNOT SHOW",
    "showing": "Showing",
    "other_times": "Shows at other times",
    "later": "Starts later",
    "fallback": "Fallback, for when nothing else shows",
    "expired": "Expired",
}
_UNCONFIRMED_HEADINGS = {"showing": "Should show", "other_times": "Should show at other times"}
_DELIVERIES = {
    "outdated": "NOT UP TO DATE, so it may still show older slides",
    "replaced": "SET TO SHOW SOMETHING ELSE since these files were sent",
    "unknown": "NOT KNOWN to have these files",
    "present": "Has these files",
}
_BAD_NEWS = {
    "offline": "DID NOT ANSWER",
    "no_login": "COULD NOT BE LOGGED IN TO",
    "unhealthy": "FAILED A HEALTH CHECK",
    "failed": "UPDATE FAILED",
}
_REMEDIES = {
    "offline": "Check that it has power and a network connection. If it has, tell your technician.",
    "no_login": "Tell your technician. The screen gets no updates until the login works again.",
    "unhealthy": "The screen may be blank. Check its power and cables, and tell your technician.",
    "failed": "Tell your technician, because the next update may fail in the same way.",
}
_YEARS = range(1971, 3000)  # which every system can convert between zones


def add_arguments(parser: ArgumentParser) -> None:
    """Add the command's arguments."""
    add = parser.add_argument
    add("playbook", type=Path, nargs="?", metavar="PLAYBOOK", help="only the screens of this one")
    add(
        "--at",
        type=_moment,
        metavar="TIME",
        help="a time on the screens' clocks, such as '2027-03-02 14:30' (default: now)",
    )
    add(
        "--exit-code",
        action="store_true",
        help="exit with 1 if a file cannot be shown, else with 4 if a machine is missing files",
    )
    add_plugin_flags(parser)
    add_output_flags(parser)


def _moment(text: str) -> datetime:
    """A date alone means noon, since most screens are off at midnight."""
    with suppress(ValueError):
        at = datetime.fromisoformat(text if re.search("[ T]", text) else f"{text} 12:00")
        if at.year in _YEARS:
            return at
    raise ArgumentTypeError(f"cannot read {text!r}: write it like '2027-03-02 14:30' or 2027-03-02")


def run(args: Namespace) -> int:
    """Print one list for all the screens that show the same."""
    from msgspec.structs import replace  # slow imports

    from preflight.history.past_runs import project_runs
    from preflight.history.target_history import playbook_name
    from preflight.project.inventory.loader import find_project, select
    from preflight.slides import slide_screens
    from preflight.status.assessment import assess_against
    from preflight.status.playbooks import Playbooks
    from preflight.status.targets import fleet_status
    from preflight_tui.command.shared.running.preparation import plugin_search

    project = find_project(args.playbook or Path.cwd())
    name = playbook_name(project.folder, args.playbook.absolute()) if args.playbook else ""
    targets = fleet_status(project.folder, select(project, []), project_runs(project.folder))
    playbooks, now = Playbooks(project, plugin_search(args)), datetime.now(UTC)
    at = args.at or now.replace(second=0, microsecond=0)

    async def find_screens() -> tuple[list[SlideScreen], list[Problem]]:
        assessments = await assess_against(playbooks, project, targets)
        assessed = [replace(each, assessment=assessments[each.host.name]) for each in targets]
        return await slide_screens(playbooks, assessed, name, at)

    screens, problems = run_until_signal(find_screens())
    if not screens:
        where = f"in {name}" if name else "of this project"
        advice = "To set one up, see: preflight help slideshow"
        raise ConfigError(problems or f"no kiosk {where} has a media_folder. {advice}")
    for problem in problems:
        show_warning(problem)
    if args.output == "json":
        print_json(list(map(_fields, screens)))
    else:
        _print_text(screens, now, is_whole=not problems)
    return _exit_code(screens) if args.exit_code else EXIT_OK


def _exit_code(screens: Sequence[SlideScreen]) -> int:
    for shows in (screen.shows for screen in screens):
        if shows.problem or any(slide.state == "cannot_show" for slide in shows.slides):
            return EXIT_FAILED
    return EXIT_OK if all(screen.delivery == "present" for screen in screens) else EXIT_PENDING


def _print_text(screens: Sequence[SlideScreen], now: datetime, *, is_whole: bool) -> None:
    groups: dict[SlideList, list[SlideScreen]] = {}
    for screen in screens:
        groups.setdefault(screen.shows, []).append(screen)
    written = now.astimezone()
    print_line(f"This list was made on {_when(written)} ({written.tzname()}).")
    if not is_whole:
        print_line("SOME SCREENS MAY BE MISSING, because their settings have an error.")
        print_line("Ask your technician to correct it. The command's warning says where it is.")
    for shows, group in groups.items():
        for line in (*_heading(shows, group), *_slide_lines(shows)):
            print_line(line)


def _heading(shows: SlideList, screens: Sequence[SlideScreen]) -> Iterator[str]:
    """Yield the names of the screens, the time of the list, and how each screen is doing."""
    title = ", ".join(screen.target for screen in screens)
    title = f"{'Screens' if len(screens) > 1 else 'Screen'}: {title}"
    yield from ("", title, "=" * min(len(title), 70))
    zone = shows.time_zone
    if shows.is_zone_assumed:
        zone = f"assuming the time zone {zone}, since none is set"
    yield f"On {_when(shows.at)} ({zone})"
    for screen in screens:
        if screen.bad_news:
            yield from _bad_news_lines(screen)
    if shows.problem:
        return
    by_next_step: dict[str, list[SlideScreen]] = {}
    for screen in screens:
        if not screen.bad_news:
            by_next_step.setdefault(_next_step(screen), []).append(screen)
    for next_step, group in by_next_step.items():
        for screen in group:
            checked = f" (checked on {_when(screen.checked_at)})" if screen.checked_at else ""
            yield f"  {screen.target}: {_DELIVERIES[screen.delivery]}{checked}."
        if next_step:
            yield f"      {next_step}"


def _bad_news_lines(screen: SlideScreen) -> Iterator[str]:
    """Yield what went wrong and when, what to do about it, and the errors for a technician."""
    sentences = [f"{_BAD_NEWS[news.kind]} on {_when(news.at)}." for news in screen.bad_news]
    if screen.delivery != "present" and not screen.shows.problem:
        sentences.append(f"{_DELIVERIES[screen.delivery]}.")
    yield f"  {screen.target}: {' '.join(sentences)}"
    for news in screen.bad_news:
        yield f"      {_REMEDIES[news.kind]}"
        if news.detail:
            yield f"      For your technician: {news.detail.splitlines()[0]}"


def _next_step(screen: SlideScreen) -> str:
    """Say how a screen without bad news gets the files. Advise waiting only if that can help."""
    ask = f"ask your technician to apply {screen.playbook}."
    if screen.delivery == "present":
        return ""
    if screen.delivery == "replaced":
        return f"To show these files again, {ask}"
    if screen.is_held_up:
        return f"Updates to this screen are held up, so {ask}"
    missing = "changes" if screen.delivery == "outdated" else "files"
    return f"To send the {missing}, wait for the next update, or {ask}"


def _slide_lines(shows: SlideList) -> Iterator[str]:
    """Yield a warning if the screen shows nothing, and then the slides, grouped by their state."""
    if shows.problem:
        yield from ("", f"THE SLIDES CANNOT BE LISTED: {shows.problem}")
    elif not shows.slides:
        yield from ("", "THE FOLDER HAS NO SLIDES. Put images or videos into it.")
    elif not shows.is_on:
        yield from ("", "The screen is off at this time.")
    elif not any("showing" in (slide.state, slide.earlier_version) for slide in shows.slides):
        condition = "" if shows.is_confirmed else "With these files, "
        yield from ("", f"{condition}NOTHING SHOWS at this time.")
        if any(slide.state == "cannot_show" for slide in shows.slides):
            yield "Correct the files that cannot be shown, which are listed below."
        else:  # only the brackets of a slideshow keep a good file off a lit screen
            yield "To fill such gaps, add an image with a name like 'Welcome [otherwise].png'."
    headings = _HEADINGS if shows.is_confirmed else _HEADINGS | _UNCONFIRMED_HEADINGS
    for state, heading in headings.items():
        if slides := [slide for slide in shows.slides if slide.state == state]:
            yield from ("", f"{heading}:")
        for slide in slides:
            yield f"  {slide.name}"
            if slide.reason:
                yield f"      {slide.reason[0].upper()}{slide.reason[1:]}."
            if slide.next_at:
                yield f"      {'From' if state == 'later' else 'Next on'} {_when(slide.next_at)}."
            if slide.schedule:
                yield f"      Schedule: {slide.schedule}."


def _when(at: datetime) -> str:
    return f"{at:%A} {at.day} {at:%B %Y at %H:%M}"


def _fields(screen: SlideScreen) -> dict[str, object]:
    shows = screen.shows
    return {
        "target": screen.target,
        "playbook": screen.playbook,
        "at": shows.at,
        "time_zone": shows.time_zone,
        "is_zone_assumed": shows.is_zone_assumed,
        "is_on": None if shows.problem else shows.is_on,
        "delivery": screen.delivery,
        "checked_at": screen.checked_at,
        "bad_news": [news._asdict() | {"detail": news.detail or None} for news in screen.bad_news],
        "problem": shows.problem or None,
        "files": [
            slide._asdict() | {"reason": slide.reason or None, "schedule": slide.schedule or None}
            for slide in shows.slides
        ],
    }
