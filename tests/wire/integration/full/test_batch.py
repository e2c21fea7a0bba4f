"""The expensive tests of ``../test_batch.py``."""

from __future__ import annotations

import asyncio
import signal
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from preflight.control import Stopped
from preflight.errors import Reason
from preflight.events import Phase, PluginSpawned
from preflight.interfaces.module import ItemResult
from preflight.plugins.launch import RunData
from tests.support.fake_plugin import (
    after_handshake,
    answer,
    eof,
    frame,
    kill,
    read,
    write,
    write_fake_plugin,
)
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.wire.integration.helpers import (
    notes,
    outcomes_by_index,
    run_items,
    run_items_into,
    with_run,
    write_sdk_plugin,
)
from tests.wire.integration.test_batch import BATCH, THIRD_ITEM_HOOK

CALLS = """
def configure(self, ctx, config):
    note(f"configure {ctx.run.id} {config}")

def check(self, ctx, args, handle):
    if args["n"] == 49:
        os.kill(os.getpid(), signal.SIGKILL)
    assert (ctx.run.id, ctx.config, "url" in args) == ("r1", {"url": "u"}, False)
    return CheckResult(False)

def apply(self, ctx, args, handle):
    return ApplyResult()
"""

MIXED_OUTCOMES = """
def check(self, ctx, args, handle):
    handle.output(f"line {args['n']}")
    match args["kind"]:
        case "raise": raise OSError("disk")
        case "fail": return CheckResult(False, error=f"no {args['n']}")
        case "ok": return CheckResult(False, args["common"])
        case "op": return CheckResult(handle.run_command("exit 3").exit_code == 3, "op")
        case "bad op": handle.get_file("/no/such")
        case "exit": sys.exit(7)
    args["nested"].append(1)
    return CheckResult(True, str(args["nested"]))

def apply(self, ctx, args, handle):
    result = self.check(ctx, args, handle)
    return ApplyResult(result.message, error=result.error)
"""
KINDS = ("ok", "need", "raise", "fail", "op", "bad op", "exit")


@settings(
    max_examples=6,
    deadline=None,
    suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow],
)
@given(
    kinds=st.lists(st.sampled_from(KINDS), min_size=1, max_size=12),
    concurrency=st.sampled_from([1, 3]),
    method=st.sampled_from(["check", "apply"]),
)
def test_batch_gives_the_same_outcomes_as_its_items_one_by_one(
    tmp_path: Path, kinds: list[str], concurrency: int, method: Phase
) -> None:
    plugin = write_sdk_plugin(tmp_path, MIXED_OUTCOMES)
    args: list[dict[str, object]] = [
        {"kind": kind, "n": n, "common": "c", "nested": [0]} for n, kind in enumerate(kinds)
    ]
    shared = frozenset({"common", "nested"})

    async def both() -> None:
        seen: list[object] = []
        for batches in (True, False):
            harness = PluginHarness()
            async with harness.open() as pool:
                async with harness.control.scope("box/zero") as scope:
                    session = await pool.session(plugin, harness.context(scope))
                assert session.supports_batches
                session.supports_batches = batches
                results = await run_items(
                    harness, plugin, method, args, concurrency=concurrency, shared=shared
                )
            seen.append((outcomes_by_index(results), sorted(harness.lines)))
        assert seen[0] == seen[1]

    asyncio.run(both())


@in_loop
async def test_repeated_crashes_stop_restarts(tmp_path: Path) -> None:
    crashes = "os.kill(os.getpid(), signal.SIGKILL)"
    body = (
        f"def check(self, ctx, args, handle): {crashes}\ndef apply(self, ctx, args, handle): pass"
    )
    plugin = write_sdk_plugin(tmp_path, body)
    harness = PluginHarness()
    async with harness.open():
        results = await run_items(harness, plugin, "check", [{"n": n} for n in range(9)])
    reasons = [entry.failure.reason for entry in results if entry.failure is not None]
    assert reasons == [Reason.PLUGIN_CRASHED] * 9
    assert len(harness.of(PluginSpawned)) == 4  # one for the batch, then three for single items


@pytest.mark.parametrize("hook", ["ctx.wait(300); ctx.raise_if_cancelled()", "time.sleep(60)"])
@in_loop
async def test_cancel_in_the_middle_keeps_every_finished_item(tmp_path: Path, hook: str) -> None:
    plugin = write_sdk_plugin(
        tmp_path, THIRD_ITEM_HOOK.format(hook=f"handle.output('started'); {hook}")
    )
    harness = PluginHarness(cancel_grace=0.2 if "sleep" in hook else 60)
    harness.on_line = lambda line: (
        line == "started" and harness.control.cancel("box/one", by="operator")
    )
    answers: list[ItemResult] = []
    async with harness.open():
        with pytest.raises(Stopped):
            await run_items_into(answers, harness, plugin, "apply", [{"n": n} for n in range(5)])
    assert [entry.index for entry in answers if entry.failure is None] == [0, 1]
    assert notes(plugin) == ["0", "1", "2"]


@in_loop
async def test_concurrent_calls_are_serialized(tmp_path: Path) -> None:
    operations = "return {}(True, handle.run_command(f\"echo {{args['n']}}\").stdout)"
    body = f"""
    def check(self, ctx, args, handle):
        {operations.format("CheckResult")}

    def apply(self, ctx, args, handle):
        pass
    """
    plugin = write_sdk_plugin(tmp_path, body)
    harness = PluginHarness()
    async with harness.open(), asyncio.TaskGroup() as group:
        results = [group.create_task(harness.check(plugin, f"t{n}", n=n)) for n in range(5)]
    assert [entry.result().message for entry in results] == [f"{n}\n" for n in range(5)]
    assert len(harness.of(PluginSpawned)) == 1


@in_loop
async def test_unsolicited_results_are_rate_limited(tmp_path: Path) -> None:
    unknown_results = [{"index": 7 + n, "needs_change": True} for n in range(1000)]
    progress = frame({"method": "progress", "params": {"id": 2, "results": unknown_results}})
    responses = answer(2, results=[{"index": 0, "needs_change": False}])
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(progress * 10 + responses), eof(), handshake=BATCH)
    )
    harness = PluginHarness()
    async with harness.open():
        (entry,) = await run_items(harness, plugin, "check", [{}])
    assert entry.failure is None
    warned = harness.warnings("protocol_violation")
    assert len(warned) == 6
    assert "item 7, which was not in the batch" in warned[0]
    assert warned[-1].startswith("10000 times in total")


@in_loop
async def test_run_data_is_sent_once_to_each_process(tmp_path: Path) -> None:
    plugin = write_sdk_plugin(tmp_path, CALLS)
    harness = with_run(PluginHarness(), RunData(id="r1"), {"url": "u"})
    async with harness.open():
        failed = 0
        for number in range(100):
            results = await run_items(harness, plugin, "check", [{"n": number}])
            failed += results[0].failure is not None
    assert failed == 1
    assert notes(plugin) == ["configure r1 {'url': 'u'}"] * 2


@in_loop
async def test_next_batch_works_after_a_kill(tmp_path: Path) -> None:
    first = after_handshake(read(), kill(signal.SIGKILL), handshake=BATCH)
    plugin = write_fake_plugin(tmp_path, *first)
    harness = PluginHarness()
    async with harness.open():
        results = await run_items(harness, plugin, "check", [{}, {}])
    assert [entry.failure and entry.failure.reason for entry in results] == [
        Reason.PLUGIN_CRASHED
    ] * 2
