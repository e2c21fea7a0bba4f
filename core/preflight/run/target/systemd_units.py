"""Ask systemd how some services are, and what their journals say. ``services.py`` judges that.

All times are seconds on the target's own clock.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import NamedTuple

from preflight.errors import TargetError
from preflight.interfaces.target import Become, Target
from preflight.plan.watched_services import WatchedService

JOURNAL_LINES = 30  # enough for the error of a Node program, which precedes its stack trace
_SEPARATOR = "--- next ---"
_TERMINATED = "143"  # the exit code with which a shell, Java or npm obeys SIGTERM

# "ctl USER ..." is systemctl for the system if USER is empty. An account that is logged out has no
# systemd, so it prints nothing: its services have been stopped with it.
_PREAMBLE = r"""
export LC_ALL=C TZ=UTC PATH="$PATH:/usr/sbin:/sbin"
ctl() {
  account=$1
  shift
  [ -n "$account" ] || { systemctl "$@"; return; }
  uid=$(id -u -- "$account" 2>/dev/null) && [ -d "/run/user/$uid" ] || return 0
  set -- env XDG_RUNTIME_DIR="/run/user/$uid" sh -c \
    '[ ! -S "$XDG_RUNTIME_DIR/systemd/private" ] || exec systemctl --user "$@"' sh "$@"
  if [ "$uid" = "$(id -u)" ]; then "$@"; else runuser -u "$account" -- "$@"; fi
}
"""
_PROPERTIES = (
    "Id,LoadState,ActiveState,SubState,Type,Restart,Result,NRestarts,ExecMainCode,ExecMainStatus,"
    "InactiveExitTimestamp,ExecMainStartTimestamp,ActiveExitTimestamp,RuntimeMaxUSec"
)
# Prints systemd's own last messages about the unit, and then all lines up to its last failure.
_JOURNAL = r"""
journal() { journalctl --no-pager --quiet --boot "$@" 2>/dev/null; }
if [ -z "$user" ]; then
  set -- UNIT="$unit" _PID=1
  all=--unit=$unit
else
  set -- USER_UNIT="$unit" _UID="$(id -u -- "$user")"
  all=
fi
failure=$(journal --output=short-unix --priority=warning --lines=50 "$@" |
  grep -F 'Failed with result' | tail -n 1)
printf '%s\n' "$failure"
journal --output=cat --lines=10 "$@" | grep -c 'Scheduled restart job'
[ -z "$failure" ] || until=--until=@$((${failure%%.*} + 1))
if [ -n "$all" ]; then set -- "$all"; else set -- "$@" + _SYSTEMD_USER_UNIT="$unit" "$2"; fi
journal --output=cat --reverse --lines="$lines" ${until:+"$until"} "$@"
"""
# Prints the result of the unit's next exit, which systemd shows only until it restarts the unit.
_NEXT_EXIT = r"""
deadline=$(($(date +%s) + within))
while [ "$(date +%s)" -lt "$deadline" ]; do
  state=$(ctl "$user" show -p SubState,Result -- "$unit") || exit 0
  case $state in *SubState=auto-restart* | *SubState=failed*) echo "$state"; exit 0 ;; esac
  sleep 0.02 2>/dev/null || sleep 1
done
"""


class UnitState(NamedTuple):
    """A service's ``properties``, as ``systemctl show`` printed them at the time ``now``."""

    service: WatchedService
    properties: dict[str, str]
    now: float

    @property
    def name(self) -> str:
        """The service's name in messages."""
        unit, user = self.service.unit, self.service.user
        return f"{unit} of {user}" if user else unit

    @property
    def is_meant_to_run(self) -> bool:
        """Whether the unit exists, and is not one that exits when its work is done."""
        return self._get("LoadState") not in ("not-found", "masked") and (
            self._get("Type") != "oneshot"
        )

    @property
    def is_running(self) -> bool:
        return self._get("ActiveState") in ("active", "reloading", "refreshing")

    @property
    def has_failed(self) -> bool:
        """Whether it has crashed, and systemd does not restart it."""
        was_terminated = self.result == "exit-code" and self._get("ExecMainStatus") == _TERMINATED
        is_failed = self._get("ActiveState") == "failed"
        return is_failed and self.is_crash(self.result) and not was_terminated

    @property
    def is_stopped(self) -> bool:
        """Whether it does not run, and systemd is not about to restart it."""
        return self._get("ActiveState") in ("inactive", "failed") and not self.awaits_restart

    @property
    def awaits_restart(self) -> bool:
        return "auto-restart" in self._get("SubState")

    @property
    def restarts_only_crashes(self) -> bool:
        policies = ("on-failure", "on-abnormal", "on-abort", "on-watchdog")
        return self._get("Restart") in policies and self.is_crash("timeout")

    def is_crash(self, result: str) -> bool:
        """Judge a result. ``RuntimeMaxSec`` is a common way to restart a service every day."""
        has_time_limit = self._get("RuntimeMaxUSec") not in ("", "infinity")
        return result != "success" and not (result == "timeout" and has_time_limit)

    @property
    def result(self) -> str:
        """Why it last ended. systemd resets this to ``success`` at each start."""
        return self._get("Result") or "success"

    @property
    def exits(self) -> int:
        """How many exits have led to a restart since somebody last started it."""
        restarts = self._get("NRestarts")  # new in systemd 235
        is_uncounted = self._get("SubState") == "auto-restart"
        return (int(restarts) if restarts.isdigit() else 0) + is_uncounted

    @property
    def started_at(self) -> float:
        return max(self._time("InactiveExitTimestamp"), self._time("ExecMainStartTimestamp"))

    @property
    def last_ran_at(self) -> float:
        """When it last ceased to be active."""
        return self._time("ActiveExitTimestamp")

    @property
    def ending(self) -> str:
        """How it has ended, in words."""
        code, status = self._get("ExecMainCode"), self._get("ExecMainStatus")
        if self.result in ("exit-code", "signal", "core-dump") and status not in ("", "0"):
            return f"exit code {status}" if code == "1" else f"signal {status}"
        return self.result

    def _get(self, name: str) -> str:
        return self.properties.get(name, "")

    def _time(self, name: str) -> float:
        if match := re.search(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d", self._get(name)):
            return datetime.fromisoformat(match[0]).replace(tzinfo=UTC).timestamp()
        return 0


class Journal(NamedTuple):
    """A unit's journal of this boot, with the time and the ``result`` of its last failure.

    If it ``has_restarts``, systemd's messages reach it, so that it would also show a crash.
    """

    failed_at: float = 0
    result: str = "success"
    has_restarts: bool = False
    lines: tuple[str, ...] = ()


async def read_states(
    target: Target, services: Sequence[WatchedService], become: Become | None
) -> list[UnitState]:
    """Ask about all services in one request. Raises :class:`TargetError`."""
    by_user: dict[str, list[WatchedService]] = {}
    for service in services:
        by_user.setdefault(service.user or "", []).append(service)
    script = [_PREAMBLE]
    for user, own in by_user.items():
        command = ["ctl", user, "show", "-p", _PROPERTIES, "--", *(each.unit for each in own)]
        script += [f"{shlex.join(command)} || exit 1", f"echo '{_SEPARATOR}'"]
    result = await target.exec("\n".join([*script, "date +%s.%N"]), become=become)
    *answers, clock = result.text.split(f"{_SEPARATOR}\n")
    now = _seconds(clock)
    if result.exit_code or len(answers) != len(by_user) or not now:
        cause = result.error_text.strip().rpartition("\n")[2] or f"exit code {result.exit_code}"
        raise TargetError(f"cannot ask systemd: {cause}")
    states: list[UnitState] = []
    for own, answer in zip(by_user.values(), answers, strict=True):
        blocks = answer.strip().split("\n\n") if answer.strip() else []
        for service, block in zip(own, blocks, strict=False):
            states.append(UnitState(service, _properties(block), now))
    return states


async def read_journal(target: Target, state: UnitState, become: Become | None) -> Journal:
    """Return an empty journal if it cannot be read."""
    script = _variables(state, lines=2 * JOURNAL_LINES) + _JOURNAL
    with suppress(TargetError, ValueError):
        failure, restarts, *lines = (await target.exec(script, become=become)).text.split("\n")
        in_order = _last_failed_run([line for line in reversed(lines) if line.strip()])
        match = re.search(r"Failed with result '([\w-]+)'", failure)
        result = match[1] if match else "success"
        return Journal(_seconds(failure), result, restarts not in ("", "0"), in_order)
    return Journal()


def _last_failed_run(lines: list[str]) -> tuple[str, ...]:
    """Leave out the runs before and after the last failure. In a crash loop they only repeat it."""
    failures = [number for number, line in enumerate(lines) if ": Failed with result '" in line]
    lines = lines[: failures[-1] + 1] if failures else lines
    starts = [number for number, line in enumerate(lines) if line.startswith("Started ")]
    return tuple(lines[starts[-1] :] if starts else lines)


async def await_next_exit(
    target: Target, state: UnitState, become: Become | None, within_s: int
) -> str | None:
    """Return the result of a service's next exit, or ``None`` if it keeps running."""
    script = _PREAMBLE + _variables(state, within=within_s) + _NEXT_EXIT
    result = await target.exec(script, become=become)
    return _properties(result.text).get("Result")


def _variables(state: UnitState, **numbers: int) -> str:
    unit = state.properties.get("Id") or state.service.unit  # the journal knows no aliases
    values = {"unit": unit, "user": state.service.user or "", "until": "", **numbers}
    return "".join(f"{name}={shlex.quote(str(value))}\n" for name, value in values.items())


def _properties(text: str) -> dict[str, str]:
    return dict(line.split("=", 1) for line in text.splitlines() if "=" in line)


def _seconds(text: str) -> float:
    """Read the time with which a text begins. Some ``date`` programs print no fraction."""
    match = re.match(r"\d+(\.\d+)?", text)
    return float(match[0]) if match else 0
