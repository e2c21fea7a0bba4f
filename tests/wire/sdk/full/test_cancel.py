"""The expensive tests of ``../test_cancel.py``."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.support.fake_host import X2
from tests.wire.sdk.test_cancel import assert_cancelled, start_call

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn


@pytest.mark.parametrize(
    "params",
    [
        b'{"id":99}',
        b'{"id":"2"}',
        b'{"id":null}',
        b"{}",
        b'{"id":true}',
        b'{"id":2.0}',
        b"[2]",
        b"7",
    ],
)
def test_unknown_cancel_is_silently_ignored(spawn: Spawn, params: bytes) -> None:
    host = spawn("handle.output('running'); handle.run_command('true')")
    start_call(host)
    op = host.frame()
    cancel = b'{"jsonrpc":"2.0","method":"cancel","params":' + params + b"}\n"
    host.send(cancel + cancel + b'{"jsonrpc":"2.0","method":"cancel"}\n')
    host.finish_command(op)
    assert "result" in host.frame()
    host.close_stdin()
    assert host.err.wait_end() == b""


def test_cancel_is_idempotent(spawn: Spawn) -> None:
    host = spawn("handle.output('running'); ctx.wait(300); ctx.raise_if_cancelled()")
    start_call(host)
    host.send(X2 * 2)
    assert_cancelled(host)
    assert host.fence() == []


def test_ten_thousand_cancels_cost_no_memory(spawn: Spawn) -> None:
    host = spawn()
    host.send(X2 * 1000)
    host.fence()
    before = host.rss_kib()
    host.send(b"".join(X2.replace(b"2}", b"%d}" % n) for n in range(10_000)))
    assert host.fence() == []
    assert host.rss_kib() - before < 1024
