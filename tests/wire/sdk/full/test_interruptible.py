"""The expensive tests of ``../test_interruptible.py``."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.wire.sdk.test_cancel import assert_cancelled

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn


@pytest.mark.parametrize("where", ["before", "in another thread"])
def test_raises_at_block_exit_if_not_interruptible(spawn: Spawn, where: str) -> None:
    body = """
    def work():
        try:
            with ctx.interruptible():
                ctx.wait()
            handle.output('went on')
        except Cancelled:
            handle.output('ended')
    handle.output('running')
    if args['where'] == 'before':
        ctx.wait()
        work()
    else:
        thread = threading.Thread(target=work)
        thread.start()
        thread.join()
    """
    host = spawn(body)
    host.check(2, where=where)
    host.frame()
    host.cancel()
    assert host.frame()["params"] == {"line": "ended"}
    assert_cancelled(host)
