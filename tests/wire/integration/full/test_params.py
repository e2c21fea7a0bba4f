"""The expensive tests of ``../test_params.py``."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path

from tests.support.fake_plugin import after_handshake, eof, frame, read, write, write_fake_plugin
from tests.support.loop import in_loop
from tests.support.plugin_harness import PluginHarness
from tests.wire.integration.test_params import handshake_with


@in_loop
async def test_schema_fetches_nothing_and_has_a_time_limit(tmp_path: Path) -> None:
    async with recording_server() as (port, requests):
        remote = {"$ref": f"http://127.0.0.1:{port}/schema.json"}
        endless = {"properties": {"x": {"pattern": "^(a|aa)+$"}}}
        for location, schema, is_slow in (("far", remote, False), ("slow", endless, True)):
            actions = frame({"id": 2, "result": {"needs_change": True}})
            steps = after_handshake(read(), write(actions), eof(), handshake=handshake_with(schema))
            plugin = write_fake_plugin(tmp_path / location, *steps)
            harness = PluginHarness()
            async with harness.open():
                start = time.process_time()
                if is_slow:
                    failure = await harness.failure(plugin, x="a" * 5000 + "b")
                    assert "takes more than" in failure.message
                else:
                    assert (await harness.check(plugin, x=1)).needs_change
                    assert len(harness.warnings("bad_schema")) == 1
                assert time.process_time() - start < 20
        assert requests == []


@asynccontextmanager
async def recording_server() -> AsyncGenerator[tuple[int, list[bytes]]]:
    """Run a loopback server that records its requests."""
    requests: list[bytes] = []

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        requests.append(await reader.read(100))
        writer.close()

    server = await asyncio.start_server(answer, "127.0.0.1", 0)
    try:
        yield server.sockets[0].getsockname()[1], requests
    finally:
        server.close()
        await server.wait_closed()
