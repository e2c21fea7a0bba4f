"""The expensive tests of ``../test_control.py``."""

from __future__ import annotations

import asyncio
from contextlib import suppress

from preflight.system.cancellation import run_shielded
from tests.support.loop import in_loop
from tests.support.waiting import advance_clock, wait_forever, yield_to_loop


@in_loop
async def test_event_loop_stall_does_not_use_up_the_cleanup_timeout() -> None:
    """The cleanup may have its own timeout, which then expires in the same loop iteration."""

    async def clean_up() -> str:
        with suppress(TimeoutError):
            async with asyncio.timeout(2):
                await wait_forever()
        return "clean"

    cleaning = asyncio.ensure_future(run_shielded(clean_up(), within_s=3))
    await yield_to_loop()
    await advance_clock(60)
    assert await cleaning == "clean"
