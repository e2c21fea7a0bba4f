"""The rounds of a plugin that takes its changes together."""

import asyncio

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from preflight.errors import ModuleError
from preflight.interfaces.module import Item, ItemResult, LoopOptions
from preflight.plugins.loop import PluginLoop
from tests.support.plugin_harness import PluginHarness


class Settings:
    """The item ``a1`` sets a to 1. ``!1`` always needs a change, and ``?1`` is cancelled."""

    def __init__(self, failures=()):
        self.state = dict.fromkeys("abc", "0")
        self.failures = list(failures)  # an item's index for each of its failing applies
        self.calls, self.results = [], []

    def differs(self, word):
        return word[0] == "!" or self.state.get(word[0]) != word[1]

    async def batching(self, ctx):
        return "together"

    async def run_batch(self, items, method, ctx, report, **_):
        if method == "apply":
            self.calls.append(" ".join(item.args["word"] for item in items))
        for item in items:
            word = item.args["word"]
            if method == "check":
                report(ItemResult(index=item.index, needs_change=self.differs(word)))
            elif word[0] == "?":
                raise asyncio.CancelledError
            elif item.index in self.failures:
                self.failures.remove(item.index)
                report(ItemResult(index=item.index, failure=ModuleError("busy")))
            else:
                self.state[word[0]] = word[1]
                report(ItemResult(index=item.index))

    async def run(self, words, retries=3):
        items = [Item(index, {"word": word}) for index, word in enumerate(words)]
        due = [index for index, word in enumerate(words) if self.differs(word)]
        options = LoopOptions(
            shared=frozenset(),
            concurrency=1,
            retry_delays=[0] * retries,
            on_outdated=lambda index: None,
            started=set(),
        )
        async with (harness := PluginHarness()).open(), harness.control.scope("box/one") as scope:
            loop = PluginLoop(self, harness.context(scope), self.results.append, options)
            await loop.apply(items, due)


@pytest.mark.parametrize(
    ("words", "failures", "calls"),
    [
        ("a1 b0 c1", [], ["a1 c1"]),
        ("a1 b1 a1", [], ["a1 b1"]),
        ("a1 b1 a0 b0", [], ["a1 b1", "a0 b0"]),
        ("a1 a0 !1", [], ["a1 !1", "a0"]),
        ("a1 b1", [0, 1], ["a1 b1", "a1 b1"]),
        ("!1 !2 !3", [0], ["!1 !2 !3", "!1"]),
    ],
)
async def test_items_that_need_a_change_come_together(words, failures, calls):
    await (plugin := Settings(failures)).run(words.split())
    assert plugin.calls == calls
    assert not any(result.failure for result in plugin.results)


@settings(max_examples=150, deadline=None)
@given(
    words=st.lists(st.sampled_from([key + value for key in "ab" for value in "012"]), max_size=8),
    failures=st.lists(st.integers(0, 5), max_size=3),
)
def test_last_item_wins_and_each_is_reported_once(words, failures):
    plugin = Settings(failures)
    expected = plugin.state | dict(words)
    asyncio.run(plugin.run(words))
    assert plugin.state == expected
    assert sorted(result.index for result in plugin.results) == list(range(len(words)))


async def test_retries_end():
    await (plugin := Settings([0] * 9)).run(["a1", "b1"], retries=2)
    assert plugin.calls == ["a1 b1", "a1", "a1"]
    assert [bool(result.failure) for result in plugin.results] == [True, False]


async def test_cancel_reports_the_changes_that_were_held_back():
    with pytest.raises(asyncio.CancelledError):
        await (plugin := Settings()).run(["a1", "b0", "c1", "?1"])
    assert [result.index for result in plugin.results] == [0, 2]
