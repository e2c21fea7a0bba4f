"""The report of ``status --downtime``, as text, CSV and JSON."""

from __future__ import annotations

import math
import re
import sys
import time
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime

from msgspec.structs import replace

from preflight.errors import ConfigError
from preflight.events.types import timestamp
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project, select
from preflight.watch.downtime import Downtime, Span, timelines
from preflight.watch.history import DAY_S, KEPT_DAYS, DowntimeHistory, history_path, read_history
from preflight_tui.command.shared.formats.spreadsheet import print_csv
from preflight_tui.command.shared.terminal.printing import print_error, print_json, print_table


def parse_period(text: str, now: int) -> Span:
    """Return the last days, or as much of a local month as has passed."""
    if (days := re.fullmatch(r"([1-9][0-9]{0,2})d", text)) and int(days[1]) <= KEPT_DAYS:
        return now - int(days[1]) * DAY_S, now
    if not re.fullmatch(r"2[0-9]{3}-(0?[1-9]|1[0-2])", text):
        forms = f"days from 1d to {KEPT_DAYS}d, or a month such as {_local(now):%Y-%m}"
        raise ConfigError(f"--downtime {text!r} is no period: give {forms}")
    year, month = map(int, text.split("-"))
    start = int(datetime(year, month, 1).astimezone().timestamp())
    end = int(datetime(year + month // 12, month % 12 + 1, 1).astimezone().timestamp())
    if start > now:
        raise ConfigError(f"--downtime {text} has not begun: this month is {_local(now):%Y-%m}")
    return start, min(end, now)


def print_downtime(project: Project, selectors: Sequence[str], period: Span, output: str) -> None:
    if project.watch_problems:
        raise ConfigError(project.watch_problems)
    try:
        history = read_history(project.folder)
    except (OSError, ValueError) as exc:
        problem = f"cannot read {history_path(project.folder)}: {exc}"
        raise ConfigError(f"{problem}; use the watcher's account, or restore the file") from None
    former = history.machines.keys() - {host.name for host in select(project, [], allow_empty=True)}
    hosts = _select(project, sorted(former), selectors)
    unsorted = [
        (name, line.during(period))
        for name, line in timelines(history, project.watch, hosts, period).items()
        if name not in former or line.counted or name in selectors
    ]
    figures = sorted(unsorted, key=lambda each: _badness(each[1]), reverse=True)
    marked = {f"{name} (not in inventory)" if name in former else name: it for name, it in figures}
    if output == "json":
        print_json(
            [
                _fields(name, it, period) | {"in_inventory": name not in former}
                for name, it in figures
            ]
        )
    elif output == "csv":
        # The columns of a group's CSV must not depend on how many machines it has.
        is_named = len(hosts) == 1 and [*selectors] == [hosts[0].name]
        (_print_outages_csv if is_named else _print_totals_csv)(marked)
    else:
        _print_text(marked, period)
    _explain_missing_passes(history)


def _select(project: Project, former: Sequence[str], selectors: Sequence[str]) -> list[Host]:
    """Select as if the ``former`` machines were still in the inventory, but in no group."""
    hosts = [Host(name=name) for name in former]
    if hosts and not selectors:
        return [*select(project, [], allow_empty=True), *hosts]
    return select(replace(project, hosts=[*project.hosts, *hosts]), selectors)


def _explain_missing_passes(history: DowntimeHistory) -> None:
    sys.stdout.flush()
    if not history.watched:
        print_error(
            "No polling cycle is recorded in this folder. The history is kept where the watcher "
            "runs, in .preflight/watch/, and Git does not copy it. Ask for the report there."
        )
        print_error("If nothing watches this fleet yet, see: preflight help monitoring")
    elif history.last_pass_at > time.time():
        last = _date(history.last_pass_at)
        print_error(
            f"The last polling cycle is dated {last}, so cycles may be missing. Check the clock."
        )


def _badness(downtime: Downtime) -> tuple[int, int, int]:
    return downtime.down_s, len(downtime.outages), downtime.unknown_s


def format_time(seconds: int) -> str:
    if seconds < 60:
        return f"{seconds} s" if seconds else "0"
    hours, minutes = divmod(round(seconds / 60), 60)
    return f"{hours} h {minutes:02} min" if hours else f"{minutes} min"


def format_uptime(downtime: Downtime) -> str:
    return "-" if (percent := _percent(downtime)) is None else f"{percent:.2f} %"


def _percent(downtime: Downtime) -> float | None:
    """Round down, so that 100 means no downtime at all."""
    return None if downtime.uptime is None else math.floor(round(downtime.uptime * 1e4, 6)) / 100


def _local(at: int) -> datetime:
    return datetime.fromtimestamp(at, UTC).astimezone()


def _date(at: int) -> str:
    return f"{_local(at):%Y-%m-%d %H:%M}"


def _print_text(figures: Mapping[str, Downtime], period: Span) -> None:
    rows: list[list[str]] = []
    for name, each in figures.items():
        times = format_uptime(each), format_time(each.down_s), format_time(each.unknown_s)
        rows.append([name, *times, str(len(each.outages)), each.commonest_cause])
    names = ["target", "uptime", "down", "not known", "outages", "commonest cause"]
    print_table(names, rows, wrap=True)
    if len(figures) == 1 and (outages := next(iter(figures.values())).outages):
        rows = []
        for outage in outages:
            end = _date(outage.end) if outage.has_recovered else "not seen up yet"
            rows.append([_date(outage.start), end, format_time(outage.down_s), outage.cause])
        print()
        print_table(["from", "until", "down", "cause"], rows, wrap=True)
    print()
    print(f"Open hours from {_date(period[0])} to {_date(period[1])} {_local(period[1]):%Z}.")
    print("Uptime is a share of the known time.")


def _print_totals_csv(figures: Mapping[str, Downtime]) -> None:
    names = ["target", "uptime %", "minutes up", "minutes down", "minutes not known"]
    names += ["outages", "commonest cause"]
    rows: list[list[object]] = []
    for name, each in figures.items():
        minutes = map(_minutes, (each.up_s, each.down_s, each.unknown_s))
        rows.append([name, _percent(each), *minutes, len(each.outages), each.commonest_cause])
    print_csv(names, (dict(zip(names, row, strict=True)) for row in rows))


def _print_outages_csv(figures: Mapping[str, Downtime]) -> None:
    names = ["target", "from", "until", "minutes down", "cause"]
    rows: list[list[object]] = []
    for name, each in figures.items():
        for outage in each.outages:
            end = _local(outage.end) if outage.has_recovered else None
            rows.append([name, _local(outage.start), end, _minutes(outage.down_s), outage.cause])
    print_csv(names, (dict(zip(names, row, strict=True)) for row in rows))


def _minutes(seconds: int) -> int:
    return round(seconds / 60)


def _fields(name: str, downtime: Downtime, period: Span) -> dict[str, object]:
    return {
        "name": name,
        "start": timestamp(period[0]),
        "end": timestamp(period[1]),
        "uptime": downtime.uptime,
        "up_s": downtime.up_s,
        "down_s": downtime.down_s,
        "unknown_s": downtime.unknown_s,
        "commonest_cause": downtime.commonest_cause or None,
        "outages": [
            outage._asdict() | {"start": timestamp(outage.start), "end": timestamp(outage.end)}
            for outage in downtime.outages
        ],
    }
