"""Resource locks exclude the right tasks and survive cancellation."""

import asyncio
import os
import subprocess
import sys
from itertools import product
from random import Random

import pytest

from preflight.interfaces.effects import Touch, overlaps
from preflight.interfaces.resources import path_resource
from preflight.run.task import locks
from preflight.run.task.locks import lock_resources
from tests.support.lock_probe import LOCKS_BETWEEN_PROCESSES
from tests.support.waiting import yield_to_loop

MACHINE = f"kiosk {os.getpid()}"  # the lock file is shared with other test processes


async def acquire(machine, *resources):
    async with lock_resources(machine, resources, print) as contended:
        return contended


async def test_only_the_same_resource_on_the_same_machine_waits():
    async with lock_resources(MACHINE, [("service", "a")], print):
        assert not await acquire(f"other {MACHINE}", ("service", "a"))
        assert not await acquire(MACHINE, ("service", "b"))
        waiter = asyncio.create_task(acquire(MACHINE, ("service", "a")))
        await yield_to_loop()
        assert not waiter.done()
    assert await waiter


async def test_cancelled_waiter_leaves_no_lock_behind():
    resources = [("user", name) for name in "abc"]
    for busy in resources:
        async with lock_resources(MACHINE, [busy], print):
            waiter = asyncio.create_task(acquire(MACHINE, *resources))
            await yield_to_loop()
            waiter.cancel()
            await asyncio.wait([waiter])
        assert not await acquire(MACHINE, *resources)


def random_resources(random):
    paths = ("/".join(random.choices("ab", k=random.randint(1, 3))) for _ in range(2))
    return [path_resource(f"/{path}") for path in paths]


def overlap(first, second):
    """Apply the rule to two changes, in either order."""
    pairs = product(*([Touch("edits", each) for each in side] for side in (first, second)))
    return any(overlaps(one, other) or overlaps(other, one) for one, other in pairs)


async def test_a_lock_waits_exactly_if_the_changes_overlap():
    paths = ["/", "/srv", "/srv/a", "/srv/a/x", "/srv/ab", "/opt/a"]
    resources = [*map(path_resource, paths), ("service", "srv"), ("accounts",)]
    for held, wanted in product(resources, repeat=2):
        async with lock_resources(MACHINE, [held], print):
            waiter = asyncio.create_task(acquire(MACHINE, wanted))
            await asyncio.sleep(0)  # its first attempt
            assert waiter.done() is not overlap([held], [wanted]), (held, wanted)
            waiter.cancel()
            await asyncio.wait([waiter])


@pytest.mark.parametrize("seed", range(5))
async def test_overlapping_tasks_exclude_each_other_and_all_finish(seed, monkeypatch):
    monkeypatch.setattr(locks, "_POLL_S", 0)
    random, running, waited = Random(seed), {}, []

    async def change(name, resources):
        async with lock_resources(MACHINE, resources, print) as had_to_wait:
            assert not any(overlap(resources, other) for other in running.values())
            running[name] = resources
            waited.append(had_to_wait)
            for _ in range(random.randint(1, 3)):
                await asyncio.sleep(0)
            del running[name]

    async with asyncio.timeout(60):
        await asyncio.gather(*(change(name, random_resources(random)) for name in range(30)))
    assert any(waited)
    assert not await acquire(MACHINE, path_resource("/"))


async def test_a_waiting_task_holds_nothing():
    file, service = path_resource("/srv/a"), ("service", "a")
    for busy, free in ((file, service), (service, file)):
        async with lock_resources(MACHINE, [busy], print):
            waiter = asyncio.create_task(acquire(MACHINE, file, service))
            await yield_to_loop()
            assert not await acquire(MACHINE, free)
        assert await waiter


def test_other_processes_follow_the_same_rule():
    finished = subprocess.run([sys.executable, "-c", LOCKS_BETWEEN_PROCESSES], check=False)
    assert finished.returncode == 0
