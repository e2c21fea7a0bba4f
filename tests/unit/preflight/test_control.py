"""Cancel scopes, cancel outcomes and shielded cleanup."""

from __future__ import annotations

import asyncio

import pytest

from preflight.control import RunControl, Stopped, bind_kill_event, current_kill_event
from preflight.events import CancelFinished, CancelRequested, Event
from preflight.events.bus import Bus
from preflight.system.cancellation import run_shielded, wait_unless
from tests.support.loop import in_loop
from tests.support.waiting import default_timeout, wait_forever, yield_to_loop


class Harness:
    """A run control and the events that it emitted."""

    def __init__(self) -> None:
        self.events: list[Event] = []
        self.now = 0.0
        bus = Bus()
        bus.add_sink(self.events.append)
        self.control = RunControl(bus, clock=lambda: self.now)

    @property
    def finished(self) -> list[tuple[str, str]]:
        return [
            (event.path, event.outcome)
            for event in self.events
            if isinstance(event, CancelFinished)
        ]

    @property
    def requested(self) -> list[tuple[str, bool]]:
        return [
            (event.path, event.kill) for event in self.events if isinstance(event, CancelRequested)
        ]


async def work(harness: Harness, path: str, log: list[str]) -> None:
    async with harness.control.scope(path):
        log.append(path)
        await wait_forever()


async def running(harness: Harness, *paths: str) -> list[asyncio.Task[None]]:
    log: list[str] = []
    tasks = [asyncio.ensure_future(work(harness, path, log)) for path in paths]
    await yield_to_loop()
    assert log == list(paths)
    return tasks


async def outcome(task: asyncio.Task[None]) -> str:
    with pytest.raises(Stopped) as caught:
        await task
    return caught.value.outcome


@in_loop
async def test_a_cancel_covers_its_path_and_descendants() -> None:
    harness = Harness()
    first, second, other = await running(harness, "box/first", "box/second", "boxer/first")
    harness.control.cancel("box", "operator")
    assert [await outcome(first), await outcome(second)] == ["answered", "answered"]
    assert not other.done()
    assert harness.finished == [("box", "answered")]
    harness.control.cancel("", "signal")
    await outcome(other)
    assert harness.requested == [("box", False), ("", False)]


@in_loop
async def test_no_work_starts_below_a_cancelled_path() -> None:
    harness = Harness()
    request = harness.control.cancel("box", "timeout")
    assert harness.finished == [("box", "nothing_running")]
    with pytest.raises(Stopped) as caught:
        await work(harness, "box/first", [])
    assert (caught.value.request, caught.value.outcome) == (request, "nothing_running")
    assert harness.control.request_for("other/first") is None


@in_loop
async def test_cancel_finishes_after_the_last_scope_with_the_worst_outcome() -> None:
    harness = Harness()
    release = asyncio.Event()

    async def killed() -> None:
        async with harness.control.scope("box/second") as scope:
            try:
                await wait_forever()
            except asyncio.CancelledError:
                scope.outcome = "killed"
                await release.wait()
                raise

    (first,) = await running(harness, "box/first")
    second = asyncio.ensure_future(killed())
    await yield_to_loop()
    harness.control.cancel("box", "operator")
    assert await outcome(first) == "answered"
    assert harness.finished == []
    harness.now = 1.5
    release.set()
    assert await outcome(second) == "killed"
    assert harness.finished == [("box", "killed")]
    (event,) = [event for event in harness.events if isinstance(event, CancelFinished)]
    assert (event.elapsed_ms, event.target, event.task) == (1500.0, "box", "")


@in_loop
async def test_unconfirmed_cancel_is_lost() -> None:
    harness = Harness()

    async def unconfirmed() -> None:
        async with harness.control.scope("box/first") as scope:
            scope.is_confirmed = False
            await wait_forever()

    task = asyncio.ensure_future(unconfirmed())
    await yield_to_loop()
    harness.control.cancel("box", "operator")
    assert await outcome(task) == "lost"
    assert harness.finished == [("box", "lost")]


@in_loop
async def test_every_request_that_covers_a_scope_gets_its_outcome() -> None:
    harness = Harness()
    (first,) = await running(harness, "box/first")
    harness.control.cancel("box/first", "timeout")
    harness.control.cancel("", "operator")
    assert await outcome(first) == "answered"
    assert sorted(harness.finished) == [("", "answered"), ("box/first", "answered")]


@in_loop
async def test_oldest_request_wins() -> None:
    harness = Harness()
    own = harness.control.cancel("box/action/first", "timeout")
    harness.now = 1.0
    around = harness.control.cancel("box/action", "operator")
    assert harness.control.request_for("box/action/first") is own
    assert harness.control.request_for("box/action/second") is around
    assert harness.control.request_for("box/act") is None


@in_loop
async def test_large_fleet_can_time_out_at_once() -> None:
    harness = Harness()
    paths = [f"box{number}/first" for number in range(1000)]
    tasks = await running(harness, *paths)
    async with default_timeout():  # a quadratic implementation would take ten minutes
        for path in paths:
            harness.control.cancel(path, "timeout")
        assert {await outcome(task) for task in tasks} == {"answered"}
    assert len(harness.finished) == len(paths)


@in_loop
async def test_repeated_cancel_is_ignored_but_kill_ends_the_grace_period() -> None:
    harness = Harness()
    kills: list[bool] = []

    async def stubborn() -> None:
        async with harness.control.scope("box/first") as scope:
            try:
                await wait_forever()
            except asyncio.CancelledError:
                kills.append(scope.kill.is_set())
                await scope.kill.wait()
                raise

    task = asyncio.ensure_future(stubborn())
    await yield_to_loop()
    for _ in range(3):
        harness.control.cancel("box/first", "operator")
    await yield_to_loop()
    assert kills == [False]
    for _ in range(3):
        harness.control.cancel("box/first", "operator", kill=True)
    await outcome(task)
    assert harness.requested == [("box/first", False), ("box/first", True)]
    assert len(harness.finished) == 1


@in_loop
async def test_kill_after_completion_emits_finished() -> None:
    harness = Harness()
    harness.control.cancel("box", "operator")
    harness.control.cancel("box", "operator", kill=True)
    assert harness.requested == [("box", False), ("box", True)]
    assert len(harness.finished) == 2


@in_loop
async def test_a_body_that_ends_by_itself_has_finished_first() -> None:
    harness = Harness()

    async def body() -> str:
        async with harness.control.scope("box/first"):
            harness.control.cancel("box/first", "operator")  # with nothing awaited afterwards
        await yield_to_loop()
        return "done"

    assert await asyncio.ensure_future(body()) == "done"
    assert harness.finished == [("box/first", "finished_first")]


@in_loop
async def test_error_during_cancellation_propagates() -> None:
    harness = Harness()

    async def body() -> None:
        async with harness.control.scope("box/first"):
            try:
                await wait_forever()
            except asyncio.CancelledError:
                raise KeyError("worse") from None

    task = asyncio.ensure_future(body())
    await yield_to_loop()
    harness.control.cancel("box/first", "operator")
    with pytest.raises(KeyError):
        await task
    assert len(harness.finished) == 1


@pytest.mark.parametrize("before", [True, False])
def test_external_cancel_is_not_swallowed(before: bool) -> None:
    @in_loop
    async def test() -> None:
        harness = Harness()
        (first,) = await running(harness, "box/first")
        if before:
            first.cancel()
        harness.control.cancel("box/first", "operator")
        if not before:
            first.cancel()
        with pytest.raises(asyncio.CancelledError):
            await first
        assert len(harness.finished) == 1

    test()


@in_loop
async def test_external_cancel_passes_through_a_scope() -> None:
    harness = Harness()
    (first,) = await running(harness, "box/first")
    first.cancel()
    with pytest.raises(asyncio.CancelledError):
        await first
    assert harness.events == []


@in_loop
async def test_external_cancel_is_reraised_if_the_body_swallows_it() -> None:
    harness = Harness()

    async def body() -> None:
        async with harness.control.scope("box/first"):
            with pytest.raises(asyncio.CancelledError):
                await wait_forever()

    task = asyncio.ensure_future(body())
    await yield_to_loop()
    harness.control.cancel("box/first", "operator")
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task


@in_loop
async def test_shielded_cleanup_survives_repeated_cancels() -> None:
    release = asyncio.Event()
    log: list[str] = []

    async def clean_up() -> None:
        await release.wait()
        log.append("clean")

    async def body() -> None:
        await run_shielded(clean_up(), within_s=20)
        log.append("never")

    task = asyncio.ensure_future(body())
    for _ in range(3):
        await yield_to_loop()
        task.cancel()
    await yield_to_loop()
    assert not task.done()
    release.set()
    with pytest.raises(asyncio.CancelledError):
        await task
    assert log == ["clean"]


@in_loop
async def test_shielded_cleanup_returns_its_result_or_error() -> None:
    async def good() -> int:
        await yield_to_loop()
        return 7

    async def bad() -> None:
        raise KeyError("bad")

    assert await run_shielded(good(), within_s=20) == 7
    with pytest.raises(KeyError):
        await run_shielded(bad(), within_s=20)


@in_loop
async def test_shielded_cleanup_times_out() -> None:
    with pytest.raises(TimeoutError, match="timed out"):
        await run_shielded(wait_forever(), within_s=0.01)


@in_loop
async def test_cleanup_error_becomes_the_cause_of_the_cancellation() -> None:
    release = asyncio.Event()

    async def bad() -> None:
        await release.wait()
        raise KeyError("bad")

    task = asyncio.ensure_future(run_shielded(bad(), within_s=20))
    await yield_to_loop()
    task.cancel()
    await yield_to_loop()
    release.set()
    with pytest.raises(asyncio.CancelledError):
        await task


@in_loop
async def test_shielded_cleanup_is_cancelled_and_times_out() -> None:
    task = asyncio.ensure_future(run_shielded(wait_forever(), within_s=0.05))
    await yield_to_loop()
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task


@in_loop
async def test_kill_event_is_visible_in_nested_calls() -> None:
    kill, seen = asyncio.Event(), list[asyncio.Event]()

    async def deep() -> None:
        seen.append(current_kill_event())

    with bind_kill_event(kill):
        task = asyncio.ensure_future(deep())
    await task
    assert seen == [kill]
    assert current_kill_event() is not kill
    assert not current_kill_event().is_set()


@in_loop
async def test_wait_unless_ends_on_event_or_result() -> None:
    async def forever() -> bool:
        await wait_forever()
        return True

    event = asyncio.Event()
    waiting = asyncio.ensure_future(wait_unless(event, forever()))
    await yield_to_loop()
    event.set()
    assert await waiting is False
    assert await wait_unless(event, forever()) is False
    assert await wait_unless(asyncio.Event(), asyncio.to_thread(lambda: True)) is True


class FakeWorker:
    """A worker that runs the given paths and records the cancels that it receives."""

    def __init__(self, *paths: str) -> None:
        self._paths = paths
        self.cancels: list[tuple[str, bool]] = []

    def cancel(self, path: str, by: str, *, kill: bool) -> bool:
        self.cancels.append((path, kill))
        return path in self._paths


def test_cancel_finishes_when_all_workers_have_reported() -> None:
    harness, worker_a, worker_b, idle = (
        Harness(),
        FakeWorker("box"),
        FakeWorker("box"),
        FakeWorker(),
    )
    for worker in (worker_a, worker_b, idle):
        harness.control.add_remote(worker)
    harness.control.cancel("box", "operator")
    harness.control.cancel("box", "operator")  # a repeated cancel is not forwarded
    harness.control.report_outcome(worker_a, "box", "killed")
    assert harness.finished == []
    harness.control.report_outcome(worker_b, "box", "answered")
    assert harness.finished == [("box", "killed")]
    assert worker_a.cancels == worker_b.cancels == idle.cancels == [("box", False)]
    harness.control.cancel("box", "operator", kill=True)
    harness.control.remove_remote(worker_b)
    harness.control.report_outcome(worker_a, "box", "answered")
    assert harness.finished == [("box", "killed")] * 2


def test_lost_worker_loses_its_cancel_and_cancels_are_not_echoed() -> None:
    harness, worker_a, worker_b = Harness(), FakeWorker("box/first"), FakeWorker("box/first")
    harness.control.add_remote(worker_a)
    harness.control.add_remote(worker_b)
    harness.control.cancel("box/first", "timeout", source=worker_b)
    assert (worker_a.cancels, worker_b.cancels) == ([("box/first", False)], [])
    harness.control.report_outcome(worker_a, "box/first", "answered")
    harness.control.remove_remote(worker_b)
    assert harness.finished == [("box/first", "lost")]
    assert harness.requested == [("box/first", False)]


def test_close_finishes_all_cancels_and_stops_events() -> None:
    harness, worker_b = Harness(), FakeWorker("box")
    harness.control.add_remote(worker_b)
    harness.control.cancel("box", "operator")
    harness.control.close()
    assert harness.finished == [("box", "nothing_running")]
    harness.control.report_outcome(worker_b, "box", "answered")
    harness.control.cancel("", "signal", kill=True)
    harness.control.remove_remote(worker_b)
    assert harness.finished == [("box", "nothing_running")]
    assert harness.requested == [("box", False)]
