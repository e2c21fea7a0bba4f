"""Params and config against the plugin's own schema, before anything is sent."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.errors import PluginError, Reason
from preflight.plugins.launch import RunData
from tests.support.fake_plugin import after_handshake, eof, frame, read, write, write_fake_plugin
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness, args_of
from tests.wire.integration.helpers import (
    notes,
    run_items,
    with_run,
    write_sdk_plugin,
)

RESULT = {"needs_change": True}
TOP = """
from dataclasses import dataclass, field
from typing import Literal
from preflight_sdk.params import load

@dataclass
class Params:
    count: int = field(metadata={"minimum": 1})
    mode: Literal["a", "b"] = "a"

@dataclass
class Config:
    url: str
"""
DECLARED = """
params, config = Params, Config

def check(self, ctx, args, handle):
    note("check")
    return CheckResult(False, f"{load(Params, args)} {ctx.config}")

def apply(self, ctx, args, handle):
    return ApplyResult()
"""


@in_loop
async def test_params_that_break_the_derived_schema_are_never_sent(tmp_path: Path) -> None:
    plugin = write_sdk_plugin(tmp_path, DECLARED, top=TOP)
    harness = with_run(PluginHarness(), RunData(), {"url": "u"})
    async with harness.open():
        with pytest.raises(PluginError) as failed:
            await harness.check(plugin, count=0, mode="c", more=1)
        assert failed.value.reason is Reason.PLUGIN_INVALID_PARAMS
        for pointer in ("/count", "/mode", "more"):
            assert pointer in failed.value.message
        good = await harness.check(plugin, count=3)
        assert "count=3, mode='a') {'url': 'u'}" in good.message
        answers = await run_items(
            harness, plugin, "check", [{"count": 1}, {"count": "x"}, {"count": 2}]
        )
        assert sorted(entry.index for entry in answers if entry.failure is None) == [0, 2]
    assert notes(plugin) == ["check"] * 3


@in_loop
async def test_config_that_breaks_its_schema_is_refused(tmp_path: Path) -> None:
    plugin = write_sdk_plugin(tmp_path, DECLARED, top=TOP)
    harness = with_run(PluginHarness(), RunData(), {"ur": "u"})
    async with harness.open():
        with pytest.raises(PluginError) as failed:
            await harness.check(plugin, count=1)
    assert failed.value.reason is Reason.PLUGIN_CONFIGURE
    assert notes(plugin) == []


def handshake_with(schema: object) -> bytes:
    """Return an initialize response with this schema."""
    result = {
        "protocol_version": 2,
        "name": "demo",
        "version": "1",
        "capabilities": ["preflight-tui/params-schema"],
        "params_schema": schema,
    }
    return frame({"id": 1, "result": result})


@in_loop
async def test_merged_config_is_not_validated_as_params(
    tmp_path: Path,
) -> None:
    schema: dict[str, object] = {"properties": {"x": {}}, "additionalProperties": False}
    actions = [
        step for id in (2, 3, 4) for step in (read(), write(frame({"id": id, "result": RESULT})))
    ]
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(*actions, eof(), handshake=handshake_with(schema))
    )
    harness = with_run(PluginHarness(), RunData(), {"url": "u"})
    async with harness.open():
        assert (await harness.check(plugin, x=1)).needs_change
        answers = await run_items(harness, plugin, "check", [{"x": 2}, {"x": 3}])
    assert [entry.failure for entry in answers] == [None, None]
    assert [args_of(line) for line in plugin.lines[1:]] == [{"url": "u", "x": x} for x in (1, 2, 3)]


@in_loop
async def test_open_schema_skips_validation(tmp_path: Path) -> None:
    schema = {"required": ["x"], "additionalProperties": True}
    actions = frame({"id": 2, "result": {"needs_change": True}})
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(actions), eof(), handshake=handshake_with(schema))
    )
    harness = PluginHarness()
    async with harness.open():
        assert (await harness.check(plugin, anything=1)).needs_change
    assert harness.warnings("bad_schema") == []


@in_loop
async def test_invalid_schema_is_only_a_warning(tmp_path: Path) -> None:
    handshake = handshake_with({"type": "nonsense"})
    actions = frame({"id": 2, "result": {"needs_change": True}})
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), write(actions), eof(), handshake=handshake)
    )
    harness = PluginHarness()
    async with harness.open():
        assert (await harness.check(plugin, anything=1)).needs_change
    assert len(harness.warnings("bad_schema")) == 1


@in_loop
async def test_bad_params_are_not_on_the_wire(tmp_path: Path) -> None:
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(eof(), handshake=handshake_with({"required": ["x"]}))
    )
    harness = PluginHarness()
    async with harness.open():
        assert (await harness.failure(plugin)).reason is Reason.PLUGIN_INVALID_PARAMS
    assert [line["method"] for line in plugin.lines] == ["initialize"]
