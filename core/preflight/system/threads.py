"""Run long blocking work, such as hashing or a transfer, in a thread that a cancel can stop.

Python cannot interrupt a thread, so the work calls :func:`stop_if_cancelled` between its steps. A
short call that needs no such steps can use ``asyncio.to_thread``, or :func:`run_briefly` if a share
that has gone away could make it hang.
"""

from __future__ import annotations

import asyncio
import os
import queue
import sys
import threading
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from contextvars import ContextVar, copy_context
from functools import partial
from typing import TypeVar

from preflight.system.cancellation import run_shielded

T = TypeVar("T")

_CLEANUP_S = 3.0  # for a thread to finish its current step
_POLL_S = 0.001
_IDLE_S = 0.5  # until an unused thread of run_briefly ends

_cancelled: ContextVar[threading.Event] = ContextVar("cancelled")
_brief_jobs = queue.SimpleQueue[Callable[[], None]]()
_idle_threads = threading.Semaphore(0)  # those that no job in the queue counts on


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


async def run_briefly(work: Callable[[], T]) -> T:
    """Return the result of short ``work``, from a thread that is used again, which costs less.

    Unlike with ``asyncio.to_thread``, work that hangs delays neither other work nor the program's
    exit. A cancel returns at once, and the work is not told.
    """
    loop = asyncio.get_running_loop()
    outcome: asyncio.Future[T] = loop.create_future()

    def deliver(report: Callable[[], None]) -> None:
        if not outcome.cancelled():
            report()

    def run() -> None:
        try:
            report = partial(outcome.set_result, work())
        except BaseException as exc:
            report = partial(outcome.set_exception, exc)
        _idle_threads.release()  # first, so that the caller's next job finds this thread
        with suppress(RuntimeError):  # the loop has closed
            loop.call_soon_threadsafe(deliver, report)

    if not _idle_threads.acquire(blocking=False):
        threading.Thread(target=_serve_brief_jobs, daemon=True).start()
    _brief_jobs.put(run)
    return await outcome


def _serve_brief_jobs() -> None:
    while True:
        try:
            _brief_jobs.get(timeout=_IDLE_S)()
        except queue.Empty:
            if _idle_threads.acquire(blocking=False):  # otherwise, a job is on its way
                return


def _forget_idle_threads() -> None:
    """A forked child has none of its parent's threads."""
    global _brief_jobs, _idle_threads
    _brief_jobs, _idle_threads = queue.SimpleQueue[Callable[[], None]](), threading.Semaphore(0)


if sys.platform != "win32":
    os.register_at_fork(after_in_child=_forget_idle_threads)


def _is_listed(thread: threading.Thread) -> bool:
    return os.path.exists(f"/proc/self/task/{thread.native_id}")


def stop_if_cancelled() -> None:
    """End the work of :func:`run_in_thread` if its caller was cancelled. Elsewhere, do nothing."""
    if (cancelled := _cancelled.get(None)) and cancelled.is_set():
        raise asyncio.CancelledError
