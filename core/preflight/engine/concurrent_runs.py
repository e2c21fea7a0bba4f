"""Detect other runs of the project that are using the same targets."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Sequence
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

from preflight.events import TargetFinished, decode
from preflight.records.run_folders import PastRun, RecordReader, is_pass, list_runs
from preflight.run.link.client import LinkClient, LinkError
from preflight.run.link.protocol import exited_cleanly, is_listening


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


def find_active_runs(project: Path, targets: Collection[str], *, dry_run: bool) -> list[ActiveRun]:
    """Return the live runs that share a target with this one. Two dry runs never conflict.

    A pass of ``watch`` does not count either: it gives way.
    """
    active_runs: list[ActiveRun] = []
    for run in list_runs(project, include=lambda folder: not exited_cleanly(folder)):
        if run.started is None or run.finished is not None or is_pass(run.folder):
            continue
        shared = sorted(set(targets).intersection(run.started.targets))
        harmless = dry_run and run.started.mode == "check"
        if shared and not harmless and is_listening(run.folder):
            active_runs.append(ActiveRun(run, shared))
    return active_runs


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
