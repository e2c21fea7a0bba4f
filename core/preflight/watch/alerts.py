"""Turn the problems of successive passes into alerts, and decide who is told about them.

An alert stands for the problems of one kind that one pass confirms on one target: a dead browser
that fails three checks is one alert. A problem that is confirmed later gets an alert of its own.
An alert closes when the last of its problems does, and exactly the destinations that were told
about it hear that. Nothing here reads a clock or a file.

When only some of an alert's problems recover, a ``reminder`` lists the remaining ones.

A *pass* is one polling cycle of ``watch``, after which the watcher calls :meth:`AlertState.record`.
A *problem* is one thing that is wrong on a target, identified by its kind and its *cause*, such as
a task or the login. It is confirmed after ``alert_after`` bad passes (``problems.py``). A *notice*
tells one destination about one alert, and waits in that destination's outbox (``outbox.py``).
"""

from __future__ import annotations

import hashlib
from collections.abc import Collection, Mapping, Sequence

import msgspec

from preflight.events.types import timestamp
from preflight.project.settings import parse_duration
from preflight.project.watch import Destination, Kind, WatchConfig
from preflight.watch.messages import Message, Notice
from preflight.watch.observation import (
    CHECKOUT,
    KINDS,
    LOGIN,
    Finding,
    Observation,
    summarize,
    task_cause,
)
from preflight.watch.outbox import enqueue
from preflight.watch.problems import Problem, State, Trigger

_ABOUT_CONFIGURATION: tuple[Kind, ...] = ("check_failed", "drift")


class Alert(msgspec.Struct):
    """An open alert. ``told`` has the time at which each destination last heard of it.

    ``is_unwatched`` is set once one of its problems has closed without its check passing.
    """

    id: str
    target: str
    finding: Finding
    since: str
    told: dict[str, float] = {}
    is_unwatched: bool = False


class AlertState(msgspec.Struct):
    """The problems by target, the open alerts by ID, and the waiting messages by destination."""

    last_pass_at: str = ""
    problems: dict[str, list[Problem]] = {}
    alerts: dict[str, Alert] = {}
    outbox: dict[str, list[Message]] = {}

    def playbooks_with_problems(self) -> list[str]:
        causes = {problem.cause for problems in self.problems.values() for problem in problems}
        return sorted({cause.partition("#")[0] for cause in causes - {LOGIN, CHECKOUT}})

    def would_alert(self, target: str, observation: Observation, alert_after: int) -> bool:
        """Return whether counting an observation would confirm a problem."""
        known = {(each.cause, each.finding.kind): each for each in self.problems.get(target, ())}
        for cause, found in observation.examined.items():
            if found is not None:
                problem = known.get((cause, found.kind)) or Problem(cause, found, "")
                if not problem.is_reported and problem.bad_passes + 1 >= alert_after:
                    return True
        return False

    def record(
        self,
        observations: Mapping[str, Observation],
        config: WatchConfig,
        audiences: Mapping[str, Collection[str]],
        now: float,
        *,
        closed: Collection[str] = (),
        removed: Collection[str] = (),
    ) -> None:
        """Count a pass and queue its messages.

        ``audiences`` has the targets of each destination. The ``closed`` targets are outside their
        opening hours, and the ``removed`` ones will not be watched again.
        """
        self.last_pass_at = timestamp(now)
        for target, observation in observations.items():
            self._count_pass(target, observation, config.alert_after)
        for trigger, targets in ((Trigger.CLOSING_TIME, closed), (Trigger.REMOVED, removed)):
            for target in targets:
                for problem in self.problems.get(target, ()):
                    problem.fire(trigger)
        ended = self._update_alerts()

        # Queue the news for each destination. It hears of an open alert only if this pass has seen
        # one of the alert's problems.
        present_ids = {
            problem.alert_id
            for target, observation in observations.items()
            for problem in self.problems.get(target, ())
            if observation.sighting(problem.finding.kind, problem.cause) == "present"
        }
        present = [alert for alert in self.alerts.values() if alert.id in present_ids]
        remind_s = parse_duration(config.remind) if config.remind else None
        self.outbox = {name: self.outbox.get(name, []) for name in config.alerts}
        for name, destination in config.alerts.items():
            wanted = [
                alert
                for alert in present
                if alert.target in audiences[name] and _wants(destination, alert.finding.kind)
            ]
            enqueue(self.outbox[name], self._notices(name, wanted, ended, now, remind_s))

    def _count_pass(self, target: str, observation: Observation, alert_after: int) -> None:
        """Add the target's new problems, and advance all its problems by one pass."""
        problems = self.problems.setdefault(target, [])
        known = {(problem.cause, problem.finding.kind): problem for problem in problems}
        for cause, found in observation.examined.items():
            if found is None:
                continue
            problem = known.get((cause, found.kind))
            if problem is None:
                problems.append(problem := self._new_problem(cause, found, problems))
            elif problem.bad_passes == 0 and not problem.is_reported:
                problem.since = self.last_pass_at
            problem.finding = found
        for problem in problems:
            problem.advance(observation.sighting(problem.finding.kind, problem.cause), alert_after)

    def _new_problem(self, cause: str, found: Finding, known: Sequence[Problem]) -> Problem:
        """Start a problem. A task takes over what an earlier release knew about its playbook."""
        for problem in known:
            is_its_playbook = cause.startswith(task_cause(problem.cause, ""))
            if is_its_playbook and problem.finding.kind == found.kind and not problem.good_passes:
                return msgspec.structs.replace(problem, cause=cause)
        return Problem(cause, found, self.last_pass_at)

    def _update_alerts(self) -> list[Alert]:
        """Make the alerts match the reported problems. Return those that have ended."""
        members: dict[str, list[Problem]] = {}  # the problems of each open alert, by its ID
        for target, problems in self.problems.items():
            for problem in problems:
                if problem.is_reported:
                    problem.alert_id = problem.alert_id or self._raise_alert(target, problem)
                    members.setdefault(problem.alert_id, []).append(problem)
                elif problem.alert_id:
                    self.alerts[problem.alert_id].is_unwatched |= not problem.has_passed
                    problem.alert_id = ""
            problems[:] = [problem for problem in problems if problem.state is not State.FORGOTTEN]
        self.problems = {target: kept for target, kept in self.problems.items() if kept}
        for key, problems in members.items():
            self.alerts[key].finding = summarize([problem.finding for problem in problems])
        return [self.alerts.pop(key) for key in list(self.alerts) if key not in members]

    def _raise_alert(self, target: str, problem: Problem) -> str:
        """Open this pass's alert for the problem's target and kind if needed. Return its ID."""
        key = alert_id(target, problem.finding.kind, self.last_pass_at)
        self.alerts.setdefault(key, Alert(key, target, problem.finding, problem.since))
        return key

    def _notices(
        self,
        name: str,
        wanted: Sequence[Alert],
        ended: Sequence[Alert],
        now: float,
        remind_s: float | None,
    ) -> list[Notice]:
        """Return the news for one destination, given the alerts that it wants to hear of now.

        Bad news comes last, so a program that keeps one entry for each target keeps the right one.
        """
        at = self.last_pass_at
        closed = [alert for alert in ended if name in alert.told]
        new = [alert for alert in wanted if name not in alert.told]
        known = [alert for alert in wanted if name in alert.told]
        # One reminder covers all alerts, so that each does not get a message of its own.
        age_s = max((abs(now - alert.told[name]) for alert in known), default=0)
        due = {alert.id for alert in known} if remind_s and age_s >= remind_s else set[str]()
        # A recovery must not read as "all is well" while the target has another problem.
        recovering = {_topic(alert) for alert in closed}
        reminded = [
            alert
            for alert in self.alerts.values()
            if name in alert.told and (alert.id in due or _topic(alert) in recovering)
        ]

        notices: list[Notice] = []
        for alert in closed:
            event = "unwatched" if alert.is_unwatched else "recovery"
            kind, subject = alert.finding.kind, alert.finding.subject
            notices.append(Notice(event, alert.target, kind, subject, alert.since, at, alert.id))
        for alert in sorted([*reminded, *new], key=lambda each: KINDS.index(each.finding.kind)):
            event = "reminder" if name in alert.told else "alert"
            kind, detail = alert.finding.kind, alert.finding.detail
            notices.append(Notice(event, alert.target, kind, detail, alert.since, at, alert.id))
            alert.told[name] = now
        return notices


def alert_id(target: str, kind: Kind, raised_at: str) -> str:
    return hashlib.sha256(ascii([target, kind, raised_at]).encode()).hexdigest()[:16]


def _wants(destination: Destination, kind: Kind) -> bool:
    """Return whether a destination's filter accepts a kind of problem.

    ``unhealthy`` includes ``unknown``, because a display that cannot be checked may well be dark.
    """
    if not destination.problems or kind in destination.problems:
        return True
    return kind == "unknown" and "unhealthy" in destination.problems


def _topic(alert: Alert) -> tuple[str, bool]:
    """Whether a target works and whether it matches its playbooks are two separate topics."""
    return alert.target, alert.finding.kind in _ABOUT_CONFIGURATION
