"""Fleets of any size on an ordinary morning, with a few exhibits down and a few behind."""

from __future__ import annotations

import itertools
from datetime import UTC, datetime, timedelta
from pathlib import Path

from msgspec.structs import replace

from preflight.events import LastChange, TargetInfo
from preflight.history.findings import Assessment, Cause, PendingTask, Uncertainty
from preflight.history.target_history import Health, Result, TargetHistory
from preflight.project.inventory.hosts import Host
from preflight.project.inventory.loader import Project
from preflight.records.apps import App, AppList
from preflight.records.last_seen import Sighting
from preflight.status.targets import TargetStatus
from preflight_tui.console.home.model import Overview

NOW = datetime(2026, 3, 12, 8, 30, tzinfo=UTC)
LOG = "/home/kiosk/.local/state/preflight/player.log"
CRASH = f"Player: player has crashed 3 times (exit code 139): see {LOG}"
_ROOMS = ("lobby", "ocean", "space", "fossils", "gallery", "cinema")
_HOUR, _DAY = 60, 1440
_PLAYER = "Install the player"


def ago(minutes: float) -> str:
    return (NOW - timedelta(minutes=minutes)).isoformat()


def log_of(status: TargetStatus) -> list[str]:
    """Return the end of the player's log."""
    films = itertools.cycle(("welcome", "collection", "tours"))
    lines = [f"08:{minute:02}:07 playing films/{next(films)}.mp4" for minute in range(4, 28, 2)]
    if status.apps and any(app.crashes for app in status.apps.apps):
        lines += [
            "08:28:41 playing films/jellyfish.mp4",
            "08:28:43 ERROR out of video memory: 512 of 512 MB",
            "08:28:43 preflight: player ended with exit code 139",
        ]
    return lines


def _healthy(name: str, number: int) -> TargetStatus:
    host = Host(name=name, address=f"192.0.2.{number + 10}", groups=[name.partition("-")[0]])
    seen = ago(0.2)
    change = LastChange(commit="9f31c2e" * 5, user="ci", at=ago(2 * _HOUR), playbook="site.yml")
    sighting = Sighting(
        checked_at=seen,
        reachable=True,
        seen_at=seen,
        info=TargetInfo(name="debian", version="12"),
        last_change=change,
    )
    history = TargetHistory(
        [
            Result(ago(2 * _HOUR), "5c1e", "apply", "site.yml", "ok", 2),
            Result(ago(3 * _DAY), "41d0", "apply", "site.yml", "ok", 1),
        ],
        health={"site.yml": Health("healthy", "", seen, "7f3a", "site.yml")},
    )
    app = App(name="player", state="healthy", build="1.5", uptime_s=7300, log=LOG)
    found = Assessment({"site.yml": ago(2 * _HOUR)})
    apps = AppList(asked_at=seen, apps=[app])
    return TargetStatus(host, sighting, history, assessment=found, apps=apps)


def _on_old_build(status: TargetStatus) -> TargetStatus:
    change = LastChange(commit="4b7a0d1" * 5, user="admin", at=ago(3 * _DAY), playbook="site.yml")
    app = App(name="player", state="healthy", build="1.4", uptime_s=262_000, log=LOG)
    checked = Result(ago(35), "7f3a", "check", "site.yml", "ok", 1)
    return replace(
        status,
        sighting=replace(status.sighting, last_change=change),
        history=replace(status.history, results=[checked, *status.history.results[1:]]),
        assessment=Assessment(
            {"site.yml": ago(35)}, [PendingTask("site.yml", "player", _PLAYER, ago(35))]
        ),
        apps=AppList(asked_at=ago(0.2), apps=[app]),
    )


def _crashing(status: TargetStatus) -> TargetStatus:
    status = _on_old_build(status)
    app = App(name="player", state="unhealthy", build="1.4", crashes=3, log=LOG)
    health = {
        "site.yml": Health(
            "unhealthy",
            CRASH,
            ago(0.2),
            "7f3a",
            "site.yml",
            failed_check=CRASH.partition(": ")[0],
            cause=CRASH.partition(": ")[2],
        )
    }
    apps = AppList(asked_at=ago(0.2), apps=[app])
    return replace(status, history=replace(status.history, health=health), apps=apps)


def _offline(status: TargetStatus) -> TargetStatus:
    status, error = _on_old_build(status), "no route to host"
    missed = Result(ago(2 * _HOUR), "5c1e", "apply", "site.yml", "unreachable", message=error)
    doubt = Uncertainty(Cause.MISSED, "site.yml", {"player": _PLAYER}, missed.at)
    sighting = replace(status.sighting, reachable=False, error=error, checked_at=ago(0.7))
    assert status.apps is not None
    earlier = replace(status.apps, asked_at=ago(14 * _HOUR))
    return replace(
        status,
        sighting=replace(sighting, seen_at=earlier.asked_at),
        history=replace(status.history, results=[missed, *status.history.results[1:]]),
        assessment=Assessment({"site.yml": ago(3 * _DAY)}, uncertainties=[doubt]),
        apps=AppList(asked_at=ago(0.7), error=error, earlier=earlier),
    )


def _failed(status: TargetStatus) -> TargetStatus:
    status, detail = _on_old_build(status), "the disk is full"
    failed = Result(ago(2 * _HOUR), "5c1e", "apply", "site.yml", "failed", 0, detail)
    failure = Uncertainty(Cause.FAILED, "site.yml", {"player": _PLAYER}, failed.at, "5c1e", detail)
    return replace(
        status,
        history=replace(status.history, results=[failed, *status.history.results[1:]]),
        assessment=Assessment({"site.yml": failed.at}, uncertainties=[failure]),
    )


def _edited(status: TargetStatus) -> TargetStatus:
    edit = Uncertainty(Cause.EDITED, "site.yml", {"playlist": "Playlist"})
    return replace(status, assessment=Assessment({"site.yml": ago(120)}, uncertainties=[edit]))


def _without_exhibit(status: TargetStatus) -> TargetStatus:
    return replace(status, history=replace(status.history, health={}), apps=None)


def fleet(count: int, *, has_exhibits: bool = True) -> Overview:
    """Return a fleet. Without exhibits, it has no app and no health check."""
    faults = {1: _crashing, 2: _offline, 9: _failed, 14: _on_old_build, 5: _edited, 11: _edited}
    faults |= {77: _offline, 103: _crashing, 150: _on_old_build, 151: _on_old_build}
    targets: list[TargetStatus] = []
    for number in range(count):
        status = _healthy(f"{_ROOMS[number % len(_ROOMS)]}-{number // len(_ROOMS) + 1}", number)
        status = faults[number](status) if number in faults else status
        targets.append(status if has_exhibits else _without_exhibit(status))
    targets.sort(key=lambda status: _ROOMS.index(status.host.groups[0]))
    project = Project(
        folder=Path(),
        project="city-museum",
        groups=list(_ROOMS),
        hosts=[status.host for status in targets],
        has_inventory=True,
    )
    return Overview(project=project, targets=targets, playbooks=[Path("site.yml")])
