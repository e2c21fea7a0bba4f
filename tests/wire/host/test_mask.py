"""The host's answers to ``mask``, and its frames in the trace."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from preflight.events.masking import MASK
from preflight.plugins.extensions import MASKING
from preflight.plugins.pool import PluginPool
from preflight.plugins.trace import WireTrace
from tests.support.fake_plugin import R2, answer, read, request, write, write_fake_plugin
from tests.support.plugin_harness import PluginHarness

TOKEN = "tok-9f3Kq7ZpW2xv"


@pytest.mark.parametrize(
    ("capabilities", "frame", "code"),
    [
        ([MASKING], request(7, "mask", text=TOKEN), None),
        ([MASKING], b"no newline" + request(7, "mask", text=TOKEN), None),
        ([MASKING], request(7, "mask", text=[TOKEN]), -32602),
        ([MASKING], request(7, "mask", secret=TOKEN), -32602),
        ([], request(7, "mask", text=TOKEN), -32601),
    ],
    ids=["valid", "after noise", "not a string", "misspelt", "not negotiated"],
)
async def test_the_request_is_answered_and_never_traced(
    tmp_path: Path, capabilities: list[str], frame: bytes, code: int | None
) -> None:
    handshake = answer(1, protocol_version=2, name="demo", capabilities=capabilities)
    steps = read(), write(handshake), read(), write(frame), read(), write(R2)
    harness = PluginHarness()
    bus = harness.bus
    trace = WireTrace(tmp_path / "trace", emit=bus.emit, mask=bus.mask)
    harness.pool = PluginPool(
        target="box", emit=bus.emit, settings=harness.settings, trace=trace, hide=bus.hide
    )
    async with harness.open():
        await harness.check(write_fake_plugin(tmp_path, *steps))
    trace.close()
    text = (tmp_path / "trace").read_text("utf-8")
    response = json.loads(text.splitlines()[-2])["frame"]
    assert (response["id"], response.get("error", {}).get("code")) == (7, code)
    assert bus.mask(TOKEN) == (TOKEN if code else MASK)
    assert TOKEN not in text + repr(harness.events)
