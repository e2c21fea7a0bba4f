"""What libraries may print on stderr."""

from __future__ import annotations

import asyncio
import logging
import socket

from preflight import debug_log
from preflight.events.masking.process_secrets import PROCESS_SECRETS


async def test_writes_to_a_lost_connection_print_nothing(monkeypatch, caplog):
    logger = logging.getLogger("asyncio")
    monkeypatch.setattr(logger, "filters", [])
    monkeypatch.setattr(PROCESS_SECRETS, "_secrets", None)
    for name in ("lastResort", "raiseExceptions"):  # restored after the test
        monkeypatch.setattr(logging, name, getattr(logging, name))
    debug_log.configure(debug=False)
    ours, theirs = socket.socketpair()
    with theirs:
        _, writer = await asyncio.open_connection(sock=ours)
        writer.transport.abort()
        for _ in range(20):
            writer.write(b"data")
        await writer.wait_closed()
    logger.warning("another problem")
    assert caplog.messages == ["another problem"]
