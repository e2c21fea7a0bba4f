"""The expensive tests of ``../test_recheck.py``."""

import pytest

from preflight.control import Stopped
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.wire.integration.helpers import notes, write_sdk_plugin
from tests.wire.integration.test_recheck import EVEN_ITEMS_CHANGE, settle


@pytest.mark.parametrize(("then", "third"), [("ctx.raise_if_cancelled()", []), ("pass", [True])])
@in_loop
async def test_cancel_keeps_finished_items_and_starts_no_other(tmp_path, then, third):
    body = EVEN_ITEMS_CHANGE.format(third_item=f"handle.output('started'); ctx.wait(300); {then}")
    plugin, ends = write_sdk_plugin(tmp_path, body), []
    harness = PluginHarness(cancel_grace=60)
    harness.on_line = lambda _: harness.control.cancel("box/one", by="operator")
    async with harness.open():
        with pytest.raises(Stopped):
            await settle(harness, plugin, ends)
    assert (ends, notes(plugin)) == ([True, False, *third], ["0", "2"])
