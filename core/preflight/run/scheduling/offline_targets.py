"""Keep trying to connect to a target that is offline (``--wait-for-targets``).

A machine that has just come online may still be booting. If it rejects the login, it gets a second
attempt within a minute. One that another run holds counts as still offline.
"""

from __future__ import annotations

import asyncio
import random
import time
from collections.abc import Awaitable, Callable
from typing import Literal

from preflight.errors import TargetOfflineError, TargetUnreachable
from preflight.events import Event, TargetWaiting
from preflight.interfaces.target import Target
from preflight.run.context import Waiting
from preflight.run.scheduling.limiter import Slot

FIRST_DELAY_S = 1.0
MAX_DELAY_S = 30.0


async def connect_when_online(
    target: Target,
    slot: Slot,
    deadline: float,
    emit: Callable[[Event], None],
    admit: Callable[[Literal["offline", "online"]], Awaitable[bool]],
    waiting: Waiting | None = None,
) -> None:
    """Enter ``target``, retrying without a slot until the monotonic ``deadline``.

    Only the connection is retried, so no task can run twice. ``admit`` lets a rollout take
    another target meanwhile, and hold this one for a later wave.
    """
    try:
        async with slot.connecting():
            await target.__aenter__()
        return
    except TargetOfflineError as exc:
        remaining_ms = round((deadline - time.monotonic()) * 1000)
        if remaining_ms <= 0 or not await admit("offline"):
            raise
        if waiting is not None:
            await waiting.release(target.name)
        emit(TargetWaiting(target=target.name, reason=exc.message, remaining_ms=remaining_ms))
    async with slot.released():
        await _retry(target, deadline, waiting)
        await admit("online")


async def _retry(target: Target, deadline: float, waiting: Waiting | None) -> None:
    delay_s = FIRST_DELAY_S
    was_rejected = False
    while True:
        # The jitter spreads out the attempts of a large fleet.
        await asyncio.sleep(min(delay_s * random.uniform(0.8, 1), deadline - time.monotonic()))
        try:
            await target.__aenter__()
            if waiting is not None and (holder := await waiting.claim(target.name)):
                # What this login has found will be outdated when that run is done.
                await target.__aexit__(None, None, None)
                raise TargetOfflineError(f"it came online, but run {holder} was using it")
            return
        except TargetOfflineError as exc:
            if time.monotonic() >= deadline:
                # The class says why, which the report needs.
                raise type(exc)(f"still offline after waiting: {exc.message}") from exc
            delay_s = min(delay_s * 1.5, MAX_DELAY_S)
        except TargetUnreachable:
            # A booting machine may refuse logins. More than one retry could lock the account.
            if was_rejected or time.monotonic() >= deadline:
                raise
            was_rejected, delay_s = True, 2 * MAX_DELAY_S
