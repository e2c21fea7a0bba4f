"""Add up how long each machine was up, down and not known, from the history of ``watch``.

The downtime report and the status page call :func:`timelines`, and then :meth:`Timeline.during` for
each period that they show.

A verdict lasts until the machine's next verdict. Only the part of that time counts in which the
machine was both *open* (within its opening hours) and *watched* (covered by polling cycles). Open
time in which it was not watched is not known. Most machines share those times, so they are computed
once.
"""

from __future__ import annotations

import time
from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, pairwise
from operator import itemgetter
from typing import NamedTuple, TypeAlias

import msgspec

from preflight.project.inventory.hosts import Host
from preflight.project.watch import Hours, WatchConfig
from preflight.watch.history import (
    CLOSED,
    DAY_S,
    KEPT_DAYS,
    NOT_KNOWN,
    UP,
    DowntimeHistory,
    Machine,
    Stretch,
)

Span: TypeAlias = tuple[int, int]
"""A start and an end, in Unix time. Lists of them are in order, and do not overlap."""


class Outage(NamedTuple):
    """The part of an outage in a period. ``cause`` is the one that lasted longest."""

    start: int
    end: int
    down_s: int
    cause: str
    has_recovered: bool  # by now


class Downtime(NamedTuple):
    up_s: int
    down_s: int
    unknown_s: int
    outages: list[Outage]

    @property
    def uptime(self) -> float | None:
        """The share of the known time, if there is any."""
        known_s = self.up_s + self.down_s
        return self.up_s / known_s if known_s else None

    @property
    def commonest_cause(self) -> str:
        """Of equally common ones, that of the longest outage."""
        longest_first = sorted(self.outages, key=lambda outage: -outage.down_s)
        causes = Counter(outage.cause for outage in longest_first)
        return causes.most_common(1)[0][0] if causes else ""


class Timeline(NamedTuple):
    """One machine. ``counted`` are the times in which it was open and watched."""

    verdicts: list[tuple[int, str]]
    opened: list[Span]
    counted: list[Span]

    def during(self, period: Span) -> Downtime:
        """Add up the machine's time in ``period``.

        Only an "up" verdict ends an outage. Time that is closed or not known does not count as
        down, but does not split the outage either.
        """
        up_s = closed_s = 0
        outages: list[Outage] = []
        down: list[tuple[list[Span], str]] = []  # the current outage: its parts, and their causes
        for span, verdict in self._verdicts_in(period):
            if verdict == UP:
                up_s += _seconds(_within(self.counted, span))
                if down:
                    outages.append(_outage(down, has_recovered=True))
                    down = []
            elif verdict == CLOSED:
                closed_s += _seconds(_within(self.counted, span))
            elif verdict != NOT_KNOWN:  # any other verdict is the cause of an outage
                spans = _within(self.counted, span)
                if spans:
                    down.append((spans, verdict))
        if down:
            is_over = any(at >= period[1] and verdict == UP for at, verdict in self.verdicts)
            outages.append(_outage(down, has_recovered=is_over))
        down_s = sum(outage.down_s for outage in outages)
        unknown_s = _seconds(_within(self.opened, period)) - up_s - down_s - closed_s
        return Downtime(up_s, down_s, unknown_s, outages)

    def _verdicts_in(self, period: Span) -> Iterator[tuple[Span, str]]:
        """Yield each verdict that held during ``period``, with the span for which it held."""
        start, end = period
        first = max(0, bisect_right(self.verdicts, start, key=itemgetter(0)) - 1)
        entries = self.verdicts[first : bisect_left(self.verdicts, end, key=itemgetter(0))]
        for (since, verdict), (until, _) in pairwise([*entries, (end, "")]):
            yield (max(since, start), until), verdict


def timelines(
    history: DowntimeHistory, config: WatchConfig, hosts: Iterable[Host], period: Span
) -> dict[str, Timeline]:
    """Return timelines that cover ``period``. A machine without a history has today's hours."""
    oldest_kept = min(history.last_pass_at, int(time.time())) - KEPT_DAYS * DAY_S
    # Machines with the same opening hours, and watched together, share their lists of spans.
    opened_cache: dict[bytes, list[Span]] = {}
    counted_cache: dict[object, list[Span]] = {}
    result: dict[str, Timeline] = {}
    for host in hosts:
        machine = history.machines.get(host.name, Machine())
        if machine.hours:
            # The first stored hours also apply to the time before they were stored.
            (_, first_hours), *later = machine.hours
            hours = [(0, first_hours), *later]
        else:
            hours = [(0, config.hours_of(host.name, host.groups))]
        hours_key = msgspec.json.encode(hours)
        if hours_key not in opened_cache:
            opened_cache[hours_key] = _open_spans(hours, period)
        opened = opened_cache[hours_key]

        watched = {it.names: it.stretches for it in history.watched if host.name in it.names}
        counted_key = (hours_key, *watched)
        if counted_key not in counted_cache:
            watched_spans = _watched_spans(chain(*watched.values()))
            counted: list[Span] = []
            for span in _within(watched_spans, (oldest_kept, period[1])):
                counted += _within(opened, span)
            counted_cache[counted_key] = counted
        result[host.name] = Timeline(machine.verdicts, opened, counted_cache[counted_key])
    return result


def _open_spans(entries: Sequence[tuple[int, list[Hours]]], period: Span) -> list[Span]:
    """Return the parts of ``period`` in which a machine was open.

    Each entry has the time from which its opening hours applied. No hours means always open.
    """
    period_start, period_end = period
    spans: list[Span] = []
    for (since, hours), (until, _) in pairwise([*entries, (period_end, list[Hours]())]):
        start, end = max(since, period_start), min(until, period_end)
        # Between two neighbouring points, the machine is either open or closed all the time.
        points = {start, end}
        for each in hours:
            points.update(each.turning_points(start, end))
        for point, next_point in pairwise(sorted(at for at in points if start <= at <= end)):
            if hours and not any(each.is_open(point) for each in hours):
                continue
            if spans and spans[-1][1] == point:  # the machine stays open: extend the last span
                spans[-1] = spans[-1][0], next_point
            else:
                spans.append((point, next_point))
    return spans


def _watched_spans(stretches: Iterable[Stretch]) -> list[Span]:
    """Join stretches. The hold of the latest pass decides the end, even if it is shorter."""
    joined: list[Stretch] = []
    for stretch in sorted(stretches):
        if not joined or stretch.first > joined[-1].end:
            joined.append(stretch)
        elif stretch.last >= joined[-1].last:
            joined[-1] = stretch._replace(first=joined[-1].first)
    return [(stretch.first, stretch.end) for stretch in joined]


def _within(spans: list[Span], limits: Span) -> list[Span]:
    """Return the parts of ``spans`` that lie within ``limits``."""
    start, end = limits
    if start > end:
        return []
    first = bisect_right(spans, start, key=itemgetter(1))
    if parts := spans[first : bisect_left(spans, end, key=itemgetter(0))]:
        parts[0] = max(parts[0][0], start), parts[0][1]
        parts[-1] = parts[-1][0], min(parts[-1][1], end)
    return parts


def _seconds(spans: Iterable[Span]) -> int:
    return sum(end - start for start, end in spans)


def _outage(parts: list[tuple[list[Span], str]], *, has_recovered: bool) -> Outage:
    seconds: dict[str, int] = {}
    for spans, cause in parts:
        seconds[cause] = seconds.get(cause, 0) + _seconds(spans)
    (first, _), (last, _) = parts[0], parts[-1]
    longest = max(seconds, key=lambda cause: seconds[cause])
    return Outage(first[0][0], last[-1][1], sum(seconds.values()), longest, has_recovered)
