"""A plugin checks and applies a batch's items in order, also when it is interrupted."""

from preflight.errors import Reason
from preflight.interfaces.module import Item
from preflight.plugins.extensions import BATCH, RECHECK
from tests.support.fake_plugin import after_handshake, answer, eof, read, write, write_fake_plugin
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.wire.integration.helpers import notes, write_sdk_plugin

EVEN_ITEMS_CHANGE = """
def check(self, ctx, args, handle):
    return CheckResult(args["n"] % 2 == 0)

def apply(self, ctx, args, handle):
    note(str(args["n"]))
    if args["n"] == 2:
        {third_item}
    return ApplyResult()
"""

ONE_SCRIPT = """
def check(self, ctx, args, handle):
    pass

def apply(self, ctx, args, handle):
    return ApplyResult()

def check_batch(self, ctx, items, handle, report):
    from preflight_sdk import Change
    note(str(len(items)))
    for item in items:
        if item.index < 15:
            report(item, CheckResult(item.index == 0, changes=[Change("f", "", "x" * 9000)]))
"""


async def settle(harness, plugin, ends, count=5):
    """Append each item's failure, or whether it changed, to ``ends``. Return those left over."""

    def report(result):
        ends.append(result.failure.reason if result.failure else result.changed)

    items = [Item(n, {"n": n}) for n in range(count)]
    async with harness.control.scope("box/one") as scope:
        left = await harness.module(plugin).recheck_and_apply(
            items, harness.context(scope), report, shared=frozenset(), concurrency=1
        )
    return [item.index for item in left]


@in_loop
async def test_crash_fails_only_its_item_and_does_not_repeat_it(tmp_path):
    plugin, ends = (
        write_sdk_plugin(tmp_path, EVEN_ITEMS_CHANGE.format(third_item="os._exit(1)")),
        [],
    )
    async with (harness := PluginHarness()).open():
        assert await settle(harness, plugin, ends) == [3, 4]
    assert (ends, notes(plugin)) == ([True, False, Reason.PLUGIN_CRASHED], ["0", "2"])


@in_loop
async def test_own_check_batch_gets_growing_groups(tmp_path):
    plugin, ends = write_sdk_plugin(tmp_path, ONE_SCRIPT), []
    async with (harness := PluginHarness(max_message_bytes=8192)).open():
        await settle(harness, plugin, ends, count=16)
    assert notes(plugin) == ["1", "1", "2", "4", "8"]
    # A diff that is too large fails no item, but a missing result does.
    assert ends == [True, *[False] * 14, Reason.MODULE_ERROR]


@in_loop
async def test_result_must_say_whether_the_item_was_applied(tmp_path):
    handshake = answer(1, protocol_version=2, name="demo", capabilities=[BATCH, RECHECK])
    results = [{"index": 0}, {"index": 1, "needs_change": True}, {"index": 2, "check": 1}]
    actions = after_handshake(read(), write(answer(2, results=results)), eof(), handshake=handshake)
    plugin, ends = write_fake_plugin(tmp_path, *actions), []
    async with (harness := PluginHarness()).open():
        await settle(harness, plugin, ends, count=3)
    assert ends == [Reason.PLUGIN_PROTOCOL] * 3
