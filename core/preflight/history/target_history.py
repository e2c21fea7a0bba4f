"""Summarize a project's run records by target: results, evidence, health and pending reboots.

The summary is cached, so each event is read once and its findings outlive the record. A missing or
damaged cache is rebuilt from the remaining records.

A reading may stop after any event, and another process may go on from there. So whatever a later
event depends on is a field of :class:`TargetHistory`, and never only in the reader's memory.

The cache has every task's result on every target, which is too much to write for each refresh. So
if a reading has only confirmed verdicts, they go into the small file ``confirmed.json``, which is
valid for one exact content of the cache. A change of anything else rewrites the cache. Both files
are in ``.preflight/targets/``.

The engine calls :func:`summarize_runs` at the end of each run, before it prunes old records, and
``status/targets.py`` calls it for each status. A ``_Reader`` yields the new events of one record,
and ``_Summary`` merges them into each :class:`TargetHistory`. The *ledger* in a history holds what
runs have found for each task (``evidence.py``).
"""

from __future__ import annotations

import heapq
import os
import zlib
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec.structs import replace

from preflight.errors import Reason
from preflight.events import (
    Event,
    HaltNotice,
    HealthChecked,
    ItemFinished,
    RolloutPlanned,
    RunFinished,
    RunStarted,
    TargetFinished,
    TargetStarted,
    TaskFinished,
    TaskStarted,
    Verdict,
    decode,
)
from preflight.events.masking import truncate
from preflight.events.old_records import RecordUpgrade
from preflight.events.types import timestamp
from preflight.events.warning_gate import LEAVING_ALONE, was_left_alone
from preflight.history.changes.filling import fill_change_list
from preflight.history.evidence import (
    Attempt,
    Ledger,
    Run,
    keys_checksum,
    summarize_error,
    with_plugin,
)
from preflight.history.halts import closed_halt_runs
from preflight.records.run_folders import PastRun, RecordReader, is_pass
from preflight.system.atomic import atomic_write
from preflight.system.locks import file_lock
from preflight.system.paths import ensure_private_directory

_CONFIRMED_NAME = "confirmed.json"
_MAX_RESULTS = 10
_MAX_MESSAGE_CHARS = 200
_NO_VERDICT_YET = "no health check has finished yet"
_ABOUT_HEALTH = (Reason.UNHEALTHY, Reason.HEALTH_UNKNOWN)
_NO_LEDGER = msgspec.Raw(b"{}")
# The first fields of the lines that matter, each with a text that such a line must contain.
_RELEVANT = {
    b'{"type":"task_finished"': b"",
    b'{"type":"task_started"': b'"phase":"apply"',
    b'{"type":"item_finished"': b"restart",
    b'{"type":"health_checked"': b"",
    b'{"type":"target_started"': b"",
    b'{"type":"target_finished"': b"",
    b'{"type":"rollout_planned"': b"",
    b'{"type":"run_started"': b"",
    b'{"type":"run_finished"': b'"broke"',
}


class Result(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """One run's outcome on a target. ``status`` is ``unfinished`` if none was recorded.

    ``reason`` is the target's, or else says that a review withheld a change. For a target that
    was left alone, it is the name of the warning. An unreachable one has its ``no_contact``.
    ``changed_steps`` says how many of ``changed`` belong to each built-in action, by its key.
    """

    at: str
    run_id: str
    mode: str
    playbook: str
    status: str
    changed: int = 0
    message: str = ""
    reason: str = ""
    changed_steps: dict[str, int] = {}

    @property
    def changed_tasks(self) -> int:
        """Like ``changed``, but a built-in action counts once."""
        return self.changed - sum(count - 1 for count in self.changed_steps.values() if count)

    @property
    def was_left_alone(self) -> bool:
        return self.reason in LEAVING_ALONE


class Health(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The latest verdict of one playbook's health checks on a target.

    ``check_keys`` lists the checks that the playbook had then, and ``failed_check`` is the name
    with which an unhealthy ``reason`` begins. Earlier releases did not store them.
    ``cause`` and ``is_unreachable`` are as in ``health_checked``. A verdict ``is_awaited`` if it
    only stands in for the first one, and it ``follows_change`` once a task has begun to change the
    target. A healthy one ``is_closed`` if nothing has failed, but the screen was dark because of
    its ``screen_hours``.
    """

    verdict: Verdict
    reason: str
    at: str
    run_id: str
    playbook: str
    check_keys: list[str] | None = None
    failed_check: str = ""
    cause: str = ""
    is_unreachable: bool = False
    is_awaited: bool = False
    is_closed: bool = False
    follows_change: bool = False
    journal: list[str] = []  # as in ``health_checked``

    @property
    def is_app_stopped(self) -> bool:
        """Whether the check has failed because an app is stopped, or has no launcher running."""
        from preflight.events.from_text.failures import is_app_stopped  # rarely needed

        return is_app_stopped(self.reason)

    def withdrawn(self, reason: str) -> Health:
        """Return the verdict as unknown, because what was found no longer counts."""
        return replace(
            self, verdict="unknown", reason=reason, cause="", is_unreachable=False, is_closed=False
        )


class TargetHistory(msgspec.Struct, omit_defaults=True):
    """A target's recent results, newest first. Its latest apply is always among them.

    ``restart_cause`` names the task that needs a restart, as of ``restart_at``, or is empty.
    The dictionaries are keyed by playbook: ``started_checks`` has the keys of the health checks
    of its latest run, ``last_healthy`` its latest healthy verdict even if another has followed,
    ``applied_with`` the groups that its applies were started for, and ``halts`` what the target's
    note last said of halted rollouts. ``loops_to_restart`` is keyed by task instead: it has the
    run in which an item of that unfinished loop has asked for a restart.

    ``trusted_checks`` has, by playbook and key, the digest with which each health check last suited
    the target. With another digest, the check may expect a change that the target has not got.
    ``closed_halts`` has, by playbook, the runs whose halts the target's note last showed as closed.
    """

    results: list[Result] = []
    restart_cause: str = ""
    restart_at: str = ""
    health: dict[str, Health] = {}
    started_checks: dict[str, list[str]] = {}
    last_healthy: dict[str, Health] = {}
    trusted_checks: dict[str, dict[str, str]] = {}
    applied_with: dict[str, list[str]] = {}
    halts: dict[str, list[HaltNotice]] = {}
    closed_halts: dict[str, list[str]] = {}
    loops_to_restart: dict[str, str] = {}
    raw_ledger: msgspec.Raw = msgspec.field(default=_NO_LEDGER, name="ledger")

    def read_ledger(self) -> Ledger:
        """Decode the evidence, which the first paint of a large fleet has no time for.

        If it is missing or damaged, the results still tell which playbooks were attempted.
        """
        if self.raw_ledger != _NO_LEDGER:
            with suppress(msgspec.DecodeError, UnicodeDecodeError):
                return msgspec.json.decode(self.raw_ledger, type=Ledger)
        ledger = Ledger()
        for result in reversed(self.results):
            attempt = Attempt(result.at, result.run_id, result.mode, result.status)
            ledger.attempts[result.playbook] = attempt
        return ledger

    def write_ledger(self, ledger: Ledger) -> None:
        self.raw_ledger = msgspec.Raw(msgspec.json.encode(ledger))


class _Cache(msgspec.Struct):
    record_sizes: dict[str, int] = {}  # the bytes that have been read
    targets: dict[str, TargetHistory] = {}
    has_facts: bool = False  # as in events


class _Confirmed(msgspec.Struct):
    """Each target's ``health`` and ``last_healthy``, for the cache that has this checksum."""

    checksum: int
    record_sizes: dict[str, int]
    verdicts: dict[str, tuple[dict[str, Health], dict[str, Health]]]


class _StoredRequest(msgspec.Struct):
    playbook: str
    folder: str = ""
    targets: list[str] = []
    tags: list[str] = []
    skip_tags: list[str] = []
    is_missing: bool = False


def summary_path(project: Path) -> Path:
    """Return the path of a project's cache."""
    return project / ".preflight" / "targets" / "history.json"


def summarize_runs(
    project: Path, runs: Sequence[PastRun], *, retries: int = 2
) -> dict[str, TargetHistory]:
    """Return each target's history, given the project's runs, newest first.

    This also updates the cache. If another process has written the cache meanwhile, the reading
    starts again, up to ``retries`` times. A cache that cannot be written is no error.
    The change list is filled here too, so that it gets the runs that died.
    """
    fill_change_list(project, runs)
    path = summary_path(project)
    confirmed_path = path.with_name(_CONFIRMED_NAME)
    stored = _read_cache(path)
    cache, checksum = _decode_cache(*stored)

    # Merge the events that the cache does not have yet.
    sizes, readers = _unread_records(project, runs, cache)
    before = _without_confirmations(cache) if readers else b""
    summary = _Summary(cache.targets)
    for group in _concurrent(list(readers.values())):
        for reader, event in heapq.merge(*group, key=lambda pair: pair[1].ts):
            summary.add(reader, event)
    for key, reader in readers.items():
        sizes[key] = reader.record.offset

    # Another process may have read a run that is newer than ``runs``. Keep its size too.
    for key, size in cache.record_sizes.items():
        run_id = key.partition(" ")[0]
        if key not in sizes and os.path.isdir(path.parents[1] / "runs" / run_id):
            sizes[key] = size
    if sizes == cache.record_sizes:
        return cache.targets

    with suppress(OSError, UnicodeEncodeError):
        summary.encode_ledgers()
        ensure_private_directory(path.parent)
        is_unchanged = not readers or _without_confirmations(cache) == before
        only_confirms = cache.has_facts and is_unchanged
        if only_confirms:
            verdicts = {name: (it.health, it.last_healthy) for name, it in cache.targets.items()}
            encoded = msgspec.json.encode(_Confirmed(checksum, sizes, verdicts))
        else:
            encoded = msgspec.json.encode(_Cache(sizes, cache.targets, has_facts=True))

        # Do not overwrite what another process has stored meanwhile. A refresh may have added its
        # verdict, and removed the record that had it.
        with file_lock(path.parent):
            if not retries or _read_cache(path) == stored:
                if only_confirms:
                    atomic_write(confirmed_path, encoded)
                else:
                    atomic_write(path, encoded)
                    confirmed_path.unlink(missing_ok=True)
                return cache.targets
        return summarize_runs(project, runs, retries=retries - 1)
    return cache.targets


def _unread_records(
    project: Path, runs: Sequence[PastRun], cache: _Cache
) -> tuple[dict[str, int], dict[str, _Reader]]:
    """Return how many bytes of each record were read, and a reader for each record that has more.

    Both dictionaries have the keys of ``_Cache.record_sizes``, and the oldest run first.
    """
    sizes: dict[str, int] = {}
    readers: dict[str, _Reader] = {}
    for run in reversed(runs):
        if run.started is None:
            continue
        key = f"{run.run_id} {run.started.ts}"  # an ID can be reused after pruning
        sizes[key] = offset = cache.record_sizes.get(key, 0)
        with suppress(OSError):
            size = run.record.stat().st_size
            if size > offset and run.is_script and not _applies_module(run.started):
                sizes[key] = size
            elif size > offset:
                readers[key] = _Reader(project, run, run.started, offset)
    return sizes, readers


def _applies_module(script: RunStarted) -> bool:
    """Return whether a one-off command may declare writes. No more of it enters the history."""
    return script.may_change and not script.playbook.startswith("!")


def _without_confirmations(cache: _Cache) -> bytes:
    """Encode the cache without the fields that change when a health check repeats its verdict.

    Equal results before and after a reading show that the reading has only confirmed verdicts. The
    reason is left out too, because it may contain a time or a measurement.
    """
    lasting: dict[str, TargetHistory] = {}
    for name, history in cache.targets.items():
        verdicts = {
            playbook: replace(health, at="", run_id="", reason="", cause="")
            for playbook, health in history.health.items()
        }
        lasting[name] = replace(history, health=verdicts, last_healthy={})
    return msgspec.json.encode(lasting)


def _decode_cache(confirmations: bytes, stored: bytes) -> tuple[_Cache, int]:
    """Return the cache with its confirmations, and the checksum of its own file."""
    checksum, cache = zlib.crc32(stored), _Cache()
    with suppress(msgspec.DecodeError, UnicodeDecodeError):
        cache = msgspec.json.decode(stored, type=_Cache)
        if not cache.has_facts or b'"drift":' in stored:
            from preflight.history.old_formats import upgrade_histories  # rarely needed

            upgrade_histories(cache.targets, stored, has_facts=cache.has_facts)
        confirmed = msgspec.json.decode(confirmations, type=_Confirmed)
        if confirmed.checksum == checksum:
            cache.record_sizes = confirmed.record_sizes
            for name, verdicts in confirmed.verdicts.items():
                history = cache.targets.setdefault(name, TargetHistory())
                history.health, history.last_healthy = verdicts
    return cache, checksum


def _read_cache(path: Path) -> tuple[bytes, bytes]:
    """Read the confirmations first, since a writer removes them once the cache has them."""
    return _read_file(path.with_name(_CONFIRMED_NAME)), _read_file(path)


def _read_file(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError:
        return b""


class _Reader:
    """Iterates over the relevant events of a record from ``offset`` on."""

    def __init__(self, project: Path, past: PastRun, started: RunStarted, offset: int) -> None:
        keys = frozenset(source.key for source in started.sources)
        request = _read_request(past, started)
        playbook = playbook_name(project, Path(request.folder, request.playbook))
        names = {name.strip() for text in request.targets or ["all"] for name in text.split(",")}
        self.groups = names.difference(started.targets)  # with "all"
        self.run = Run(
            past.run_id,
            started.mode,
            playbook,
            keys,
            started.plugin_digests,
            is_pass(past.folder),
            started.version,
            has_tags=bool(request.tags or request.skip_tags or request.is_missing),
        )
        self.started = started
        self.is_script = past.is_script
        self.ended_at = (
            past.finished.ts if past.finished else timestamp(past.record.stat().st_mtime)
        )
        self.record = RecordReader(past.record, offset)

    def __iter__(self) -> Iterator[tuple[_Reader, Event]]:
        upgrade = RecordUpgrade(self.started)
        with suppress(OSError):
            for line in self.record.new_lines():
                text = _RELEVANT.get(line[: line.find(b",")])
                if text is None or line.find(text) < 0:
                    continue
                if (event := decode(line)) is not None:
                    yield self, upgrade(event)


def _concurrent(readers: Sequence[_Reader]) -> list[list[_Reader]]:
    """Group the runs that overlap in time. ``readers`` are in the order in which the runs began.

    Timestamps order the events only within a group. The groups keep the order of the runs, which
    stays correct when the controller's clock is changed.
    """
    groups: list[list[_Reader]] = []
    start = end = ""
    for reader in readers:
        # A run that ended before the group began is no part of it: the group's clock was fast, and
        # its events would hide the later run. The run's start cannot decide this, because of two
        # runs that begin together, the second to be listed may have the earlier time.
        if not (reader.started.ts < end and start <= reader.ended_at):
            groups.append([])
            start, end = reader.started.ts, reader.ended_at
        groups[-1].append(reader)
        start, end = min(start, reader.started.ts), max(end, reader.ended_at)
    return groups


def _read_request(run: PastRun, started: RunStarted) -> _StoredRequest:
    try:
        data = (run.folder / "request.json").read_bytes()
        return msgspec.json.decode(data, type=_StoredRequest)
    except (OSError, msgspec.DecodeError, UnicodeDecodeError):
        return _StoredRequest(started.path, targets=started.targets, is_missing=True)


def playbook_name(project: Path, playbook: Path) -> str:
    """Return the real path of a playbook, relative to the project if it is inside."""
    path = Path(os.path.realpath(project / playbook))
    return (path.relative_to(project) if path.is_relative_to(project) else path).as_posix()


class _Summary:
    """Merges events into the histories of their targets."""

    def __init__(self, targets: dict[str, TargetHistory]) -> None:
        self._targets = targets
        self._ledgers: dict[str, Ledger] = {}

    def add(self, reader: _Reader, event: Event) -> None:
        """Merge one event into the history of each target that it concerns."""
        run = reader.run
        if reader.is_script:
            self._add_module_event(reader, event)
            return
        if run.plugin_digests and isinstance(event, TaskStarted | TaskFinished) and event.basis:
            digest = run.plugin_digests.get(event.module, "")
            event = replace(event, basis=with_plugin(event.basis, digest))
        # A run of the health checks alone is neither a result nor evidence.
        examines_tasks = not reader.started.health_only
        if isinstance(event, TaskFinished) and examines_tasks:
            self._finish_task(run, event)
        elif isinstance(event, TargetFinished):
            self._end_health(run, event)
            if examines_tasks:
                self._set_halts(reader, event)
                self._finish_target(run, event)
        elif isinstance(event, TaskStarted) and event.phase == "apply" and examines_tasks:
            self._ledger(event.target).begin_change(run, event)
            self._withdraw_healthy(run, event)
        elif isinstance(event, ItemFinished) and event.needs_restart:
            self._history(event.target).loops_to_restart[event.task] = run.run_id
        elif isinstance(event, HealthChecked):
            self._set_health(run, event)
            self._trust_checks(reader, event)
        elif isinstance(event, TargetStarted):
            if event.health:
                self._begin_health(run, event)
            steps = {each.key: 0 for each in event.actions if each.uses.startswith("preflight/")}
            if steps and examines_tasks:
                result = replace(self._result(event, run), changed_steps=steps)
                self._set_result(event.target, run, result)
        elif isinstance(event, RolloutPlanned):
            for wave in event.waves:
                for target in set(wave.targets).difference(wave.passed, event.offline):
                    self._ledger(target).mark_attempt(run, is_in_wave=True)
        elif isinstance(event, RunFinished) and (event.open_halts or event.closed_halts):
            self._settle_halts(reader, event)
        elif isinstance(event, RunStarted) and examines_tasks:
            self._begin_run(run, event, reader.groups)

    def _add_module_event(self, reader: _Reader, event: Event) -> None:
        if isinstance(event, TaskStarted) and event.claims:
            self._ledger(event.target).begin_module(reader.run, event, reader.started.playbook)
        elif isinstance(event, TaskFinished) and event.target in self._targets:
            self._ledger(event.target).finish_module(reader.run, event)

    def encode_ledgers(self) -> None:
        for target, ledger in self._ledgers.items():
            self._targets[target].write_ledger(ledger)

    def _history(self, target: str) -> TargetHistory:
        if target not in self._targets:
            self._targets[target] = TargetHistory()
        return self._targets[target]

    def _ledger(self, target: str) -> Ledger:
        if target not in self._ledgers:
            self._ledgers[target] = self._history(target).read_ledger()
        return self._ledgers[target]

    def _set_health(self, run: Run, event: HealthChecked) -> None:
        """Store a playbook's health verdict, if the event shows the target's real health."""
        history = self._history(event.target)
        health = history.health
        if event.phase == "before":
            from preflight.run.target.doubted_health import trusting_only  # only for a rollout

            event = trusting_only(event, history.trusted_checks.get(run.playbook, {}).values())
            was_unhealthy = run.playbook in health and health[run.playbook].verdict == "unhealthy"
            if event.verdict in ("healthy", None) or (event.verdict == "unknown" and was_unhealthy):
                return
        if event.partial and event.verdict in ("healthy", None):
            return  # the checks that were left out may still fail
        keys = history.started_checks.get(run.playbook)
        if (closed := event.closed_check) and event.verdict in ("healthy", None):
            health[run.playbook] = Health(
                "healthy", closed.message, event.ts, run.run_id, run.playbook, keys, is_closed=True
            )
        elif event.verdict is None:
            health.pop(run.playbook, None)
        else:
            verdict = Health(event.verdict, event.reason, event.ts, run.run_id, run.playbook)
            failed = (c.name for c in event.checks if c.verdict == "unhealthy" and not c.ignored)
            health[run.playbook] = replace(
                verdict,
                check_keys=keys,
                failed_check=next(failed, ""),
                cause=event.cause,
                journal=event.journal,
                is_unreachable=event.is_unreachable,
            )
            if event.verdict == "healthy":
                history.last_healthy[run.playbook] = health[run.playbook]

    def _trust_checks(self, reader: _Reader, event: HealthChecked) -> None:
        """Note the checks that have passed, and those that failed although no change was missing.

        ``watch`` reports a fault only in the second case, or with a check that is trusted already.
        """
        if not any(check.digest for check in event.checks):
            return
        run, history = reader.run, self._history(event.target)
        is_whole = (run.mode == "apply" or run.is_pass) and not run.has_tags
        lacks_nothing = is_whole and event.phase != "before" and not reader.started.health_only
        trusted = history.trusted_checks.get(run.playbook, {}) | {
            check.key: check.digest
            for check in event.checks
            if check.verdict == "healthy" or (check.verdict == "unhealthy" and lacks_nothing)
        }
        keys = history.started_checks.get(run.playbook, ())
        if trusted or event.phase == "before":  # even an empty entry puts other checks in doubt
            history.trusted_checks[run.playbook] = {k: trusted[k] for k in keys if k in trusted}

    def _begin_health(self, run: Run, event: TargetStarted) -> None:
        """Note the run's checks. A first verdict is unknown, in case the run dies before it."""
        history = self._history(event.target)
        history.started_checks[run.playbook] = [check.key for check in event.health]
        awaited = Health("unknown", _NO_VERDICT_YET, event.ts, run.run_id, run.playbook)
        history.health.setdefault(run.playbook, replace(awaited, is_awaited=True))

    def _end_health(self, run: Run, event: TargetFinished) -> None:
        """Stop waiting for a first verdict, if the run has ended normally without one."""
        if event.status == "cancelled":
            return
        health = self._history(event.target).health
        if run.playbook in health and health[run.playbook].is_awaited:
            del health[run.playbook]

    def _withdraw_healthy(self, run: Run, change: TaskStarted) -> None:
        """Withdraw a healthy verdict, in case the run ends without reaching a new one."""
        health = self._targets[change.target].health
        if (last := health.get(run.playbook)) is not None and last.verdict == "healthy":
            reason = "changed since its health was last checked"
            health[run.playbook] = Health("unknown", reason, change.ts, run.run_id, run.playbook)
        elif last is not None and last.is_awaited:
            health[run.playbook] = replace(last, follows_change=True)

    def _begin_run(self, run: Run, event: RunStarted, groups: set[str]) -> None:
        checksum = keys_checksum(run.keys) if event.format >= 3 else None
        result = Result(event.ts, run.run_id, run.mode, run.playbook, "unfinished")
        for target in event.targets:
            self._ledger(target).begin_run(run, event.ts, checksum)
            self._set_result(target, run, result)
            history = self._targets[target]
            if not event.has_health:
                history.health.pop(run.playbook, None)
            if run.mode == "apply" and groups:
                earlier = history.applied_with.get(run.playbook, ())
                history.applied_with[run.playbook] = sorted(groups.union(earlier))

    def _finish_task(self, run: Run, task: TaskFinished) -> None:
        """Add a task's outcome to the target's ledger, and to the run's result on the target."""
        self._ledger(task.target).finish_task(run, task)
        has_changed = task.status == "changed" or task.partly_applied
        if has_changed or task.status == "failed":
            result = self._result(task, run)
            changed, message = result.changed, result.message
            if has_changed:
                changed += 1
                actions = [key for key in result.changed_steps if task.task.startswith(f"{key}/")]
                if actions:
                    result.changed_steps[min(actions, key=len)] += 1  # the outermost
            if task.status == "failed" and not message:
                message = _first_line(f"{task.name}: {summarize_error(task)}")
            result = replace(result, at=task.ts, changed=changed, message=message)
            self._set_result(task.target, run, result)
        elif task.reason == Reason.NOT_APPROVED:
            result = self._result(task, run)
            if result.reason != Reason.NOT_AS_REVIEWED:
                self._set_result(task.target, run, replace(result, reason=task.reason))
        self._update_pending_reboot(run, task)

    def _update_pending_reboot(self, run: Run, task: TaskFinished) -> None:
        """Set or clear the target's pending reboot. Most tasks say nothing about a reboot."""
        history = self._targets[task.target]
        item_needs_reboot = history.loops_to_restart.get(task.task) == run.run_id
        if item_needs_reboot:
            del history.loops_to_restart[task.task]
        if item_needs_reboot or task.reason == Reason.REBOOT_REQUIRED or task.needs_restart:
            history.restart_at = task.ts
            history.restart_cause = task.name or task.task
        elif task.needs_restart is not None:  # the task has found that no reboot is pending
            history.restart_at = task.ts
            history.restart_cause = ""

    def _set_halts(self, reader: _Reader, event: TargetFinished) -> None:
        """Store the halt notices that a run has reported for a target.

        Only a run that got through all its tasks shows that an earlier halt is over.
        """
        playbook, halts = reader.run.playbook, self._history(event.target).halts
        is_plain = reader.started.rollout is None
        is_through = event.status == "ok" or (is_plain and event.reason in _ABOUT_HEALTH)
        earlier = halts.pop(playbook, [])
        latest = {each.broke: each for each in (*([] if is_through else earlier), *event.halts)}
        if latest:
            halts[playbook] = [*latest.values()]
        known, closed = self._history(event.target).closed_halts, closed_halt_runs(event)
        has_news = bool(closed) and closed != known.get(playbook)
        if has_news:
            known[playbook] = closed
        if has_news or event.target in latest:
            self._close_outdated_halts(playbook)

    def _close_outdated_halts(self, playbook: str) -> None:
        """A machine that was excluded from the closing rollout still notes its halt as open."""
        histories = self._targets
        closed = {run for each in histories.values() for run in each.closed_halts.get(playbook, ())}
        for name, history in histories.items():
            halts = history.halts.get(playbook, [])
            for index, halt in enumerate(halts):
                if halt.broke == name and halt.applied.run_id in closed:
                    halts[index] = replace(halt, is_open=False)

    def _settle_halts(self, reader: _Reader, event: RunFinished) -> None:
        """Store the halts that a rollout has opened and closed, for the targets concerned."""
        playbook, closed = reader.run.playbook, {each.broke for each in event.closed_halts}
        for name, history in self._targets.items():
            earlier = history.halts.pop(playbook, [])
            latest = {each.broke: each for each in earlier if each.broke not in closed}
            for each in event.open_halts or ():
                if each.broke == name:
                    latest[name] = each
                elif name in reader.started.targets:
                    latest[each.broke] = replace(each, kind="held")
            if latest:
                history.halts[playbook] = [*latest.values()]

    def _finish_target(self, run: Run, event: TargetFinished) -> None:
        tasks_ended = replace(event, status="ok") if event.reason in _ABOUT_HEALTH else event
        self._ledger(event.target).finish_target(run, tasks_ended)
        result = self._result(event, run)
        message = _first_line(event.message) or result.message
        reason = event.no_contact or event.reason or result.reason
        reason = event.warning if was_left_alone(event) else reason
        result = replace(result, at=event.ts, status=event.status, message=message, reason=reason)
        self._set_result(event.target, run, None if event.status == "not_started" else result)

    def _result(self, event: Event, run: Run) -> Result:
        for result in self._history(event.target).results:
            if result.run_id == run.run_id:
                return result
        return Result(event.ts, run.run_id, run.mode, run.playbook, "unfinished")

    def _set_result(self, target: str, run: Run, result: Result | None) -> None:
        """Replace or remove the run's result. The one that was set last comes first."""
        if run.is_pass:  # it would hide a failed apply within minutes
            return
        results = self._targets[target].results
        for index, other in enumerate(results):
            if other.run_id == run.run_id:
                del results[index]
                break
        if result is not None:
            results.insert(0, result)
            last_apply = next((each for each in results if each.mode == "apply"), None)
            del results[_MAX_RESULTS:]
            if last_apply is not None and last_apply not in results:
                results[-1] = last_apply


def _first_line(text: str) -> str:
    return truncate(text.partition("\n")[0], _MAX_MESSAGE_CHARS)
