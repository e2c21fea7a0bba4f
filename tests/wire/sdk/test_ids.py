"""Request ids and operation ordering in the SDK."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.support.fake_host import C2
from tests.wire.sdk.test_handshake import error_of

if TYPE_CHECKING:
    from tests.wire.sdk.conftest import Spawn


def test_duplicate_id_in_flight_is_refused_and_the_first_call_continues(spawn: Spawn) -> None:
    host = spawn("handle.run_command('true')")
    host.send(C2)
    op = host.frame()
    host.send(C2)
    (second,) = host.fence()
    assert (second["id"], error_of(second)) == (2, (-32600, "this id is already in flight"))
    host.finish_command(op)
    assert "result" in host.frame()
    host.send(C2)
    host.finish_command(host.frame())
    assert "result" in host.frame()


def test_number_2_and_the_text_2_are_two_ids(spawn: Spawn) -> None:
    host = spawn("handle.output('running'); ctx.wait(300); ctx.raise_if_cancelled()")
    host.check(2)
    host.frame()
    host.check("2")
    host.cancel("2")
    assert host.frame()["id"] == "2"
    host.cancel(2)
    assert host.frame()["id"] == 2


def test_our_ids_are_integers_from_1_and_do_not_mix_with_the_hosts(spawn: Spawn) -> None:
    host = spawn("for n in range(3): handle.output(handle.run_command(f's{n}').stdout)")
    host.check(2)
    for expected in (1, 2, 3):
        op = host.frame()
        assert (op["id"], op["method"]) == (expected, "run_command")
        host.cancel(99)
        host.send(b'{"jsonrpc":"2.0","id":%d,"method":"nope"}\n' % expected)
        assert error_of(host.frame())[0] == -32601
        host.finish_command(op, f"o{expected}")
        assert host.frame()["params"] == {"line": f"o{expected}"}
    assert host.frame() == {"jsonrpc": "2.0", "id": 2, "result": {"needs_change": False}}


def test_unknown_method_is_refused_by_name(spawn: Spawn) -> None:
    host = spawn()
    host.request("a", "rm_rf")
    host.request("b", "cancel", {"id": 2})
    host.request("c", "x" * 500)
    first, second, third = host.fence()
    assert (first["id"], error_of(first)) == ("a", (-32601, 'unknown method "rm_rf"'))
    assert error_of(second)[0] == -32601
    assert len(error_of(third)[1]) < 150


def test_one_op_is_in_flight_and_the_others_wait(spawn: Spawn) -> None:
    body = """
    threads = [threading.Thread(target=handle.run_command, args=("s",)) for _ in range(4)]
    for thread in threads: thread.start()
    gate()
    handle.output("all started")
    for thread in threads: thread.join()
    """
    host = spawn(body)
    host.check()
    op = host.frame()
    host.open_gate()
    assert host.frame()["params"] == {"line": "all started"}
    for _ in range(3):
        assert host.fence() == []
        host.finish_command(op)
        op = host.frame()
        assert op["method"] == "run_command"
    assert host.fence() == []
    host.finish_command(op)
    assert "result" in host.frame()


def test_cancelled_queued_op_sends_nothing(spawn: Spawn) -> None:
    body = """
    ended = threading.Event()
    def second():
        gate()
        try:
            handle.run_command("second")
        except Cancelled:
            ended.set()
    threading.Thread(target=second).start()
    try:
        handle.run_command("first")
    finally:
        handle.output(str(ended.wait()))
    """
    host = spawn(body)
    host.check()
    op = host.frame()
    host.open_gate()
    assert host.fence() == []
    host.cancel()
    assert host.frame() == {"jsonrpc": "2.0", "method": "cancel", "params": {"id": op["id"]}}
    assert host.frame()["params"] == {"line": "True"}
    assert error_of(host.frame())[0] == -32800


def test_handle_is_closed_when_its_call_was_answered(spawn: Spawn) -> None:
    body = """
    if not kept:
        kept.append(handle)
        return CheckResult(False)
    errors = []
    for op in (lambda: kept[0].output("late"), lambda: kept[0].run_command("late")):
        try:
            op()
        except HandleError as exc:
            errors.append(str(exc))
    return CheckResult(False, repr(errors))
    """
    host = spawn(body, top="kept = []")
    host.check()
    assert host.frame()["result"] == {"needs_change": False}
    host.check(3)
    frame = host.frame()
    assert frame["id"] == 3
    assert str(frame["result"]).count("its handle is closed") == 2


def test_leftover_thread_does_not_block_the_next_call(spawn: Spawn) -> None:
    body = """
    if args.get("leave"):
        threading.Thread(target=lambda: handle.run_command("left"), daemon=True).start()
        gate()
    else:
        handle.run_command("next")
    """
    host = spawn(body)
    host.check(2, leave=True)
    left = host.frame()
    host.open_gate()
    frames = [host.frame(), host.frame()]
    assert sorted(f.get("method", "answer") == "cancel" for f in frames) == [False, True]
    host.check(3)
    op = host.frame()
    assert op["params"] == {"script": "next"}
    host.finish_command(left)
    host.finish_command(op)
    assert host.frame() == {"jsonrpc": "2.0", "id": 3, "result": {"needs_change": False}}
