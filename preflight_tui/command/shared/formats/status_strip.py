"""A machine's last 30 days on the status page. Each kind of day has a shape and a colour."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, date, datetime, time, timedelta
from itertools import pairwise

from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project
from preflight.watch.downtime import Downtime, timelines
from preflight.watch.history import read_history
from preflight_tui.command.shared.formats.downtime import format_time, format_uptime

_DAYS = 30
LEGEND = (
    f'<p class="legend"><span>The last {_DAYS} days, today on the right:</span>'
    '<span><i class="up"></i> up</span><span><i class="dip"></i> down under an hour</span>'
    '<span><i class="down"></i> down longer</span><span><i class="gap"></i> mostly not known</span>'
    '<span><i class="shut"></i> closed</span></p>'
)


def strips(project: Project, hosts: Sequence[Host], now: int) -> dict[str, str]:
    """Return the markup by machine. Without a readable history, the page shows only the present."""
    try:
        history = read_history(project.folder)
    except (OSError, ValueError):
        return {}
    if not history.watched or project.watch_problems:
        return {}
    today = datetime.fromtimestamp(now, UTC).astimezone().date()
    days = [today - timedelta(ago) for ago in reversed(range(_DAYS))]
    midnights = [int(datetime.combine(day, time()).timestamp()) for day in days]
    period, markup = (midnights[0], now), dict[str, str]()
    for name, line in timelines(history, project.watch, hosts, period).items():
        cells = "".join(map(_cell, days, map(line.during, pairwise([*midnights, now]))))
        total = _describe(line.during(period))
        markup[name] = f'<div class="strip">{cells}</div><small>{total}</small>'
    return markup


def _cell(day: date, downtime: Downtime) -> str:
    if downtime.outages:
        kind = "dip" if downtime.down_s < 3600 else "down"
    elif downtime.unknown_s > downtime.up_s:
        kind = "gap"
    else:
        kind = "up" if downtime.up_s else "shut"
    return f'<i class="{kind}" title="{day}: {_describe(downtime)}"></i>'


def _describe(downtime: Downtime) -> str:
    parts = [] if downtime.uptime is None else [f"{format_uptime(downtime)} up"]
    for seconds, word in ((downtime.down_s, "down"), (downtime.unknown_s, "not known")):
        if seconds:
            parts.append(f"{format_time(seconds)} {word}")
    return ", ".join(parts) or "closed"
