"""The status of a fleet in the text format of Prometheus."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from typing import TypeAlias, get_args

from preflight.events import Verdict
from preflight.project.inventory.loader import Project
from preflight.status.targets import TargetStatus
from preflight.watch.store import read_alert_state

_GAUGES = {
    "target_up": "Whether the last login succeeded.",
    "target_open": "Whether the target is within its opening hours.",
    "target_health": "Whether this is the last health verdict.",
    "target_pending_tasks": "The number of tasks that an apply would run.",
    "target_restart_due": "Whether a reboot is pending.",
    "target_group": "The groups of the target.",
    "target_seen_timestamp_seconds": "The time of the last successful login.",
    "target_health_timestamp_seconds": "The time of the last health verdict.",
    "watch_pass_timestamp_seconds": "The time of the watcher's last polling cycle.",
    "watch_undelivered_messages": "The number of messages that wait for a destination.",
}
_LABEL_ESCAPES = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n"})

_Sample: TypeAlias = tuple[str, dict[str, str], float | None]


def exposition(project: Project, targets: Sequence[TargetStatus], now: float) -> bytes:
    """Return all gauges. A value that is unknown has no sample."""
    lines = {
        name: [f"# HELP preflight_{name} {text}", f"# TYPE preflight_{name} gauge"]
        for name, text in _GAUGES.items()
    }
    for name, labels, value in _samples(project, targets, now):
        if value is not None:
            pairs = ",".join(
                f'{key}="{text.translate(_LABEL_ESCAPES)}"' for key, text in labels.items()
            )
            selector = f"{{{pairs}}}" if pairs else ""
            lines[name].append(f"preflight_{name}{selector} {value:.16g}")
    return "".join(f"{line}\n" for gauge in lines.values() for line in gauge).encode(
        errors="replace"
    )


def _samples(project: Project, targets: Sequence[TargetStatus], now: float) -> Iterator[_Sample]:
    for status in targets:
        host, target = status.host, {"target": status.host.name}
        yield "target_up", target, status.reachable
        yield "target_pending_tasks", target, status.pending
        yield "target_restart_due", target, bool(status.history.restart_cause)
        yield "target_seen_timestamp_seconds", target, _seconds(status.sighting.seen_at)
        if not project.watch_problems:
            is_open = project.watch.is_open(host.name, host.groups, now)
            yield "target_open", target, is_open and not host.out_of_service
        for group in dict.fromkeys(host.groups):
            yield "target_group", {**target, "group": group}, 1
        if (health := status.health) is not None:
            yield "target_health_timestamp_seconds", target, _seconds(health.at)
            for verdict in get_args(Verdict):
                yield "target_health", {**target, "verdict": verdict}, verdict == health.verdict
    with suppress(OSError, ValueError):  # the watcher reports a damaged state
        state = read_alert_state(project.folder)
        yield "watch_pass_timestamp_seconds", {}, _seconds(state.last_pass_at)
        for name in project.watch.alerts:
            yield (
                "watch_undelivered_messages",
                {"destination": name},
                len(state.outbox.get(name, ())),
            )


def _seconds(at: str) -> float | None:
    return datetime.fromisoformat(at).timestamp() if at else None
