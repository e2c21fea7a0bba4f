"""Say what each kiosk with a ``media_folder`` shows, without contacting it.

The playbook and the folder, as they are now, say what a screen should show. The history says
whether its machine has those files, and which of them it has rejected. The status adds the *bad
news*: that the machine did not answer, that a health check failed, or that the last update failed.
"""

from __future__ import annotations

import posixpath
import re
import stat
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from functools import cache
from pathlib import Path
from typing import Literal, NamedTuple
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from msgspec.structs import replace

from preflight.action_rules import Folder
from preflight.errors import ConfigError, ModuleError, Problem
from preflight.history.evidence import Evidence, Ledger
from preflight.history.findings import Assessment, Cause, Uncertainty
from preflight.interfaces.effects import EXISTENCE, TIME_ZONE
from preflight.kiosk import media
from preflight.kiosk.inputs import KIOSK, is_present, screen_periods
from preflight.kiosk.places import media_places
from preflight.kiosk.schedule import Slide, SlideState, is_screen_on, judge_slides
from preflight.kiosk.schedule_words import describe_schedule
from preflight.modules import BUILTINS
from preflight.parsing.nested import texts_in
from preflight.parsing.periods import Calendar, calendar_of
from preflight.plan.action_calls import Call, calls_of
from preflight.plan.planner import TargetPlan
from preflight.project.playbook.model import TaskSpec, resolve_source
from preflight.status.answers import Condition, Configuration, condition_of, configuration_of
from preflight.status.assessment import judge_tasks
from preflight.status.playbooks import BrokenPlaybook, LoadedPlaybook, Playbooks, masked_scopes
from preflight.status.targets import TargetStatus
from preflight.transfers.excludes import Excludes
from preflight.transfers.source_folder import walk_source

Delivery = Literal["present", "outdated", "replaced", "unknown"]
"""Whether a machine has the folder's present files. Another playbook may have ``replaced`` them."""

_NOTED_INPUTS = "/etc/preflight/kiosk/inputs.json"  # changes with whatever a kiosk shows
_GIVE_VALUE = "to get a list, give it a plain value in the playbook or inventory"
_MAY_HAVE_EARLIER_VERSION = "If the screen had an earlier version of this file, it keeps that one"
_NEED_TECHNICIAN = (Cause.INVALID, Cause.NEWER_COMMIT, Cause.REFUSED)


class BadNews(NamedTuple):
    """Something that is still wrong with a machine. ``at`` is when a run last found it."""

    kind: Literal["offline", "no_login", "unhealthy", "failed"]
    at: datetime
    detail: str


class ListedSlide(NamedTuple):
    """A :class:`Slide`, with its ``schedule`` in words.

    ``earlier_version`` is the state of the older file that is known to stay in place of a rejected
    one.
    """

    name: str
    state: SlideState
    reason: str
    next_at: datetime | None
    schedule: str
    earlier_version: SlideState | None = None


class SlideList(NamedTuple):
    """What a screen should show when its clock reads ``at``. With a ``problem``, that is not known.

    The list ``is_confirmed`` if the machine has the files, and there is no bad news about it.
    """

    at: datetime
    time_zone: str
    is_zone_assumed: bool
    is_confirmed: bool
    is_on: bool = True
    slides: tuple[ListedSlide, ...] = ()
    problem: str = ""


class SlideScreen(NamedTuple):
    """``checked_at`` is when a run last found the present files on it.

    ``is_held_up`` means that the next update may not reach the machine, although it has no fault.
    """

    target: str
    playbook: str
    shows: SlideList
    delivery: Delivery
    checked_at: datetime | None
    bad_news: tuple[BadNews, ...]
    is_held_up: bool


class _Rejection(NamedTuple):
    reason: str
    has_earlier_version: bool | None  # None in the records of releases up to 0.15


class _Player(NamedTuple):
    """A playbook's kiosk on one machine, with the step that copies its ``media_folder``."""

    playbook: LoadedPlaybook
    kiosk: Call
    copy: TaskSpec


async def slide_screens(
    playbooks: Playbooks, targets: Sequence[TargetStatus], name: str, at: datetime
) -> tuple[list[SlideScreen], list[Problem]]:
    """Return the screens of the playbook ``name``, or of all, and the errors of the playbooks.

    The ``targets`` need their assessments. If ``at`` has no zone, it is a reading of each screen's
    own clock.
    """
    screens, problems = list[SlideScreen](), dict[str, Problem]()
    lister = _SlideLister()
    for status in targets:
        players: list[_Player] = []
        for playbook in _playbooks_of(playbooks, status, name):
            if isinstance(playbook, BrokenPlaybook):
                problems[playbook.name] = playbook.problem
            else:
                players += _players(playbook, status.host.name)
        if players:
            screens.append(await _screen(_last_applied(players, status), status, at, lister))
    return screens, list(problems.values())


def _playbooks_of(
    playbooks: Playbooks, status: TargetStatus, name: str
) -> Sequence[LoadedPlaybook | BrokenPlaybook]:
    target = status.host.name
    if name and playbooks.load(name) is None:
        raise ConfigError(f"{name}: playbook not found")
    if not name and (meant := playbooks.meant_for(status, status.history.read_ledger())):
        return meant
    # Before a machine's first run, any playbook may be meant for it.
    names = playbooks.allowing(target, [name]) if name else playbooks.possible_for(target)
    return list(filter(None, map(playbooks.load, names)))


def _players(playbook: LoadedPlaybook, target: str) -> Iterator[_Player]:
    for call in calls_of(playbook.plans[target]):
        folder = call.given.get("media_folder") if call.ref == KIOSK and is_present(call) else None
        if folder and (folder.value or not folder.is_known):
            yield _Player(playbook, call, _step(call, media.DEST))


def _step(kiosk: Call, dest: str) -> TaskSpec:
    return next(task for task in kiosk.tasks if task.params.get("dest") == dest)


def _last_applied(players: Sequence[_Player], status: TargetStatus) -> _Player:
    by_playbook = {player.playbook.name: player for player in players}
    applied = (each.playbook for each in status.history.results if each.mode == "apply")
    return next((by_playbook[name] for name in applied if name in by_playbook), players[-1])


async def _screen(
    player: _Player, status: TargetStatus, at: datetime, lister: _SlideLister
) -> SlideScreen:
    playbook, target = player.playbook, status.host.name
    verdicts = await judge_tasks(status, playbook)
    ledger = status.history.read_ledger()
    evidence = ledger.evidence.values()
    copies = [e for e in evidence if (e.playbook, e.key) == (playbook.name, player.copy.key)]
    present = verdicts[player.copy.key].evidence  # that is, for the files as they are now
    latest = present or (copies[-1] if copies else None)
    delivery: Delivery = "outdated" if latest else "unknown"
    note = _step(player.kiosk, _NOTED_INPUTS)
    if _is_set_by_another(playbook, target, note, verdicts[note.key].evidence, ledger):
        delivery = "replaced"
    elif present and _has_arrived(present):
        delivery = "present"
    checked_at = datetime.fromisoformat(latest.at) if latest else None

    zone = _time_zone(playbook.plans[target], player.kiosk)
    clock = at.astimezone(zone).replace(tzinfo=None) if at.tzinfo else at
    if present and _has_only_rejected(present):
        others = [each.uncertainty for key, each in verdicts.items() if key != player.copy.key]
        status = _with_failures_among(filter(None, others), status, playbook.name)
    bad_news = tuple(news._replace(at=news.at.astimezone(zone)) for news in _bad_news(status))
    shows = SlideList(
        at=clock,
        time_zone=zone.key if zone else clock.astimezone().tzname() or "",
        is_zone_assumed=not zone,
        is_confirmed=delivery == "present" and not bad_news,
    )
    try:
        shows = lister.fill(shows, player, _rejections(latest), None if present else checked_at)
    except OSError as error:
        fix = "check that it exists, and that this account may open it"
        problem = f"{error.filename} cannot be read ({error.strerror}): {fix}"
        shows = shows._replace(problem=problem)
    except (ModuleError, ValueError) as error:
        shows = shows._replace(problem=str(error))
    checked_at = checked_at.astimezone(zone) if checked_at and delivery == "present" else None
    return SlideScreen(
        target, playbook.name, shows, delivery, checked_at, bad_news, _is_held_up(status)
    )


def _bad_news(status: TargetStatus) -> Iterator[BadNews]:
    """Yield what is wrong according to the two answers that ``preflight status`` gives."""
    # Staff must not read that a screen shows a slide, only because its faults are excused.
    status = replace(status, host=replace(status.host, out_of_service=""))
    condition, sighting, health = condition_of(status), status.sighting, status.measured_health
    if condition in (Condition.OFFLINE, Condition.NO_LOGIN):
        kind = "offline" if condition is Condition.OFFLINE else "no_login"
        yield BadNews(kind, datetime.fromisoformat(sighting.checked_at), sighting.error)
    elif condition is Condition.UNHEALTHY and health:
        yield BadNews("unhealthy", datetime.fromisoformat(health.at), health.reason)
    if configuration_of(status) is Configuration.FAILED:
        failure = next((each for each in status.uncertainties if each.is_failure and each.at), None)
        if failure:
            yield BadNews("failed", datetime.fromisoformat(failure.at), failure.detail)
        elif result := status.last_unrefused_result:
            yield BadNews("failed", datetime.fromisoformat(result.at), result.message)


def _with_failures_among(
    uncertainties: Iterable[Uncertainty], status: TargetStatus, playbook: str
) -> TargetStatus:
    """Return the status in which only these count as the playbook's failed tasks.

    An assessment merges the failures of a playbook into one, so a single task cannot be taken out.
    """
    assessment = status.assessment or Assessment()
    kept = [
        each
        for each in assessment.uncertainties
        if (each.cause, each.playbook) != (Cause.FAILED, playbook)
    ]
    kept += [each for each in uncertainties if each.cause is Cause.FAILED]
    return replace(status, assessment=replace(assessment, uncertainties=kept))


def _is_held_up(status: TargetStatus) -> bool:
    """Return whether a rollout has stopped before the machine, or an apply would be refused."""
    assessment = status.assessment or Assessment()
    if status.halts or status.active_run_waits or assessment.awaited or assessment.was_left_out:
        return True
    return any(each.cause in _NEED_TECHNICIAN for each in status.uncertainties)


def _rejections(copy: Evidence | None) -> dict[str, _Rejection]:
    if copy is None:
        return {}
    return {
        name: _Rejection(reason, copy.has_earlier_version.get(name))
        for name, reason in copy.rejected.items()
    }


def _is_set_by_another(
    playbook: LoadedPlaybook, target: str, step: TaskSpec, found: Evidence | None, ledger: Ledger
) -> bool:
    """Return whether another playbook wrote a step's file last, and it is not known to be right."""
    if found is None or found.basis is None:
        return False
    inputs = playbook.inputs(step, masked_scopes(playbook.plans[target]).of(step))
    claims = playbook.bases.claims(inputs, found.basis)  # those without a value are only marks
    writes = (ledger.writes[key] for key in claims.keys() & ledger.writes.keys() if claims[key])
    return any(
        write.playbook != playbook.name and (found.differs or found.step < write.step)
        for write in writes
    )


def _has_arrived(copy: Evidence) -> bool:
    return not copy.differs and (copy.incomplete is None or _has_only_rejected(copy))


def _has_only_rejected(copy: Evidence) -> bool:
    """A copy that has only kept out files is stored as failed, but without ``waits``."""
    return bool(copy.rejected) and copy.incomplete is Cause.FAILED and copy.waits is None


def _time_zone(plan: TargetPlan, kiosk: Call) -> ZoneInfo | None:
    """Return the zone that the playbook sets last, if that is known without the machine."""
    renderer = kiosk.renderer
    for task in reversed(plan.tasks):
        builtin = BUILTINS.get(task.module)
        claims = builtin.effects(task.params).claims if builtin else None
        about_zone = [claim for claim in claims or () if claim.subject == (TIME_ZONE,)]
        zones = [claim.value for claim in about_zone if claim.aspect != EXISTENCE]
        if zones and not renderer.is_disabled(task):
            name = renderer.value(zones[0], renderer.scopes.of(task))
            with suppress(ZoneInfoNotFoundError, ValueError, OSError):
                return ZoneInfo(str(name.value)) if name.is_known else None
            break
    return None


def _input(kiosk: Call, name: str, default: object) -> object:
    """Raise ``ValueError`` if only a run can know the value, or if it is bad."""
    if (given := kiosk.given.get(name)) is None:
        return default
    if not given.is_known:
        raise ValueError(str(given.error or f"{name} is known only during an apply: {_GIVE_VALUE}"))
    return kiosk.action.inputs.coerce(name, given.value)


class _SlideLister:
    """Reads each folder and judges each list once, for all the screens that share it."""

    def __init__(self) -> None:
        self._files = cache(_list_files)
        self._lists: dict[object, tuple[ListedSlide, ...]] = {}

    def fill(
        self,
        shows: SlideList,
        player: _Player,
        rejected: Mapping[str, _Rejection],
        since: datetime | None,
    ) -> SlideList:
        """Add the slides. A file that has changed ``since`` its rejection has a new chance."""
        slideshow = bool(_input(player.kiosk, "slideshow", default=False))
        periods, problem = screen_periods(_input(player.kiosk, "screen_hours", []))
        if problem:
            raise ValueError(f"screen_hours is not valid: {problem}")
        hours = calendar_of(tuple(periods)) if periods else None
        places = media_places(_input(player.kiosk, "media_folder", ""))
        bases = player.copy.folders(player.playbook.prepared.playbook.path)
        roots = tuple((place, resolve_source(folder, bases)) for place, folder in places.items())
        files = self._files(roots, tuple(texts_in(player.copy.params.get("exclude"))))
        rejected = {
            name: rejection
            for name, changed_at in files.items()
            if (rejection := rejected.get(name.encode("utf-8", "backslashreplace").decode()))
            and (since is None or changed_at <= since.timestamp())
        }
        key = roots, slideshow, hours, shows, frozenset(rejected.items())
        if key not in self._lists:
            folder = Folder("", list(files), frozenset(["slideshow"] if slideshow else []))
            slides = _list_slides(
                media.slides_in(folder), rejected, hours, shows, slideshow=slideshow
            )
            self._lists[key] = tuple(_as_staff_know_them(slides, places))
        return shows._replace(is_on=is_screen_on(hours, shows.at), slides=self._lists[key])


def _list_slides(
    format_faults: Mapping[str, str],
    rejected: Mapping[str, _Rejection],
    hours: Calendar | None,
    shows: SlideList,
    *,
    slideshow: bool,
) -> Iterator[ListedSlide]:
    """Judge the files that the machine has, which include the earlier versions of rejected ones."""
    faults = dict(format_faults)
    for name, (reason, has_earlier_version) in rejected.items():
        if faults.get(name):  # no version of a file in this format plays
            continue
        if has_earlier_version is None:
            faults[name] = f"{reason}. {_MAY_HAVE_EARLIER_VERSION}"
        elif not has_earlier_version:
            faults[name] = reason
    for slide in judge_slides(faults, hours, shows.at, slideshow=slideshow):
        listed = ListedSlide(
            name=slide.name,
            state=slide.state,
            reason=slide.reason,
            next_at=slide.next_at,
            schedule=describe_schedule(slide.name, slideshow=slideshow),
        )
        if slide.name in rejected and not faults[slide.name]:
            reason = f"{rejected[slide.name].reason}. {_describe_earlier_version(slide, shows)}"
            listed = listed._replace(
                state="cannot_show", reason=reason, next_at=None, earlier_version=slide.state
            )
        yield listed


def _describe_earlier_version(earlier: Slide, shows: SlideList) -> str:
    if earlier.state != "showing":
        return "The screen keeps the earlier version of this file, which is not due at this time"
    verb = "still shows" if shows.is_confirmed else "should still show"
    return f"The screen {verb} the EARLIER VERSION of this file"


def _list_files(roots: Sequence[tuple[str, Path]], exclude: Sequence[str]) -> dict[str, float]:
    """Return when each file last changed, by its path in the player's folder, with 2 before 10."""
    files = {
        place + name: max(status.st_mtime, status.st_ctime)
        for place, root in roots
        for name, status, _ in walk_source(str(root), Excludes(exclude), is_build=False)
        if status and stat.S_ISREG(status.st_mode)
    }
    order = sorted(files, key=lambda name: re.sub(r"\d+", lambda n: n[0].zfill(20), name.upper()))
    return {name: files[name] for name in order}


def _as_staff_know_them(
    slides: Iterable[ListedSlide], places: Mapping[str, str]
) -> Iterator[ListedSlide]:
    """Begin the names from a list of folders with their folder's own, or its path if two match."""
    names = {place: Path(folder).name for place, folder in places.items()}
    names = names if len(set(names.values())) == len(names) else places
    for slide in slides:
        place, _, name = slide.name.partition("/")
        folder = names.get(f"{place}/")
        yield slide._replace(name=posixpath.join(folder, name)) if folder else slide
