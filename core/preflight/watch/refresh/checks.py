"""Run one machine's health checks so that nothing else notices.

Like a pass of ``watch``, the run makes no other wait, and withdraws when an apply works on its
target. The verdict goes into the target's history, and then the record is removed.
"""

from __future__ import annotations

import asyncio
import shutil
import time
from contextlib import suppress
from pathlib import Path

from preflight.engine.lifecycle import Engine
from preflight.records.run_folders import REFRESH_PREFIX, is_pass, mark_as_pass, runs_folder
from preflight.run.link.protocol import is_listening
from preflight.watch.applies import Applies

_POLL_S = 0.25
_ABANDONED_AFTER_S = 600


async def run_unnoticed(engine: Engine, target: str, applies: Applies) -> None:
    try:
        mark_as_pass(engine.folder)
        async with engine:
            run = asyncio.create_task(engine.run())
            try:
                while not run.done() and target not in applies.busy:
                    await asyncio.wait([run], timeout=_POLL_S)
                    applies.update()
            finally:
                if not run.done():  # only a run's control stops the scripts on the target
                    engine.control.cancel(target, "operator")
                await asyncio.shield(run)
    finally:
        shutil.rmtree(engine.folder, ignore_errors=True)


def remove_abandoned_records(project: Path) -> None:
    """Remove the records of refreshes that were killed."""
    for folder in runs_folder(project).glob(f"{REFRESH_PREFIX}*"):
        with suppress(OSError):
            is_old = time.time() - folder.stat().st_mtime > _ABANDONED_AFTER_S
            if is_old and is_pass(folder) and not is_listening(folder):
                shutil.rmtree(folder)
