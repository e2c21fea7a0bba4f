"""Keep the alerts in ``.preflight/watch/`` across restarts, even while the disk is full.

Each write has a serial number, which tells whether the file or its reserve is newer.

The reserve has 256 KiB or more. ``history.json`` has its own reserve. If nothing can be saved at
all, a pass from cron cannot count the passes before it, so it alerts every time that it finds a
problem.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec.structs import replace

from preflight.project.watch import Kind
from preflight.watch.alerts import Alert, AlertState, alert_id
from preflight.watch.observation import LOGIN, Finding
from preflight.watch.problems import Problem, State
from preflight.watch.reserve import read_json, reserve_of, write_with_reserve

FORMAT = 2


class _Told(msgspec.Struct):
    kind: Kind
    at: float


class _Incident(msgspec.Struct):
    """What format 1 kept in place of problems and alerts: a target's run of bad passes."""

    since: str
    latest: Finding
    passes: int = 0
    confirmed: Finding | None = None
    told: dict[str, _Told] = {}
    causes: set[str] = set()


class StoredState(AlertState):
    """The state with what only its file needs."""

    format: int = 1
    serial: int = 0
    incidents: dict[str, dict[str, _Incident]] = msgspec.field(default={})


def state_path(project: Path) -> Path:
    return project / ".preflight" / "watch" / "alerts.json"


def read_alert_state(project: Path) -> StoredState:
    """Read the state. Raises ``OSError``, or ``ValueError`` if the file is damaged."""
    try:
        state = read_json(state_path(project), StoredState)
    except (FileNotFoundError, NotADirectoryError):
        state = StoredState(format=FORMAT)
    if state.format == 1:
        _migrate(state)
    with suppress(OSError, ValueError):  # it is blank unless the disk has been full
        reserve = read_json(reserve_of(state_path(project)), StoredState)
        if reserve.serial > state.serial:
            return reserve
    return state


def write_alert_state(project: Path, state: StoredState) -> OSError | None:
    """Save the state. See :func:`write_with_reserve` for the errors."""
    state.format, state.serial = FORMAT, state.serial + 1
    return write_with_reserve(state_path(project), msgspec.json.encode(state))


def _migrate(state: StoredState) -> None:
    """Turn each incident into an alert for every kind that was confirmed or told."""
    for target, incidents in state.incidents.items():
        problems = state.problems.setdefault(target, [])
        for incident in incidents.values():
            if incident.confirmed is None:
                problems += _problems_of(incident, incident.latest)
                continue
            findings: dict[Kind, Finding] = {
                told.kind: Finding(told.kind, "") for told in incident.told.values()
            }
            findings[incident.confirmed.kind] = incident.confirmed
            for kind, found in findings.items():
                key = alert_id(target, kind, "")
                told = {name: told.at for name, told in incident.told.items() if told.kind == kind}
                state.alerts[key] = Alert(key, target, found, incident.since, told)
                for problem in _problems_of(incident, found):
                    problems.append(replace(problem, state=State.OPEN, alert_id=key))
    for queue in state.outbox.values():
        for message in queue:
            message.notices = [
                replace(notice, alert_id=alert_id(notice.target, notice.problem, ""))
                for notice in message.notices
            ]
    state.incidents = {}


def _problems_of(incident: _Incident, found: Finding) -> list[Problem]:
    is_about_login = found.kind in ("offline", "no_login") or not incident.causes
    causes = [LOGIN] if is_about_login else sorted(incident.causes)
    return [Problem(cause, found, incident.since, bad_passes=incident.passes) for cause in causes]
