"""``Target.call``: module scripts that run inside the agent, over each transport."""

import pytest

from preflight.errors import Reason, TargetError
from tests.support.processes import LineCollector
from tests.support.windows.scripts import COUNT, ECHO, assert_responds, script
from tests.support.windows.targets import shares_powershell

pytestmark = shares_powershell("powershell-agent")


async def test_output_that_bypasses_the_agent_is_not_lost(target):
    watch = LineCollector()
    await target.call(script("raw", '[Console]::Out.Write("raw é`nhalf")'), {}, on_line=watch)
    assert watch.of("out") == ["raw é", "half"]
    await assert_responds(target)


async def test_rejects_oversized_params(target):
    with pytest.raises(TargetError, match="params are too long") as caught:
        await target.call(ECHO, {"text": "x" * 2_200_000})
    assert caught.value.reason is Reason.INVALID_PARAMS
    assert await target.call(COUNT, {}) == {"calls": 1}
