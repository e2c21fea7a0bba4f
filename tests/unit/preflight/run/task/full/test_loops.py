"""The expensive tests of ``../ci/test_loops.py``."""

from __future__ import annotations

from hypothesis import given, settings
from hypothesis import strategies as st

from tests.unit.preflight.run.task.ci.test_loops import BatchModule, entries, run, spec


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
