"""What the pool shares between its workers."""

import asyncio
from unittest.mock import Mock

from msgspec.structs import replace

from preflight.engine.workers import messages
from preflight.engine.workers.pool import WorkerPool, WorkerSpec
from preflight.events import Counts, Diagnostic, TargetFinished
from preflight.run.sudo.messages import SudoNeed, SudoReply
from tests.support.runner_harness import RunnerHarness, task


class QueueChannel:
    def __init__(self):
        self.sent, self.output = asyncio.Queue(), asyncio.Queue()
        self.receive = self.output.get

    def send(self, data):
        if data:
            self.sent.put_nowait(messages.decode_to_worker(data))

    def say(self, message):
        self.output.put_nowait(messages.encode(message))

    async def pump(self):
        pass

    async def close(self):
        self.output.put_nowait(b"")
        return "exited"


def pool_of_two(harness, **fields):
    channels = QueueChannel(), QueueChannel()
    specs = [WorkerSpec(channel, b"", "ab", **fields) for channel in channels]
    return WorkerPool(specs, harness.context), *channels


async def test_notices_show_once_and_secrets_reach_all_workers():
    harness = RunnerHarness([task("a")])
    pool, first, second = pool_of_two(harness)
    async with pool:
        for channel in (first, second):
            channel.say(messages.Notice(event=Diagnostic(level="info", summary="a new key")))
        first.say(messages.Hide(secret="derived"))
    assert second.sent.get_nowait() == messages.Hide(secret="derived")
    assert len(harness.recorder.of(Diagnostic)) == 1


async def test_later_health_checks_go_to_the_worker_that_knows_the_earlier_ones():
    harness = RunnerHarness([task("a")])
    pool, first, second = pool_of_two(harness)
    plan = replace(harness.plans[0], health=[task("alive")])
    plans = [replace(plan, host=replace(plan.host, name=name)) for name in "ab"]
    runs = [pool.create_run(plan, harness.context) for plan in plans]
    async with pool, asyncio.timeout(30):
        running = asyncio.gather(*(run.run(None, None) for run in runs))
        for channel in (first, second):
            assert isinstance(await channel.sent.get(), messages.Plan)
            begin = await channel.sent.get()
            channel.say(TargetFinished(target=begin.target, status="ok", counts=Counts()))
        await running
        checking = asyncio.create_task(runs[1].check_health())
        assert await second.sent.get() == messages.CheckHealth(target="b")
        second.say(messages.HealthDone(target="b"))
        await checking


async def test_clusters_worker_learns_no_secret_of_another():
    pool, first, second = pool_of_two(RunnerHarness([task("a")]), own_secrets={})
    async with pool:
        first.say(messages.Hide(secret="derived"))
    assert second.sent.empty()


async def test_no_secret_or_typed_password_goes_to_a_refused_worker():
    harness = RunnerHarness([task("a")])
    harness.context.sudo.operator = operator = Mock()
    pool, first, _ = pool_of_two(harness, own_secrets={}, refusal="it is unencrypted")
    async with pool:
        first.say(messages.ReadSecret(name="computed"))
        first.say(SudoNeed("a", "admin"))
    assert first.sent.get_nowait() == messages.SecretValue(error="it is unencrypted")
    assert first.sent.get_nowait() == SudoReply("a")
    operator.need.assert_not_called()
