"""Detect other runs from this checkout that are using the same targets.

Applies from other checkouts meet at each machine's lock: see ``run/target/machine_lock.py``.

A run counts while its socket listens. Its ``run_started`` names its targets, and until then its
*claim* does. Runs that may wait or leave look and claim under one lock. An apply that yields to
nobody, as with ``--if-busy go``, claims without the lock. A read-only command never counts.

A run *holds* its targets, except those that it is done with and those that it has *released*, which
it does while it waits for offline targets. Each release is an empty file in the run's folder, so
that even on a full disk the run can claim the target again, by deleting the file.
"""

from __future__ import annotations

import asyncio
import hashlib
import os
import time
from collections.abc import Awaitable, Callable, Collection, Generator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from preflight.advice import Advice
from preflight.errors import ConfigError
from preflight.events import TargetFinished, decode
from preflight.project.rollout import parse_soak
from preflight.records.run_folders import PastRun, RecordReader, is_pass, list_runs, read_run
from preflight.request import REQUEST_NAME, Request
from preflight.run.link.protocol import SOCKET_NAME, exited_cleanly, is_listening
from preflight.system.atomic import atomic_write
from preflight.system.locks import file_lock
from preflight.targets.posix.kill import MARK
from preflight.warnings import NamedWarning, Warn

if TYPE_CHECKING:
    from preflight.engine.preparation import Prepared
    from preflight.notes.changes import IfLocked

_CLAIM_NAME = "claim.json"
_RELEASED_NAME = "released"
_QUEUED_NAME = "queued"  # exists while the run waits for other runs
DEFAULT_WAIT_S = 600
_POLL_S = 0.2


class _Claim(msgspec.Struct, omit_defaults=True):
    """Stands in for the ``run_started`` of a run that is about to emit it."""

    mode: str
    targets: list[str]
    is_script: bool = False


class ActiveRun(NamedTuple):
    """A run in progress, and the targets it shares with the current run."""

    run: PastRun
    targets: Sequence[str]
    is_apply: bool = True  # of a playbook, as opposed to a dry run or a one-off command

    def __str__(self) -> str:
        shared = (
            self.targets[0] if len(self.targets) == 1 else f"{len(self.targets)} of these targets"
        )
        message = f"run {self.run.run_id} is also using {shared}"
        if self.run.started is None:
            return message
        since = datetime.fromisoformat(self.run.started.ts).astimezone().strftime("%H:%M")
        return f"{message}, since {since}" + (
            f", by {operator}" if (operator := self.run.started.by) else ""
        )


class Contention:
    """What one starting run knows of the other runs on its targets, and how it gives way to them.

    The constructor takes the first look. :meth:`claim` then makes the run visible, and looks again
    if the run may give way. Each look raises :class:`ConfigError` if the run must leave.
    """

    def __init__(self, prepared: Prepared, targets: Collection[str], *, is_script: bool) -> None:
        self._prepared = prepared
        self._request = prepared.request
        self._targets = targets
        self._is_script = is_script
        self._only_reads = not prepared.may_change
        self._waits_for_applies = waits_by_default(prepared.request) and not (
            is_script or prepared.warning_policy.is_ignored(Warn.TARGET_BUSY)
        )
        self._folder = Path()  # of this run, once it has claimed
        self._sharing: list[ActiveRun] = []  # also those that have released the shared targets
        self._others = self._look()

    @property
    def was_told_to_yield(self) -> bool:
        """Whether ``--if-busy`` makes the run wait or leave."""
        return self._request.if_busy in ("wait", "leave")

    @property
    def _yields(self) -> bool:
        return self._waits_for_applies or self.was_told_to_yield

    def claim(self, folder: Path, warn: Callable[[NamedWarning], None]) -> None:
        """Make the run in ``folder`` visible to others. Its socket must be listening already."""
        self._folder = folder
        targets, dry_run, is_script = self._targets, self._request.dry_run, self._is_script
        if self._prepared.is_read_only_command:
            if self._yields:
                self._others = self._look()
        elif self._yields:
            with claiming(folder, targets, dry_run=dry_run, is_script=is_script, warn=warn):
                self._others = self._look()
        elif not dry_run:
            claim_without_lock(folder, targets, is_script=is_script)

    def look_again(self, run_id: str) -> None:
        """Notice runs that began during a slow start. A run that yields looked as it claimed."""
        if not self._yields:
            self._others = self._look("" if self._only_reads else run_id)

    def warnings(self) -> list[NamedWarning]:
        """Return one warning for each other run."""
        awaited = self._awaited(self._others)
        return [
            Warn.TARGET_BUSY.saying(
                f"{other}; waiting for it to finish" if other in awaited else str(other)
            )
            for other in self._others
        ]

    def waiter(self) -> Callable[[], Awaitable[None]] | None:
        """Return a function that waits for the run's turn, or ``None`` if it need not wait."""
        return self._wait if self._awaited(self._others) else None

    def release(self, target: str) -> None:
        """Let other runs have a target, until :meth:`claim_again` succeeds."""
        mark = _release_mark(self._folder, target)
        with suppress(OSError):  # on a full disk, the run keeps the target
            mark.parent.mkdir(exist_ok=True)
            mark.touch()

    def claim_again(self, target: str) -> str:
        """Take a released target back and return "", or return the id of the run that holds it.

        A queued run does not count. It may be waiting for this run, and looks again as it starts.
        """
        mark, project = _release_mark(self._folder, target), self._prepared.project.folder
        with _claims_lock(self._folder):
            if self._yields and mark.exists():
                others = find_active_runs(project, [target], dry_run=self._only_reads)
                for other in without_released(self._awaited(others)):
                    if not (other.run.folder / _QUEUED_NAME).exists():
                        return other.run.run_id
            with suppress(OSError):
                mark.unlink()
        return ""

    async def _wait(self) -> None:
        """Wait until no earlier run is in the way. Raises :class:`ConfigError` if that is late."""
        holds = [_Hold(active) for active in self._awaited(self._sharing)]
        has_limit = self._waits_for_applies
        deadline, queued = time.monotonic() + DEFAULT_WAIT_S, self._folder / _QUEUED_NAME
        with suppress(OSError):
            queued.touch()
        while True:
            with _claims_lock(self._folder):  # or a run could take a target back unnoticed
                hold = next((h for h in holds if h.is_in_the_way(to_its_end=not has_limit)), None)
                if hold is None:
                    with suppress(OSError):
                        queued.unlink()
                    return
            if has_limit and time.monotonic() >= deadline:
                active = hold.active._replace(targets=hold.targets() or hold.active.targets)
                problem = f"nothing was changed after {DEFAULT_WAIT_S // 60} minutes of waiting"
                raise ConfigError(f"{problem}, because {active}{Advice.WAIT_FOR_RUN}")
            await asyncio.sleep(_POLL_S)

    def _awaited(self, others: list[ActiveRun]) -> list[ActiveRun]:
        """Return the runs to which this one gives way."""
        if self.was_told_to_yield:
            return others
        if not self._waits_for_applies:
            return []
        retried = self._request.retry.run_id if self._request.retry else ""
        return [other for other in others if other.is_apply and other.run.run_id != retried]

    def _look(self, own_id: str = "") -> list[ActiveRun]:
        request, project = self._request, self._prepared.project.folder
        others = find_active_runs(project, self._targets, dry_run=self._only_reads, own_id=own_id)
        self._sharing = others
        if request.if_busy == "wait":
            return [other for other in others if _Hold(other).is_in_the_way(to_its_end=True)]
        holding = without_released(others)
        if request.if_busy == "leave" and holding:
            raise ConfigError(f"{holding[0]}{Advice.WAIT_FOR_RUN}")
        self._refuse_early_retry(others)
        return holding

    def _refuse_early_retry(self, others: list[ActiveRun]) -> None:
        """Refuse to run beside the retried run if that would bypass a barrier or a throttle."""
        retry = self._request.retry
        if retry is None or all(other.run.run_id != retry.run_id for other in others):
            return
        if any(
            task.barrier or task.throttle for plan in self._prepared.plans for task in plan.tasks
        ):
            raise ConfigError(
                f"run {retry.run_id} is still in progress, and a barrier or throttle cannot span "
                "two runs: wait for it to finish, or cancel its slow targets"
            )


def waits_by_default(request: Request) -> bool:
    """Return whether a playbook's run should wait for other applies without ``--if-busy``."""
    if request.if_busy is not None or request.dry_run:
        return False
    return not (_is_urgent(request) or _is_started_by_task())


def if_locked(prepared: Prepared) -> IfLocked:
    """Return what an apply does if another one, from any checkout, holds a machine's lock."""
    request, policy = prepared.request, prepared.warning_policy
    if request.if_busy == "leave":
        return "leave"
    if _is_started_by_task():
        return "join"
    if request.if_busy == "wait":
        return "wait"
    if request.if_busy == "go" or _is_urgent(request) or policy.is_ignored(Warn.TARGET_BUSY):
        return "pass"
    return "leave" if policy.is_error(Warn.TARGET_BUSY) else "default"


def _is_urgent(request: Request) -> bool:
    flags = request.rollout  # the playbook's own section says nothing about urgency
    is_one_wave = flags.waves in ("rest", ["rest"])
    return is_one_wave and flags.soak is not None and not parse_soak(flags.soak)


def _is_started_by_task() -> bool:
    """That task's run is waiting for this one."""
    return MARK in os.environ


def find_active_runs(
    project: Path, targets: Collection[str], *, dry_run: bool, own_id: str = ""
) -> list[ActiveRun]:
    """Return the live runs that share a target with this one. Two dry runs never conflict.

    A pass of ``watch`` does not count either: it gives way. A run that has claimed already passes
    ``own_id``. Later claims then do not count, or two runs could each refuse because of the other.
    """
    active_runs: list[ActiveRun] = []
    runs = list_runs(project, include=lambda folder: not exited_cleanly(folder))
    if own := next((run for run in runs if run.run_id == own_id), None):
        runs = [run for run in runs if run.started or (run.order, run.run_id) < (own.order, own_id)]
    for run in runs:
        claim = run.started or _read_claim(run.folder)
        if claim is None or run.finished is not None or is_pass(run.folder):
            continue
        if run.started is not None and run.started.read_only:
            continue
        shared = sorted(set(targets).intersection(claim.targets))
        harmless = dry_run and claim.mode == "check"
        if shared and not harmless and is_listening(run.folder):
            is_script = claim.is_script if isinstance(claim, _Claim) else run.is_script
            active_runs.append(ActiveRun(run, shared, claim.mode == "apply" and not is_script))
    return active_runs


def claim_without_lock(folder: Path, targets: Collection[str], *, is_script: bool) -> None:
    """Make a new run visible at once. Its socket must be listening already."""
    with suppress(OSError):  # a run goes on with a full disk
        _write_claim(folder, targets, dry_run=False, is_script=is_script)


@contextmanager
def claiming(
    folder: Path,
    targets: Collection[str],
    *,
    dry_run: bool,
    is_script: bool,
    warn: Callable[[NamedWarning], None],
) -> Generator[None]:
    """Let a new run look for others in the block, then make it visible unless the block raises.

    One lock covers both steps, so of two runs that start together, exactly one sees the other.
    The run's socket must be listening already, or it would count as dead. If either step
    is incomplete, the run gets a warning and goes on.
    """
    with _claims_lock(folder):
        yield
        try:
            _write_claim(folder, targets, dry_run=dry_run, is_script=is_script)
        except OSError as exc:
            problem = f"cannot write to {folder.parent}: {exc.strerror or exc}"
        else:
            problem = _unreadable_claim(folder)
    if problem:
        text = f"going on, although another run may be using these targets: {problem}"
        warn(NamedWarning(Warn.TARGET_BUSY, text, is_advisory=True))


def _write_claim(folder: Path, targets: Collection[str], *, dry_run: bool, is_script: bool) -> None:
    claim = _Claim("check" if dry_run else "apply", sorted(targets), is_script)
    atomic_write(folder / _CLAIM_NAME, msgspec.json.encode(claim))


def _unreadable_claim(own: Path) -> str:
    """Say why the targets of another run that may be live are unknown, or return ""."""
    try:
        for folder in own.parent.iterdir():
            if folder != own and _hides_its_targets(folder):
                return f"run {folder.name} has not recorded its targets, as on a full disk"
    except OSError as exc:
        return f"cannot read {exc.filename}: {exc.strerror or exc}"
    return ""


def _hides_its_targets(folder: Path) -> bool:
    """Return whether a live run has failed to name its targets. Raises ``OSError``."""
    try:
        (folder / SOCKET_NAME).lstat()  # exited_cleanly would pass over another account's run
        if is_pass(folder) or read_run(folder).started:
            return False
    except (FileNotFoundError, NotADirectoryError):
        return False
    # A run that has yet to claim has its request. One that cannot write its record removes it.
    is_starting = (folder / REQUEST_NAME).exists() and not (folder / _CLAIM_NAME).exists()
    # The claim is read after that test, since an apply without the lock may make it at any moment.
    return not is_starting and _read_claim(folder) is None and is_listening(folder)


def _read_claim(folder: Path) -> _Claim | None:
    try:
        return msgspec.json.decode((folder / _CLAIM_NAME).read_bytes(), type=_Claim)
    except (OSError, UnicodeDecodeError, msgspec.DecodeError):
        return None


def done_targets(run: PastRun) -> set[str]:
    """Return the targets that a live run is done with. A rollout may return to any, for a soak."""
    if run.started is not None and run.started.rollout is None:
        return {event.target for event in finished_targets(RecordReader(run.record))}
    return set()


def finished_targets(reader: RecordReader) -> list[TargetFinished]:
    """Return the ends of the targets in the part of a record that has not been read yet."""
    with suppress(OSError):
        lines = reader.new_lines()
        ends = (decode(line) for line in lines if line.startswith(b'{"type":"target_finished"'))
        return [event for event in ends if isinstance(event, TargetFinished)]
    return []


def without_released(active_runs: Sequence[ActiveRun]) -> list[ActiveRun]:
    """Narrow the runs to the shared targets that they hold."""
    return [
        active._replace(targets=held) for active in active_runs if (held := _Hold(active).targets())
    ]


class _Hold:
    """Follows which of the shared targets another run holds."""

    def __init__(self, active: ActiveRun) -> None:
        self.active = active
        self._started = active.run.started
        self._reader = RecordReader(active.run.record)
        self._unfinished = set(active.targets)

    def targets(self) -> list[str]:
        folder = self.active.run.folder
        with suppress(OSError):
            self._started = self._started or read_run(folder).started
        if self._started is not None and self._started.rollout is None:  # see done_targets
            self._unfinished -= {event.target for event in finished_targets(self._reader)}
        return sorted(name for name in self._unfinished if not _release_mark(folder, name).exists())

    def is_in_the_way(self, *, to_its_end: bool) -> bool:
        """Waiting ``to_its_end`` does not apply to a run that itself waits for offline targets."""
        folder = self.active.run.folder
        must_end = to_its_end and not (folder / _RELEASED_NAME).exists()
        return (must_end or bool(self.targets())) and is_listening(folder)


def _release_mark(folder: Path, target: str) -> Path:
    return folder / _RELEASED_NAME / hashlib.sha256(target.encode()).hexdigest()[:32]


@contextmanager
def _claims_lock(folder: Path) -> Generator[None]:
    with ExitStack() as stack:
        with suppress(OSError):  # some network file systems cannot lock a directory
            stack.enter_context(file_lock(folder.parent))
        yield
