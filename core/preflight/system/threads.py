"""Run long blocking work, such as hashing or a transfer, in a thread that a cancel can stop.

Python cannot interrupt a thread, so the work calls :func:`stop_if_cancelled` between its steps. A
short call that needs no such steps can use ``asyncio.to_thread``.
"""

from __future__ import annotations

import asyncio
import os
import threading
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from contextvars import ContextVar, copy_context
from typing import TypeVar

from preflight.system.cancellation import run_shielded

T = TypeVar("T")

_CLEANUP_S = 3.0  # for a thread to finish its current step
_POLL_S = 0.001

_cancelled: ContextVar[threading.Event] = ContextVar("cancelled")


async def run_in_thread(
    work: Callable[[], T], *, abandon_on_cancel: bool = True, before_fork: bool = False
) -> T:
    """Return the result of ``work``. Its thread never delays the program's exit.

    A cancel returns at once. Without ``abandon_on_cancel``, it first gives the work a few seconds
    to stop and clean up. A thread outlives its result for a moment, and a process with threads
    cannot fork. So with ``before_fork``, this also waits until Linux no longer lists the thread.
    """
    cancelled, outcome, ended = threading.Event(), Future[T](), Future[None]()
    ended.set_running_or_notify_cancel()  # a cancelled waiter must not cancel this future

    def run() -> None:
        _cancelled.set(cancelled)
        try:
            outcome.set_result(work())
        except BaseException as exc:
            outcome.set_exception(exc)
        ended.set_result(None)

    async def wait_for_end() -> None:
        await asyncio.wrap_future(ended)

    thread = threading.Thread(target=copy_context().run, args=(run,), daemon=True)
    thread.start()
    try:
        await wait_for_end()
    except asyncio.CancelledError:
        cancelled.set()
        if not abandon_on_cancel:
            with suppress(TimeoutError):
                await run_shielded(wait_for_end(), within_s=_CLEANUP_S)
        raise
    while before_fork and _is_listed(thread):  # noqa: ASYNC110  # join() returns earlier than this
        await asyncio.sleep(_POLL_S)
    return outcome.result()


def _is_listed(thread: threading.Thread) -> bool:
    return os.path.exists(f"/proc/self/task/{thread.native_id}")


def stop_if_cancelled() -> None:
    """End the work of :func:`run_in_thread` if its caller was cancelled. Elsewhere, do nothing."""
    if (cancelled := _cancelled.get(None)) and cancelled.is_set():
        raise asyncio.CancelledError
