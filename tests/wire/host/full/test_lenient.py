"""The expensive tests of ``../test_lenient.py``."""

from __future__ import annotations

from pathlib import Path

import pytest

from preflight.errors import Reason
from tests.support.fake_plugin import R2, R3, after_handshake, read, sleep, write, write_fake_plugin
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.wire.host.test_lenient import record


@pytest.mark.parametrize("id", ["2", 7, 0, -2])
@in_loop
async def test_unknown_id_fails_the_pending_call(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, id: int | str
) -> None:
    monkeypatch.setattr("preflight.plugins.rpc.peer.UNKNOWN_ID_WAIT_S", 0.1)

    misaddressed = write(record(id=id, result={"needs_change": True}))
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), misaddressed, read(), write(R3), read())
    )
    harness = PluginHarness()
    async with harness.open():
        failure = await harness.failure(plugin)
        await harness.check(plugin, "two")
    assert failure.reason is Reason.PLUGIN_PROTOCOL
    assert f"has the unknown id {id!r}; expected 2" in failure.message


@pytest.mark.parametrize("text", [b"", b"INFO ", b'{"n": 1} '])
@in_loop
async def test_json_log_is_not_a_response(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, text: bytes
) -> None:
    monkeypatch.setattr("preflight.plugins.rpc.peer.UNKNOWN_ID_WAIT_S", 0.0)

    log = write(text + b'{"id": 7, "level": "info", "msg": "made"}\n')
    plugin = write_fake_plugin(
        tmp_path, *after_handshake(read(), log, sleep(0.1), write(R2), read())
    )
    async with (harness := PluginHarness()).open():
        assert not (await harness.check(plugin)).needs_change
