"""``ctx.interruptible()`` interrupts blocking calls outside the SDK."""

from __future__ import annotations

import socket
from pathlib import Path
from typing import TYPE_CHECKING

from tests.support.command import gone
from tests.support.waiting import wait_until
from tests.wire.sdk.test_cancel import assert_cancelled, start_call

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn


def test_interrupts_sleep(spawn: Spawn) -> None:
    body = """
    handle.output('running')
    with ctx.interruptible():
        time.sleep(args.get('n', 300))
    """
    host = spawn(body)
    for key in (2, 3, 4):
        start_call(host, key)
        host.cancel(key)
        assert_cancelled(host, key)
    host.check(5, n=0.1)
    host.frame()
    assert "result" in host.frame()


def test_interrupts_a_subprocess(spawn: Spawn, tmp_path: Path) -> None:
    body = """
    with ctx.interruptible():
        handle.output('running')
        # The child waits for its input, so that the cancel cannot interrupt its creation.
        subprocess.run(['sh'], input=b'echo $$ >new; mv new pid; exec sleep 300')
    """
    host = spawn(body)
    start_call(host)
    wait_until((tmp_path / "pid").is_file)
    host.cancel()
    assert_cancelled(host)
    assert gone([int((tmp_path / "pid").read_text())])


def test_interrupts_a_download(spawn: Spawn) -> None:
    body = """
    import urllib.request
    handle.output('running')
    with ctx.interruptible():
        urllib.request.urlopen(args['url']).read()
    """
    with socket.create_server(("127.0.0.1", 0)) as server:
        host = spawn(body)
        host.check(2, url=f"http://127.0.0.1:{server.getsockname()[1]}/")
        host.frame()
        with server.accept()[0] as connection:
            connection.recv(1)
            host.cancel()
            assert_cancelled(host)


def test_does_not_interrupt_cleanup(spawn: Spawn) -> None:
    body = """
    with ctx.interruptible():
        try:
            handle.output('running')
            time.sleep(300)
        finally:
            time.sleep(0.2)
            handle.output('cleaned up')
    """
    host = spawn(body)
    start_call(host)
    host.cancel()
    assert host.frame()["params"] == {"line": "cleaned up"}
    assert_cancelled(host)


def test_cancels_an_operation_normally(spawn: Spawn) -> None:
    body = """
    handle.output('running')
    with ctx.interruptible():
        handle.run_command('sleep 30')
    """
    host = spawn(body)
    for key in (2, 3):
        start_call(host, key)
        op = host.frame()
        host.cancel(key)
        assert host.frame()["params"] == {"id": op["id"]}
        assert_cancelled(host, key)


def test_never_truncates_a_frame(spawn: Spawn) -> None:
    body = """
    handle.output('running')
    with ctx.interruptible():
        while True:
            handle.output('x' * 100_000)
    """
    host = spawn(body)
    for key in range(2, 12):
        start_call(host, key)
        host.cancel(key)
        *lines, last = host.until_answer(key)
        assert {frame["method"] for frame in lines} <= {"output"}
        assert "error" in last


def test_interrupts_a_block_that_a_helper_opened(spawn: Spawn) -> None:
    body = """
    import contextlib
    @contextlib.contextmanager
    def helper():
        with ctx.interruptible():
            yield
    with helper():
        handle.output('running')
        time.sleep(300)
    """
    host = spawn(body)
    start_call(host)
    host.cancel()
    assert_cancelled(host)
