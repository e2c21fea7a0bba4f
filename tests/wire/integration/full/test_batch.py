"""The expensive tests of ``../test_batch.py``."""

from __future__ import annotations

import asyncio
from pathlib import Path

from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from preflight.events import Phase
from tests.support.plugin_harness import PluginHarness
from tests.wire.integration.helpers import outcomes_by_index, run_items, write_sdk_plugin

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
