"""Turn the values of ``--since`` and ``--until`` into the times between which changes are listed.

Both ends are inclusive. A date stands for the whole local day. A run stands for its end, so two
runs select what happened after the first, up to and including the second.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta

from preflight.errors import ConfigError
from preflight.events.types import timestamp
from preflight.history.changes.rows import Apply
from preflight.history.past_runs import GENERATED_ID, LAST, abbreviates
from preflight.project.settings import parse_duration
from preflight.records.run_folders import PastRun, is_pass
from preflight.system.listing import first_few

_DATE = re.compile(r"\d{4}-\d\d-\d\d(?P<time>[ T]\d\d:\d\d(?P<seconds>:\d\d)?(?P<rest>.*))?")
_TICK = timedelta(microseconds=1)
_SMALL_NUMBER = re.compile(r"[0-9]{1,3}")  # the random end of a run's ID has four digits
_FORMS = (
    "a date such as 2027-01-31 or '2027-01-31 14:00', a duration in d, h, m or s such as 7d or "
    "12h, or a run's ID"
)


def run_ends(applies: Sequence[Apply], runs: Sequence[PastRun]) -> dict[str, str]:
    """Return when each run ended, the newest last. A reused ID stands for its newest run."""
    ends = [(apply.ended_at, apply.run_id) for apply in applies]
    ends += [
        (event.ts, run.run_id)
        for run in runs
        if (event := run.finished or run.started) and not is_pass(run.folder)
    ]
    latest = {run_id: at for at, run_id in sorted(ends)}
    return dict(sorted(latest.items(), key=lambda item: item[1]))


def period(since: str | None, until: str | None, ends: dict[str, str]) -> tuple[str, str]:
    """Return the first and the last time, each "" if it is open. Raises :class:`ConfigError`."""
    first = "" if since is None else _bound("--since", since, ends)
    last = "" if until is None else _bound("--until", until, ends)
    if first and last and datetime.fromisoformat(first) - _TICK > datetime.fromisoformat(last):
        raise ConfigError(f"--since {since} is later than --until {until}: swap the two values")
    return first, last


def _bound(flag: str, text: str, ends: dict[str, str]) -> str:
    is_end = flag == "--until"
    try:
        if date := _DATE.fullmatch(text):
            moment = datetime.fromisoformat(text)
            if is_end:
                moment += _length(date) - _TICK
        elif (seconds := _seconds(text)) is not None:
            return timestamp(max(0.0, datetime.now(UTC).timestamp() - seconds))
        else:
            moment = _run_end(flag, text, ends) + (timedelta() if is_end else _TICK)
        return moment.astimezone(UTC).isoformat(timespec="microseconds").replace("+00:00", "Z")
    except (ValueError, OverflowError, OSError) as exc:
        raise ConfigError(f"{flag} {text!r} is not a valid date: write {_FORMS}") from exc


def _length(date: re.Match[str]) -> timedelta:
    """Return how long the day, minute or second lasts that a date names."""
    if not date["time"]:
        return timedelta(days=1)
    if date["rest"].startswith("."):
        return _TICK
    return timedelta(seconds=1 if date["seconds"] else 60)


def _seconds(text: str) -> float | None:
    with suppress(ValueError):
        return parse_duration(text)
    return None


def _run_end(flag: str, name: str, ends: dict[str, str]) -> datetime:
    if name in ends:
        matches = [name]
    elif _SMALL_NUMBER.fullmatch(name):
        raise ConfigError(
            f"{flag} {name} has no unit: write {name}d for days, {name}h for hours, or a run's ID"
        )
    elif name == LAST:
        matches = list(ends)[-1:]
    else:
        matches = [run_id for run_id in ends if name and abbreviates(name, run_id)]
    if len(matches) > 1:
        listed = first_few(matches[::-1])
        raise ConfigError(f"{flag} {name!r} matches several runs; use a full ID: {listed}")
    if matches:
        return datetime.fromisoformat(ends[matches[0]])
    if GENERATED_ID.fullmatch(name):  # it changed nothing and was pruned, or was a colleague's
        return datetime.strptime(name[:15], "%Y%m%d-%H%M%S").replace(tzinfo=UTC)
    raise ConfigError(f"{flag} {name!r} is not a date, a duration or a known run: write {_FORMS}")
