"""Detect other runs of the project that are using the same targets.

A run counts while its socket listens. Its ``run_started`` names its targets, and until then its
*claim* does. Runs with ``--if-busy wait`` or ``leave`` look and claim under one lock. A plain apply
yields to nobody, so it claims without the lock.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Generator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

import msgspec

from preflight.events import TargetFinished, decode
from preflight.records.run_folders import PastRun, RecordReader, is_pass, list_runs, read_run
from preflight.request import REQUEST_NAME
from preflight.run.link.protocol import SOCKET_NAME, exited_cleanly, is_listening
from preflight.system.atomic import atomic_write
from preflight.system.locks import file_lock
from preflight.warnings import NamedWarning, Warn

_CLAIM_NAME = "claim.json"


class _Claim(msgspec.Struct):
    """Stands in for the ``run_started`` of a run that is about to emit it."""

    mode: str
    targets: list[str]


class ActiveRun(NamedTuple):
    """A run in progress, and the targets it shares with the current run."""

    run: PastRun
    targets: Sequence[str]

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
        shared = sorted(set(targets).intersection(claim.targets))
        harmless = dry_run and claim.mode == "check"
        if shared and not harmless and is_listening(run.folder):
            active_runs.append(ActiveRun(run, shared))
    return active_runs


def claim_for_plain_apply(folder: Path, targets: Collection[str]) -> None:
    """Make a new run visible at once. Its socket must be listening already."""
    with suppress(OSError):  # a run goes on with a full disk
        _write_claim(folder, targets, dry_run=False)


@contextmanager
def claiming(
    folder: Path, targets: Collection[str], *, dry_run: bool, warn: Callable[[NamedWarning], None]
) -> Generator[None]:
    """Let a new run look for others in the block, then make it visible unless the block raises.

    One lock covers both steps, so of two runs that start together, exactly one sees the other.
    The run's socket must be listening already, or it would count as dead. If either step
    is incomplete, the run gets a warning and goes on.
    """
    with ExitStack() as stack:
        with suppress(OSError):  # some network file systems cannot lock a directory
            stack.enter_context(file_lock(folder.parent))
        yield
        try:
            _write_claim(folder, targets, dry_run=dry_run)
        except OSError as exc:
            problem = f"cannot write to {folder.parent}: {exc.strerror or exc}"
        else:
            problem = _unreadable_claim(folder)
    if problem:
        text = f"going on, although another run may be using these targets: {problem}"
        warn(NamedWarning(Warn.TARGET_BUSY, text, is_advisory=True))


def _write_claim(folder: Path, targets: Collection[str], *, dry_run: bool) -> None:
    claim = _Claim("check" if dry_run else "apply", sorted(targets))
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
    # The claim is read after that test, since a plain apply may make it at any moment.
    return not is_starting and _read_claim(folder) is None and is_listening(folder)


def _read_claim(folder: Path) -> _Claim | None:
    try:
        return msgspec.json.decode((folder / _CLAIM_NAME).read_bytes(), type=_Claim)
    except (OSError, UnicodeDecodeError, msgspec.DecodeError):
        return None


def released_targets(run: PastRun) -> set[str]:
    """Return the targets that a live run is done with. A rollout may return to any, for a soak."""
    if run.started is not None and run.started.rollout is None:
        with suppress(OSError):
            lines = RecordReader(run.record).new_lines()
            ends = (decode(line) for line in lines if line.startswith(b'{"type":"target_finished"'))
            return {event.target for event in ends if isinstance(event, TargetFinished)}
    return set()


def without_released(active_runs: Sequence[ActiveRun]) -> list[ActiveRun]:
    """Narrow the runs to the shared targets that they are not done with."""
    return [
        ActiveRun(run, busy)
        for run, shared in active_runs
        if (busy := sorted(set(shared) - released_targets(run)))
    ]


async def wait_for_runs(active_runs: Sequence[ActiveRun]) -> None:
    """Wait until all the runs have finished or died."""
    from preflight.run.link.client import LinkClient, LinkError

    for active in active_runs:
        try:
            link = await LinkClient.connect(active.run.folder)
        except LinkError:
            continue
        try:
            async for _ in link.batches():
                pass
        finally:
            await link.close()
        # A killed engine may close its connections before its listening socket.
        while is_listening(active.run.folder):  # noqa: ASYNC110  # there is no event to await
            await asyncio.sleep(0.05)
