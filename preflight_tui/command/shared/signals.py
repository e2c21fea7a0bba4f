"""Signal handling for commands that run without the console."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
from collections.abc import Callable, Coroutine, Generator
from typing import NoReturn, TypeVar

from preflight.errors import EXIT_CANCELLED
from preflight.system.processes import kill_all
from preflight.system.signals import OTHER_TERMINATION_SIGNALS, add_handler, remove_handler

T = TypeVar("T")


def extra_signals() -> list[signal.Signals]:
    """Return SIGHUP and similar signals, except those that are ignored, as under ``nohup``."""
    return [
        number
        for number in OTHER_TERMINATION_SIGNALS
        if signal.getsignal(number) is not signal.SIG_IGN
    ]


@contextlib.contextmanager
def counted_signals(on_signal: Callable[[int], None]) -> Generator[None]:
    """Call ``on_signal`` in the event loop with the running count of termination signals."""
    loop = asyncio.get_running_loop()
    count = 0

    def handle() -> None:
        nonlocal count
        count += 1
        on_signal(count)

    numbers = [signal.SIGINT, signal.SIGTERM, *extra_signals()]
    for number in numbers:
        add_handler(loop, number, handle)
    try:
        yield
    finally:
        for number in numbers:
            remove_handler(loop, number)


def interrupt_on_termination() -> None:
    """Make termination signals raise ``KeyboardInterrupt``, so that plugins are cleaned up."""
    for number in (signal.SIGTERM, *extra_signals()):
        signal.signal(number, signal.default_int_handler)


def abort() -> NoReturn:
    """Kill all child processes and exit without cleanup."""
    kill_all()
    os._exit(EXIT_CANCELLED)


async def cancel_on_signal(work: Coroutine[object, object, T]) -> T:
    """Await ``work``. The first signal cancels the current task, and the second exits at once."""
    task = asyncio.current_task()

    def on_signal(count: int) -> None:
        if count > 1 or task is None:
            abort()
        task.cancel()

    with counted_signals(on_signal):
        return await work


def run_interruptibly(work: Coroutine[object, object, T]) -> T:
    """Run ``work`` in a new event loop. Raises :class:`KeyboardInterrupt` if it is cancelled."""
    try:
        return asyncio.run(work)
    except asyncio.CancelledError:
        kill_all()  # any process that survived the cleanup
        raise KeyboardInterrupt from None


def run_until_signal(work: Coroutine[object, object, T]) -> T:
    """Run ``work`` in a new event loop.

    The first signal cancels it and then raises :class:`KeyboardInterrupt`. The second exits
    immediately.
    """
    return run_interruptibly(cancel_on_signal(work))
