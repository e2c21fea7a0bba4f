"""The ``watch`` section of preflight.yml: destinations for alerts, and opening hours."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import date, datetime, timedelta
from typing import Annotated, Literal, TypeAlias, cast

import msgspec
from msgspec import Meta

from preflight.parsing.periods import Calendar, calendar_of, is_dated, parse_period
from preflight.parsing.suggest import did_you_mean
from preflight.parsing.written_hours import read_hours, read_text
from preflight.project.schema import Violation
from preflight.project.selection import is_pattern, matches_any
from preflight.project.settings import Duration
from preflight.project.untemplated import SECRET_CALL
from preflight.templating.scope import REFERENCE

Kind: TypeAlias = Literal["offline", "no_login", "unhealthy", "unknown", "check_failed", "drift"]
"""What can be wrong with a target, the most important kind first."""

_Date = Annotated[str, Meta(pattern=r"^\d{4}-\d\d-\d\d$", description="a date such as 2027-12-25")]
_Passes = Annotated[int, Meta(ge=1, description="a positive number of passes")]


class Hours(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """When targets are meant to be on, by the wall clock of ``timezone``.

    A period that ends at or before its start runs past midnight. It belongs to the day on which it
    starts, also for the ``closed`` dates.
    """

    timezone: str
    open: list[str] | str
    closed: list[_Date] = []

    def __post_init__(self) -> None:
        with suppress(ValueError):  # _hours_violations reports it, with its position
            # The history stores the dates apart. In this order, they come back equal.
            periods = sorted(read_hours(self.open), key=is_dated)
            msgspec.structs.force_setattr(self, "open", periods)

    def _calendar(self) -> Calendar:
        return calendar_of(tuple(self.open), tuple(self.closed))

    def is_open(self, at: float) -> bool:
        """Return whether a Unix time lies in one of the periods."""
        from zoneinfo import ZoneInfo  # most commands never need it

        now = datetime.fromtimestamp(at, ZoneInfo(self.timezone))
        minute = now.hour * 60 + now.minute
        return any(
            start <= minute < end for start, end in self._calendar().spans_within(now.date())
        )

    def turning_points(self, start: int, end: int) -> Iterator[int]:
        """Yield the Unix times, in and around a span, at which :meth:`is_open` may change."""
        from zoneinfo import ZoneInfo

        zone = ZoneInfo(self.timezone)
        minutes = {each % 1440 for period in self.open for each in parse_period(period).span or ()}
        day = datetime.fromtimestamp(start, zone).replace(hour=0, minute=0, second=0, fold=0)
        while (midnight := int(day.timestamp())) <= end:
            tomorrow = day + timedelta(1)
            if day.utcoffset() == tomorrow.utcoffset():
                yield from (midnight + 60 * minute for minute in minutes)
            else:  # summer time skips an hour, or repeats it
                yield from range(midnight, int(tomorrow.timestamp()) + 1, 60)
            day = tomorrow


class Destination(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Where alerts go. ``targets`` and ``problems`` narrow what it is told."""

    webhook: str = ""
    headers: dict[str, str] = {}
    command: list[str] = []
    apprise: str = ""
    targets: list[str] = []
    problems: list[Kind] = []


class WatchConfig(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The ``watch`` section. The keys of ``hours`` are groups, targets or ``all``."""

    alert_after: _Passes = 2
    remind: Duration | None = None
    heartbeat: str = ""
    hours: dict[str, Hours] = {}
    alerts: dict[str, Destination] = {}

    def is_open(self, target: str, groups: Sequence[str], at: float) -> bool:
        """Return whether a target is watched at a Unix time. Without hours, it always is."""
        found = self.hours_of(target, groups)
        return not found or any(hours.is_open(at) for hours in found)

    def ever_opens(self, target: str, groups: Sequence[str]) -> bool:
        found = self.hours_of(target, groups)
        return not found or any(hours.open for hours in found)

    def hours_of(self, target: str, groups: Sequence[str]) -> list[Hours]:
        """Return a target's own hours, or else those of its groups, or else those of ``all``."""
        own = [f"host:{target}"] if target in (*groups, "all") else [f"host:{target}", target]
        for names in (own, groups, ["all"]):
            if found := [self.hours[name] for name in names if name in self.hours]:
                return found
        return []

    def violations(self, selectors: Collection[str], secrets: Collection[str]) -> list[Violation]:
        """Return the mistakes that the schema cannot express. None quotes an address."""
        found = list(_address_violations(("heartbeat",), self.heartbeat, secrets))
        for name, hours in self.hours.items():
            found += _unknown_selector(("hours", name), name, selectors, key=True)
            found += _hours_violations(name, hours)
        for name, destination in self.alerts.items():
            found += _destination_violations(name, destination, selectors, secrets)
        return [violation._replace(path=("watch", *violation.path)) for violation in found]


def without_addresses(data: object) -> object:
    """Return raw YAML in which a schema error cannot quote a misplaced address."""
    if isinstance(data, list):
        return [without_addresses(item) for item in cast("list[object]", data)]
    if isinstance(data, dict):
        return {
            key: without_addresses(item) for key, item in cast("dict[str, object]", data).items()
        }
    return re.sub(r"(?s)://.*", "://…", data) if isinstance(data, str) else data


def is_web_address(text: str) -> bool:
    """Return whether ``text`` can be the address of a webhook or a heartbeat."""
    return re.fullmatch(r"(?i)https?://[^\s/]\S*", text) is not None


def _hours_violations(name: str, hours: Hours) -> Iterator[Violation]:
    from zoneinfo import ZoneInfo, available_timezones

    try:
        ZoneInfo(hours.timezone)
    except (KeyError, ValueError, OSError):
        zones = available_timezones()
        hint = did_you_mean(hours.timezone, zones) or "; write a name such as Europe/Berlin"
        message = f"unknown time zone {hours.timezone!r}{hint if zones else '; install tzdata'}"
        yield Violation(("hours", name, "timezone"), message)
    yield from _period_violations(("hours", name, "open"), hours.open)
    for index, day in enumerate(hours.closed):
        try:
            date.fromisoformat(day)
        except ValueError:
            fix = "write a day that exists, as year-month-day, such as 2027-12-24"
            yield Violation(("hours", name, "closed", index), f"{day} is not a date: {fix}")


def _period_violations(path: tuple[str, ...], hours: list[str] | str) -> list[Violation]:
    """Return the mistake of each item, or else that of the whole."""
    errors: dict[tuple[str | int, ...], ValueError] = {}
    for index, text in enumerate(hours if isinstance(hours, list) else ()):
        try:
            read_text(text)
        except ValueError as error:
            errors[*path, index] = error
    try:
        read_hours(hours)
    except ValueError as error:
        errors = errors or {path: error}
    return [Violation(at, str(without_addresses(str(error)))) for at, error in errors.items()]


def _destination_violations(
    name: str, destination: Destination, selectors: Collection[str], secrets: Collection[str]
) -> Iterator[Violation]:
    path = ("alerts", name)
    if sum(map(bool, (destination.webhook, destination.command, destination.apprise))) != 1:
        yield Violation(path, "needs exactly one of 'webhook', 'command' and 'apprise'", True)
    if destination.headers and not destination.webhook:
        yield Violation((*path, "headers"), "only a webhook has headers", True)
    yield from _address_violations((*path, "webhook"), destination.webhook, secrets)
    yield from _unknown_secret((*path, "apprise"), destination.apprise, secrets)
    texts: Mapping[tuple[str | int, ...], str] = {
        **{("headers", header): text for header, text in destination.headers.items()},
        **{("command", index): text for index, text in enumerate(destination.command)},
    }
    for steps, text in texts.items():
        yield from _unknown_secret((*path, *steps), text, secrets)
    for index, selector in enumerate(destination.targets):
        name = selector if selector in selectors else selector.removeprefix("!")
        if not (is_pattern(name) and matches_any(name, selectors)):
            yield from _unknown_selector((*path, "targets", index), name, selectors)


def _address_violations(
    path: tuple[str, ...], text: str, secrets: Collection[str]
) -> Iterator[Violation]:
    has_secret = text.startswith(REFERENCE) or SECRET_CALL.search(text)
    if text and not has_secret and not is_web_address(text):
        yield Violation(path, "must be an http:// or https:// address, or secret:NAME")
    yield from _unknown_secret(path, text, secrets)


def _unknown_secret(
    path: tuple[str | int, ...], text: str, secrets: Collection[str]
) -> Iterator[Violation]:
    is_reference = text.startswith(REFERENCE)
    names = [text.removeprefix(REFERENCE)] if is_reference else SECRET_CALL.findall(text)
    for name in (name for name in names if name not in secrets):
        hint = did_you_mean(name, secrets) or f"; create it with: preflight secret encrypt {name}"
        yield Violation(path, f"secret {name!r} not found{hint}")


def _unknown_selector(
    path: tuple[str | int, ...], name: str, selectors: Collection[str], *, key: bool = False
) -> Iterator[Violation]:
    if name.removeprefix("host:") not in selectors:
        yield Violation(
            path, f"unknown target or group {name!r}{did_you_mean(name, selectors)}", key
        )
