"""The expensive tests of ``../ci/test_loops.py``."""

from __future__ import annotations

import msgspec
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from preflight.events import Basis
from preflight.history.evidence import Ledger, Run
from tests.unit.preflight.run.task.ci.test_loops import (
    BatchModule,
    MixedModule,
    entries,
    mixed_items,
    run,
    run_async,
    spec,
)


class UnbatchedPlugin(BatchModule):
    async def verify_items(self, windows_of, ctx, options):
        pass

    async def batching(self, ctx):
        return "none"


KINDS = st.sampled_from(["ok", "change", "check fails", "apply fails"])


@settings(max_examples=40, deadline=None)
@given(kinds=st.lists(KINDS, max_size=12), dry_run=st.booleans(), ignore=st.booleans())
def test_batches_and_single_items_give_the_same_outcomes(
    kinds: list[str], dry_run: bool, ignore: bool
) -> None:
    individual = run(
        UnbatchedPlugin(), spec(entries(*kinds), ignore_errors=ignore), dry_run=dry_run
    )
    batched = run(BatchModule(), spec(entries(*kinds), ignore_errors=ignore), dry_run=dry_run)
    assert individual.items == batched.items
    assert individual.code == batched.code
    assert (individual.task.status, individual.task.error) == (
        batched.task.status,
        batched.task.error,
    )


@pytest.mark.parametrize(("changes", "calls"), [([], 1), ([0], 3), (range(100), 2)])
def test_plugin_loop_takes_few_calls(changes, calls) -> None:
    module = BatchModule()
    run(module, spec(entries(*("change" if n in changes else "ok" for n in range(100)))))
    assert len(module.batches) == calls
    assert sum(line.startswith("check") for line in module.log) < 200


@pytest.mark.parametrize("ignore_errors", [False, True])
@pytest.mark.parametrize("first", ["ok", "changes"])
@pytest.mark.parametrize(
    "second", ["ok", "changes", "check fails", "apply fails", "cannot tell", "refused"]
)
async def test_a_loop_is_in_order_only_if_every_item_is(first, second, ignore_errors) -> None:
    task = spec(mixed_items(first, second), ignore_errors=ignore_errors)
    finished = (await run_async(MixedModule(), task)).task
    ledger = Ledger()
    event = msgspec.structs.replace(finished, basis=Basis(task="t", login="pc"))
    ledger.finish_task(Run("run", "apply", "site.yml", frozenset(), {}), event)
    (entry,) = ledger.evidence.values()
    assert (not entry.differs and entry.incomplete is None) == (second in ("ok", "changes"))
