"""Plugins that behave like the Go SDK run unmodified."""

from __future__ import annotations

import asyncio
from functools import partialmethod
from pathlib import Path

import pytest

from preflight.control import Stopped
from preflight.events import PluginSpawned, TargetOpCancelled
from preflight.system.processes import Process
from tests.support.command import gone
from tests.support.like_go import write_go_style_plugin
from tests.support.plugin_harness import PluginHarness, plugin_at
from tests.support.waiting import eventually


@pytest.fixture
def like_go(tmp_path: Path) -> Path:
    return write_go_style_plugin(tmp_path / "like_go")


@pytest.mark.parametrize("trap", ["", "trap '' TERM; "])
async def test_cancel_reaches_the_target_and_keeps_the_session(
    trap: str, like_go: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if not trap:  # a stall must not escalate to SIGKILL
        monkeypatch.setattr(Process, "stop", partialmethod(Process.stop, term_s=20))
    mark = tmp_path / "pid"
    script = f"{trap}echo $$ >{mark}; exec sleep 300"
    params = {"path": f"{tmp_path}/made", "text": "x"}
    plugin, harness = plugin_at(like_go / "preflight-plugin-probe"), PluginHarness()
    async with harness.open():
        calling = asyncio.ensure_future(harness.check(plugin, **params, script=script))
        await eventually(lambda: mark.is_file() and mark.read_text().endswith("\n"))
        harness.control.cancel("box/one", "timeout")
        with pytest.raises(Stopped):
            await calling
        await harness.apply(plugin, "two", **params)
    assert gone([int(mark.read_text())])
    assert (await harness.cancelled()).outcome == "answered"
    assert harness.of(TargetOpCancelled)[0].how == ("SIGKILL" if trap else "SIGTERM")
    assert len(harness.of(PluginSpawned)) == 1
    assert (tmp_path / "made").read_text() == "x"
