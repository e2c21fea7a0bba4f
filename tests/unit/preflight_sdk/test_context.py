"""The cancel signal in one process."""

from __future__ import annotations

import threading
from queue import SimpleQueue

import pytest

from preflight_sdk.context import Context
from preflight_sdk.errors import Cancelled


def test_wait_returns_false_on_timeout() -> None:
    ctx = Context()
    assert ctx.wait(0) is False
    assert ctx.wait(-1) is False
    assert ctx.wait(0.001) is False
    ctx.raise_if_cancelled()


def test_cancel_wakes_every_waiter() -> None:
    ctx = Context()
    answers: list[bool] = []
    threads = [threading.Thread(target=lambda: answers.append(ctx.wait(300))) for _ in range(3)]
    threads.append(threading.Thread(target=lambda: answers.append(ctx.wait())))
    for thread in threads:
        thread.start()
    ctx.cancel()
    for thread in threads:
        thread.join()
    assert answers == [True] * 4, "a waiter timed out"


def test_wait_returns_immediately_after_cancel() -> None:
    ctx = Context()
    ctx.cancel()
    ctx.cancel()
    assert ctx.wait(20)
    assert ctx.wait()
    with pytest.raises(Cancelled):
        ctx.raise_if_cancelled()


def test_finished_waits_are_unregistered() -> None:
    ctx = Context()
    for _ in range(100):
        ctx.wait(0)
    assert ctx._wakeups == []  # pyright: ignore[reportPrivateUsage]


def test_raise_if_unnoticed_stops_once_noticed() -> None:
    ctx = Context()
    ctx.raise_if_unnoticed()
    ctx.cancel()
    assert ctx.is_set
    with pytest.raises(Cancelled):
        ctx.raise_if_unnoticed()
    ctx.raise_if_unnoticed()


def test_cancelled_is_not_an_exception_subclass() -> None:
    assert not issubclass(Cancelled, Exception)


def test_capabilities_are_a_set() -> None:
    ctx = Context(3, ["a", "b", "a"])
    assert (ctx.version, ctx.capabilities) == (3, {"a", "b"})
    assert ctx.has_capability("a")
    assert not ctx.has_capability("c")


def test_child_is_cancelled_with_its_parent_but_ends_alone() -> None:
    call = Context(capabilities=["a"], config={"x": 1})
    first, second = call.child(), call.child()
    assert first.has_capability("a")
    assert first.config == {"x": 1}
    first.end()
    assert first.is_set
    assert not call.is_set
    assert not second.is_set
    call.cancel()
    assert second.is_set
    assert call.child().is_set


def test_all_children_are_cancelled_before_any_is_woken() -> None:
    call = Context()
    children = [call.child(), call.child()]
    observed: list[bool] = []

    class Waiter:
        def put(self, _: None) -> None:
            observed.extend(child.is_set for child in children)

    for child in children:
        child.add_wakeup(Waiter())
    call.cancel()
    assert observed == [True] * 4


def test_ending_a_child_wakes_its_waiters() -> None:
    part = Context().child()
    woken: SimpleQueue[None] = SimpleQueue()
    part.add_wakeup(woken)
    part.end()
    woken.get(timeout=1)
    part.add_wakeup(woken)
    woken.get(timeout=1)


def test_a_wait_ends_even_if_its_time_is_up_before_it_begins() -> None:
    """A busy machine can hold a thread up for longer than any short wait."""
    ctx = Context()
    waiter = threading.Thread(target=lambda: [ctx.wait(1e-7) for _ in range(2000)], daemon=True)
    waiter.start()
    waiter.join(30)
    assert not waiter.is_alive()
