"""A cancelled call gets exactly one response, whatever its handler is doing."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.support.fake_host import C2, X2
from tests.wire.sdk.test_handshake import error_of

if TYPE_CHECKING:
    from tests.support.fake_host import FakeHost
    from tests.wire.sdk.conftest import Spawn

CANCELLED = -32800


def start_call(host: FakeHost, key: object = 2, method: str = "check") -> None:
    """Start a call and wait for its first line of output."""
    host.request(key, method)
    assert host.frame()["params"] == {"line": "running"}


def assert_cancelled(host: FakeHost, key: object = 2, expected: str = "was cancelled") -> None:
    frame = host.frame()
    assert (frame["id"], error_of(frame)[0]) == (key, CANCELLED)
    assert expected in error_of(frame)[1]


def test_cancel_reaches_a_handler_that_waits(spawn: Spawn) -> None:
    host = spawn("handle.output('running'); ctx.wait(300); ctx.raise_if_cancelled()")
    start_call(host)
    host.cancel()
    assert_cancelled(host)
    assert host.fence() == []


def test_cancel_in_the_same_write_is_not_lost(spawn: Spawn) -> None:
    host = spawn("ctx.wait(300); ctx.raise_if_cancelled()")
    for _ in range(50):
        host.send(C2 + X2)
        assert_cancelled(host)
    assert host.fence() == []


def test_late_cancel_is_ignored(spawn: Spawn) -> None:
    host = spawn()
    for _ in range(20):
        host.send(C2)
        assert "result" in host.frame()
        host.send(X2)
    assert host.fence() == []


def test_cancel_is_forwarded_to_the_running_operation(spawn: Spawn) -> None:
    host = spawn("handle.output('running'); handle.run_command('sleep 30')")
    start_call(host)
    op = host.frame()
    host.cancel()
    assert host.frame() == {"jsonrpc": "2.0", "method": "cancel", "params": {"id": op["id"]}}
    assert_cancelled(host)
    host.finish_command(op, "late")  # dropped, without a trace in the next call
    start_call(host, 3)
    following = host.frame()
    assert following["id"] == 2
    host.finish_command(following)
    assert host.frame() == {"jsonrpc": "2.0", "id": 3, "result": {"needs_change": False}}
    host.close_stdin()
    assert host.err.wait_end() == b""


def test_answer_that_came_before_the_cancel_counts(spawn: Spawn) -> None:
    body = """
    handle.output('running')
    try:
        handle.output(handle.run_command('true').stdout)
    finally:
        gate()
    """
    host = spawn(body)
    start_call(host)
    host.finish_command(host.frame(), "came first")
    assert host.frame()["params"] == {"line": "came first"}
    host.cancel()
    host.fence()
    host.open_gate()
    assert_cancelled(host, expected="was cancelled, but ran to completion")


def test_op_that_times_out_is_cancelled_once_and_its_late_answer_dropped(spawn: Spawn) -> None:
    body = """
    try:
        handle.run_command('sleep 30', timeout=0.05)
    except OpTimeout as exc:
        handle.output(str(exc))
    handle.output(handle.run_command('second').stdout)
    """
    host = spawn(body)
    host.check()
    op = host.frame()
    assert host.frame() == {"jsonrpc": "2.0", "method": "cancel", "params": {"id": op["id"]}}
    assert host.frame()["params"] == {
        "line": "run_command timed out and was cancelled: "
        "the script that starts with 'sleep' had a limit of 0.05 s"
    }
    second = host.frame()
    host.finish_command(op, "late")
    host.finish_command(second, "in time")
    assert host.frame()["params"] == {"line": "in time"}
    assert "result" in host.frame()
    host.close_stdin()
    assert host.err.wait_end() == b""


def test_exception_during_cancel_is_answered_once(spawn: Spawn) -> None:
    host = spawn("handle.output('running'); ctx.wait(300); raise RuntimeError('lock not released')")
    start_call(host)
    host.cancel()
    assert_cancelled(host, expected="then failed: RuntimeError: lock not released")
    assert host.fence() == []


def test_many_races_of_answer_and_cancel_give_exactly_one_answer_each(spawn: Spawn) -> None:
    host = spawn("raise ValueError('at once')")
    keys = range(2, 202)
    for key in keys:
        host.check(key)
        host.cancel(key)
    host.check(1000)
    answers = [frame["id"] for frame in host.until_answer(1000)] + [f["id"] for f in host.fence()]
    assert sorted(key for key in answers if isinstance(key, int)) == [*keys, 1000]


def test_busy_handler_sees_the_flag(spawn: Spawn) -> None:
    host = spawn(
        "handle.output('running')\nwhile not ctx.cancelled: pass\nctx.raise_if_cancelled()"
    )
    start_call(host)
    host.cancel()
    assert_cancelled(host)


def test_stubborn_handler_is_answered_as_cancelled_when_it_ends(spawn: Spawn) -> None:
    host = spawn(apply="handle.output('running'); ctx.wait(300)")
    start_call(host, 2, "apply")
    host.cancel()
    assert_cancelled(host, expected="apply was cancelled, but ran to completion")
    host.check(3)
    assert "result" in host.frame()


def test_clean_up_runs_in_the_grace_window_and_its_lines_are_seen(spawn: Spawn) -> None:
    body = """
    try:
        handle.output('running')
        handle.run_command('sleep 30')
    finally:
        open('marker', 'w').close()
        handle.output('cleaned up')
    """
    host = spawn(body)
    start_call(host)
    host.frame()
    host.cancel()
    host.frame()
    assert host.frame()["params"] == {"line": "cleaned up"}
    assert_cancelled(host)


def test_except_exception_does_not_swallow_the_cancel(spawn: Spawn) -> None:
    body = """
    handle.output('running')
    try:
        handle.run_command('sleep 30')
    except Exception:
        handle.output('swallowed')
    """
    host = spawn(body)
    start_call(host)
    host.frame()
    host.cancel()
    assert host.frame()["method"] == "cancel"
    assert_cancelled(host)


def test_every_op_after_a_cancel_raises_and_sends_nothing(spawn: Spawn) -> None:
    body = """
    handle.output('running'); ctx.wait(300)
    for op in (lambda: handle.run_command('x'), lambda: handle.put_file('/x', b''),
               lambda: handle.get_file('/x')):
        try:
            op()
        except Cancelled:
            handle.output('refused')
    """
    host = spawn(body)
    start_call(host)
    host.cancel()
    assert [host.frame()["params"] for _ in range(3)] == [{"line": "refused"}] * 3
    assert_cancelled(host)


def test_clean_up_script_is_sent_though_the_call_was_cancelled(spawn: Spawn) -> None:
    body = """
    handle.output('running'); ctx.wait(300)
    handle.output(str(handle.run_cleanup('rm -f /x', timeout=300)))
    """
    host = spawn(body)
    for key, answered in ((2, True), (3, False)):
        start_call(host, key)
        host.cancel(key)
        op = host.frame()
        assert op["params"] == {"script": "rm -f /x", "cleanup": True}
        host.finish_command(op, exit_code=0 if answered else 1)
        assert host.frame()["params"] == {"line": str(answered)}
        assert_cancelled(host, key)


def test_call_cancelled_in_the_queue_is_answered_at_once_and_never_starts(spawn: Spawn) -> None:
    host = spawn(
        "handle.output('running'); ctx.wait(300); ctx.raise_if_cancelled()",
        "handle.output('applied')",
    )
    start_call(host)
    host.request(3, "apply")
    host.cancel(3)
    assert_cancelled(host, 3, "apply was cancelled in the queue")
    host.cancel(2)
    assert_cancelled(host, 2)
    assert host.fence() == []


def test_output_raises_if_the_handler_never_checks(spawn: Spawn) -> None:
    host = spawn("handle.output('running')\nwhile True: handle.output('x')")
    start_call(host)
    host.cancel()
    assert error_of(host.until_answer(2)[-1])[0] == CANCELLED


def test_raising_cancelled_without_a_cancel_is_the_handlers_failure(spawn: Spawn) -> None:
    host = spawn("raise Cancelled('on a whim')")
    host.check()
    error = "Cancelled was raised without a cancel request: on a whim"
    assert host.frame()["result"] == {"needs_change": False, "error": error}
