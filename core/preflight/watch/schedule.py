"""Decide which targets a pass visits, how long it waits for them, and what it reports.

A *pass* is one polling cycle of ``preflight watch`` or of the home screen, which both call
:meth:`Schedule.make_pass`. A *visit* checks one target against all its playbooks (``visit.py``). A
*survey* runs the visits that begin together (``survey.py``).

A single pass waits for all its visits. A repeated pass leaves slow visits running, and later passes
count what those visits find:

    the target's earlier visit      a new pass
    has ended                       visits it again
    is checking tasks               adds a *stand-in*, a visit for the health checks alone
    is anywhere else                leaves it alone, so it also keeps its place in the queue

A pass waits only for the visits that it has begun, and only until the next pass is due. If it has
an alert to send, it ends as soon as no visit has ended for a while. That *patience* keeps the
alerts of one outage in one message. It is also how long a target may keep another from its turn.
"""

from __future__ import annotations

import asyncio
import time
from collections import defaultdict
from collections.abc import Callable, Sequence
from typing import NamedTuple

from msgspec import convert

from preflight.project.inventory.hosts import Host
from preflight.project.settings import Settings
from preflight.records.last_seen import LastSeenRecorder, Sighting, read_last_seen
from preflight.run.scheduling.limiter import SlotPool
from preflight.system.open_files import connections_that_fit
from preflight.watch.observation import Finding, Observation
from preflight.watch.survey import Shared, Survey, SurveyOptions
from preflight.watch.visit import Visit

_MIN_WAIT_S = 5.0  # with a tiny interval, an ordinary pass must still be whole
_MIN_PATIENCE_S = 2.0
_MAX_PATIENCE_S = 60.0
_POLL_S = 0.25


class Outcome(NamedTuple):
    """A target after a pass. ``news`` counts for the alerts, and is ``None`` if it was skipped.

    ``status`` holds if it has no ``problems``. A slow target keeps those that were last found.
    """

    status: str
    problems: Sequence[Finding] = ()
    news: Observation | None = None
    failed_check: str = ""  # the first one, if it is unhealthy
    is_display_down: bool = False
    no_network: bool = False  # on the watcher's side
    is_dark: bool = False  # because of its screen_hours, and that is no fault
    is_waiting: bool = False  # for a change that a running apply has yet to bring


class Schedule:
    """The visits of all passes. ``every_s`` is the interval, or ``None`` for a single pass."""

    def __init__(self, every_s: float | None) -> None:
        self._every_s = every_s
        patience_s = None
        if every_s is not None:
            patience_s = min(max(every_s / 4, _MIN_PATIENCE_S), _MAX_PATIENCE_S)
        self.shared = Shared(patience_s)
        self._surveys: dict[asyncio.Task[None], Survey] = {}
        self._visits: dict[str, list[Visit]] = {}  # until their end is reported; oldest first
        self._last_found: defaultdict[str, Observation] = defaultdict(Observation)

    def stop(self) -> None:
        self.shared.is_stopped = True
        for engine in self.shared.engines:
            engine.control.cancel("", "signal")
        for survey in self._surveys.values():
            survey.cancel_logins()

    async def wait_for_all(self) -> None:
        await asyncio.gather(*self._surveys)

    async def make_pass(
        self,
        hosts: Sequence[Host],
        options: SurveyOptions,
        would_alert: Callable[[str, Observation], bool],
    ) -> dict[str, Outcome]:
        """Make one pass, and return each target's outcome, or nothing if the schedule was stopped.

        ``would_alert`` tells whether an observation of a target would raise an alert.
        """
        self._set_concurrency(options)
        if begun := self._begin(hosts, options):
            await self._wait(begun, would_alert)
        for task, survey in list(self._surveys.items()):
            survey.applies.update()
            if task.done():
                del self._surveys[task]
                task.result()
        if self.shared.is_stopped:
            return {}
        self._tell_status(hosts, options)
        self._compare_notes()
        outcomes = {host.name: self._outcome(host.name) for host in hosts}
        self._visits = {name: left for name in self._visits if (left := self._unfinished(name))}
        return outcomes

    def _set_concurrency(self, options: SurveyOptions) -> None:
        settings = {**options.project.settings.overrides(), **options.settings}
        fleet = max(1, len(options.project.hosts))
        concurrency = connections_that_fit(convert(settings, Settings).concurrency or fleet)
        if concurrency != self.shared.slots.concurrency:
            all_fit = connections_that_fit(fleet) == fleet
            self.shared.slots = SlotPool(concurrency, self.shared.patience_s if all_fit else None)

    def _unfinished(self, target: str) -> list[Visit]:
        return [visit for visit in self._visits.get(target, ()) if not visit.ended.is_set()]

    def _begin(self, hosts: Sequence[Host], options: SurveyOptions) -> list[asyncio.Task[None]]:
        """Start a survey of the free targets, and one of the stand-ins. Return their tasks."""
        free, stuck_in_task = list[Host](), list[Host]()
        for host in hosts:
            if not (visits := self._unfinished(host.name)):
                free.append(host)
            elif all(visit.is_checking_tasks for visit in visits):
                stuck_in_task.append(host)
        begun: list[asyncio.Task[None]] = []
        for group in filter(None, (free, stuck_in_task)):
            survey = Survey(group, options, self.shared, is_health_only=group is stuck_in_task)
            for target, visit in survey.visits.items():
                for stuck in self._unfinished(target):
                    stuck.stand_in = visit
                self._visits.setdefault(target, []).append(visit)
            begun.append(task := asyncio.create_task(survey.run()))
            self._surveys[task] = survey
        return begun

    async def _wait(
        self, begun: Sequence[asyncio.Task[None]], would_alert: Callable[[str, Observation], bool]
    ) -> None:
        """Wait until the surveys end or the next pass is due, or less long if an alert is ready."""
        if self._every_s is None or self.shared.patience_s is None:
            await asyncio.wait(begun)
            return
        visits = [visit for of_target in self._visits.values() for visit in of_target]
        # ``quiet_since`` is the time at which a visit last ended.
        ended, quiet_since = 0, time.monotonic()
        deadline = quiet_since + max(self._every_s, _MIN_WAIT_S)
        while not all(task.done() for task in begun) and (now := time.monotonic()) < deadline:
            if (count := sum(visit.ended.is_set() for visit in visits)) > ended:
                ended, quiet_since = count, now
            self._compare_notes()
            # Do not let slow visits delay an alert, once no other visit has ended for a while.
            if now - quiet_since > self.shared.patience_s and any(
                would_alert(visit.target, visit.news()) for visit in visits if not visit.skip_reason
            ):
                return
            await asyncio.wait(begun, timeout=min(_POLL_S, deadline - now))

    def _compare_notes(self) -> None:
        """Take back the drift that another target's note explains: by a soak, or a closed halt.

        A visit cannot decide this, because it may end before the other target has answered.
        """
        observations = [visit.observation for visits in self._visits.values() for visit in visits]
        closed = {run for observation in observations for run in observation.closed_halts}
        playbooks = self.shared.soaks.playbooks()
        for observation in observations:
            observation.close_halts(closed)
            for playbook in playbooks:
                observation.hide_drift(playbook)

    def _outcome(self, target: str) -> Outcome:
        """Combine what the target's visits have found since the last pass. The later visit wins.

        ``news`` is what no pass has counted for the alerts yet. ``found`` is all that is currently
        known about the target, and is kept between passes.
        """
        latest, found = self._visits[target][-1], self._last_found[target]
        if latest.skip_reason:
            del self._last_found[target]
            return Outcome(latest.skip_reason)
        visits = [visit for visit in self._visits[target] if not visit.skip_reason]
        news = visits[0].news()
        for visit in visits:
            if visit.is_complete:  # earlier findings that this visit has not examined are outdated
                news = visit.news()
                found.examined = {it: found.examined.get(it) for it in visit.observation.examined}
                found.has_newer_commit = False
            else:
                news.examined |= visit.news().examined
            found.has_newer_commit |= visit.observation.has_newer_commit
            visit.mark_counted()
        found.examined |= news.examined
        news.has_newer_commit = found.has_newer_commit

        if not any(visit.is_complete for visit in visits):
            status = "checking"
        elif news.has_newer_commit:
            status = "newer"
        else:
            status = "ok" if latest.has_playbook else "up"
        findings = [it for it in found.examined.values() if it]
        failed = (it.subject for it in findings if it.kind == "unhealthy")
        return Outcome(
            status,
            found.summary(),
            news,
            next(failed, ""),
            is_display_down=any(it.is_display_down for it in findings),
            no_network=any(it.no_network for it in findings),
            is_dark=latest.observation.is_dark,
            is_waiting=latest.observation.is_waiting,
        )

    def _tell_status(self, hosts: Sequence[Host], options: SurveyOptions) -> None:
        """Store the playbooks whose health could not be judged on each target.

        ``preflight status`` then shows their health as unknown, instead of an older verdict.
        """
        folder = options.project.folder
        sightings, recorder = read_last_seen(folder), LastSeenRecorder(folder)
        for host in hosts:
            stored = unjudged = sightings.get(host.name, Sighting()).unjudged
            for visit in (each for each in self._visits[host.name] if not each.skip_reason):
                # A complete visit replaces the stored entries of the playbooks that are watched.
                if visit.is_complete and not visit.observation.is_unreachable:
                    watched = options.playbooks or unjudged.keys()
                    unjudged = {name: it for name, it in unjudged.items() if name not in watched}
                unjudged = unjudged | visit.unjudged
            if unjudged != stored:
                recorder.record_unjudged(host.name, unjudged)
        recorder.save()
