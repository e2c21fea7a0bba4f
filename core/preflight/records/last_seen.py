"""The last contact with each target of a project, cached in one file.

Runs, ``facts`` and ``screenshot`` record its time and error, the system, and the MAC address.
``facts`` adds the facts, except for ``env``. It masks the custom facts, which have their own times,
since the home screen refreshes only those that it shows as columns.

The cache outlives the run records. Failing to read or write it never fails a command.

The next apply replaces a machine's last-change file. So when a login finds an apply there that the
cache does not have, that apply also gets a line in a second file, which the change list reads.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec

from preflight.events.codec import to_json
from preflight.events.types import (
    Event,
    HealthChecked,
    LastChange,
    NewerCommit,
    RunFinished,
    RunStarted,
    TargetFinished,
    TargetInfo,
    TargetReady,
    TargetUnreachableEvent,
    TargetWaiting,
    timestamp,
)
from preflight.system.atomic import atomic_write
from preflight.system.locks import file_lock
from preflight.system.paths import ensure_private_directory

_SAVE_DELAY_S = 2.0
_UNSTORED_FACTS = ("env", "own")  # arbitrary text, which may contain secrets
_NO_FACTS = msgspec.Raw(b"{}")

_log = logging.getLogger(__name__)


class Unjudged(msgspec.Struct, frozen=True):
    """Why, and when, a pass of ``watch`` could not judge a target's health."""

    reason: str
    at: str


class Sighting(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The known state of one target. Times are RFC 3339, or empty for never.

    ``reachable``, ``error`` and ``login_failed`` describe the last attempt, at ``checked_at``. The
    other fields come from successful attempts, of which the last was at ``seen_at``.

    ``address`` is where the attempts went, if that was recorded. ``moved_at`` is the time of the
    first one after it changed: anything older may be about another machine.

    ``newer_commit`` is what the last check, apply or refresh has found. It may have been pulled
    since. ``unjudged`` is keyed by playbook. No record has that, since there may have been no run.

    ``is_change_kept`` says that ``last_change`` is our own, or is among the found applies.
    """

    checked_at: str = ""
    reachable: bool = False
    error: str = ""
    login_failed: bool = False
    seen_at: str = ""
    info: TargetInfo | None = None
    mac: str = ""
    address: str = ""
    moved_at: str = ""
    last_change: LastChange | None = None
    is_change_kept: bool = False
    newer_commit: NewerCommit | None = None
    unjudged: dict[str, Unjudged] = {}
    facts_at: str = ""
    raw_facts: msgspec.Raw = msgspec.field(default=_NO_FACTS, name="facts")
    own_facts_at: str = ""
    own_facts: dict[str, str | None] = {}
    own_fact_times: dict[str, str] = {}  # of those that were read after ``own_facts_at``

    @property
    def facts(self) -> dict[str, object]:
        """The facts as of ``facts_at``, decoded on demand to keep large inventories quick."""
        try:
            return msgspec.json.decode(self.raw_facts, type=dict[str, object])
        except (msgspec.DecodeError, UnicodeDecodeError):
            return {}

    def at(self, address: str, now: str) -> Sighting:
        """Return what holds for ``address``. A move keeps only the MAC, to wake the machine."""
        if not self.address or not address or address == self.address:
            return self
        return Sighting(mac=self.mac, address=address, moved_at=now)


def last_seen_path(project: Path) -> Path:
    """Return the path of a project's cache."""
    return project / ".preflight" / "targets" / "last-seen.json"


def read_last_seen(project: Path) -> dict[str, Sighting]:
    """Return the sightings by target name. A missing or damaged file counts as empty."""
    try:
        return msgspec.json.decode(last_seen_path(project).read_bytes(), type=dict[str, Sighting])
    except (OSError, msgspec.DecodeError, UnicodeDecodeError):
        return {}


def read_found_applies(project: Path) -> list[tuple[str, LastChange]]:
    """Return the applies that logins have found in last-change files, each with its target.

    An apply of this checkout is among them if it was killed, or was still running.
    """
    found = [
        (target, sighting.last_change)
        for target, sighting in read_last_seen(project).items()
        if sighting.last_change and not sighting.is_change_kept
    ]
    decoder = msgspec.json.Decoder(tuple[str, LastChange])
    with suppress(OSError):
        for line in _found_applies_path(project).read_bytes().splitlines():
            with suppress(msgspec.DecodeError, UnicodeDecodeError):
                found.append(decoder.decode(line))
    return list(dict.fromkeys(found))


def _found_applies_path(project: Path) -> Path:
    return last_seen_path(project).with_name("found-applies.ndjson")


def _keep_new_applies(
    project: Path, found: Sequence[tuple[str, LastChange]], sightings: Mapping[str, Sighting]
) -> None:
    kept = {(name, each.last_change) for name, each in sightings.items() if each.is_change_kept}
    if lines := [msgspec.json.encode(pair) for pair in found if pair not in kept]:
        with _found_applies_path(project).open("ab") as file:
            file.write(b"\n".join([b"", *lines]))  # a full disk may have cut the last line


def _updated(previous: Sighting, fields: Mapping[str, object]) -> Sighting:
    new = msgspec.structs.replace(previous, **fields)
    if not fields.get("own_fact_times"):
        return new
    return msgspec.structs.replace(
        new,
        own_facts=previous.own_facts | new.own_facts,
        own_fact_times=previous.own_fact_times | new.own_fact_times,
    )


class LastSeenRecorder:
    """Collects contacts in an event loop and saves them in batches. Also an event sink.

    Without a ``project``, nothing is saved. ``addresses`` holds the address of each target.
    """

    def __init__(self, project: Path | None, addresses: Mapping[str, str] | None = None) -> None:
        self._project = project
        self.addresses = dict(addresses or {})
        self._unsaved: dict[str, dict[str, object]] = {}
        self._found: list[tuple[str, LastChange]] = []  # since the last save
        self._timer: asyncio.TimerHandle | None = None
        self._compares_commits = False  # a one-off command or a health check does not
        self._newer_commits: dict[str, NewerCommit | None] = {}

    def __call__(self, event: Event) -> None:
        """Record the contact that an event reports, if any."""
        if isinstance(event, RunStarted):
            self._compares_commits = bool(event.commit)
        elif isinstance(event, TargetReady):
            self.record_success(event.target, event.info, event.mac)
            self.record_last_change(event.target, event.last_change)
            if self._compares_commits:
                self._newer_commits[event.target] = event.newer_commit
                self.record_newer_commit(event.target, event.newer_commit)
        elif isinstance(event, TargetFinished) and event.last_change:
            self._record_own_change(event.target, event.last_change)
        elif isinstance(event, TargetUnreachableEvent):
            self.record_failure(event.target, event.reason, login_failed=event.login_failed)
        elif isinstance(event, TargetWaiting):
            self.record_failure(event.target, event.reason)
        elif isinstance(event, HealthChecked) and event.phase == "soak":
            self._record_soak(event)
        elif isinstance(event, RunFinished):
            self.save()

    def _record_own_change(self, target: str, change: LastChange) -> None:
        """An apply that goes back replaces the newer commit, but only that of its own playbook."""
        self._update(target, last_change=change, is_change_kept=True)
        if (newer := self._newer_commits.get(target)) and newer.playbook == change.playbook:
            self._update(target, newer_commit=None)

    def _record_soak(self, health: HealthChecked) -> None:
        """Record a check that has made a connection of its own, which no other event reports."""
        if health.checks or health.verdict is None:
            self._record_answer(health.target)
        elif health.is_unreachable:
            self.record_failure(health.target, health.cause)

    def _record_answer(self, target: str) -> None:
        now = timestamp()
        self._update(target, checked_at=now, seen_at=now, reachable=True)
        self._update(target, error="", login_failed=False)

    def record_success(self, target: str, info: TargetInfo, mac: str) -> None:
        """Record a successful connection."""
        self._record_answer(target)
        self._update(target, info=info)
        if mac:
            self._update(target, mac=mac)

    def record_last_change(self, target: str, change: LastChange | None) -> None:
        """Record what a target remembers. A machine that was installed anew remembers nothing."""
        self._update(target, last_change=change, is_change_kept=change is not None)
        if change is not None:
            self._found.append((target, change))

    def record_newer_commit(self, target: str, commit: NewerCommit | None) -> None:
        self._update(target, newer_commit=commit)

    def record_unjudged(self, target: str, unjudged: Mapping[str, Unjudged]) -> None:
        self._update(target, unjudged=dict(unjudged))

    def record_failure(self, target: str, error: str, *, login_failed: bool = False) -> None:
        self._update(target, login_failed=login_failed)
        self._update(target, checked_at=timestamp(), reachable=False, error=error)

    def record_facts(self, target: str, facts: Mapping[str, object]) -> None:
        """Record a target's facts, except for its environment and the custom facts."""
        stored = {name: value for name, value in facts.items() if name not in _UNSTORED_FACTS}
        self._update(target, facts_at=timestamp(), raw_facts=msgspec.Raw(to_json(stored)))

    def record_own_facts(self, target: str, masked: Mapping[str, str | None]) -> None:
        """Record a target's custom facts, in which the caller has masked the secrets."""
        self._update(target, own_facts_at=timestamp(), own_facts=dict(masked), own_fact_times={})

    def record_some_own_facts(self, target: str, masked: Mapping[str, str | None]) -> None:
        """Like :meth:`record_own_facts`, but keep the other custom facts, with their times."""
        times = dict.fromkeys(masked, timestamp())
        self._update(target, own_facts=dict(masked), own_fact_times=times)

    def save(self) -> None:
        """Merge the new contacts into the file, keeping those of concurrent commands."""
        if self._timer is not None:
            self._timer.cancel()
        updates, self._unsaved, self._timer = self._unsaved, {}, None
        found, self._found = self._found, []
        if not updates or self._project is None:
            return
        path = last_seen_path(self._project)
        try:
            ensure_private_directory(path.parent)
            with file_lock(path.parent):
                sightings = read_last_seen(self._project)
                _keep_new_applies(self._project, found, sightings)
                for target, fields in updates.items():
                    address, now = self.addresses.get(target, ""), str(fields.get("checked_at", ""))
                    previous = sightings.get(target, Sighting()).at(address, now)
                    fields["address"] = address or previous.address
                    sightings[target] = _updated(previous, fields)
                atomic_write(path, msgspec.json.encode(sightings))
        except (OSError, UnicodeEncodeError) as exc:
            _log.debug("cannot save %s: %s", path, exc)

    def _update(self, target: str, **fields: object) -> None:
        self._unsaved.setdefault(target, {}).update(fields)
        if self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(_SAVE_DELAY_S, self.save)
