"""The JSON-RPC state machine: ids, limits and size warnings."""

from __future__ import annotations

import itertools
import json

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from preflight.plugins.rpc.messages import PARSE_ERROR, TOO_LARGE, Notification, Request, Response
from preflight.plugins.rpc.state import (
    Incoming,
    LargeMessage,
    MessageTooLargeError,
    Reply,
    SizeSample,
    SizeTracker,
    StateMachine,
    UnknownIdResponse,
    Violation,
    describe_too_large,
)

LIMIT = 200

MIB = 1024 * 1024


def encode_line(**members: object) -> bytes:
    return json.dumps({"jsonrpc": "2.0", **members}).encode() + b"\n"


def comparable(messages: list[Incoming]) -> list[object]:
    """Convert messages to comparable values."""
    return [
        (
            type(message),
            *(bytes(entry) if isinstance(entry, msgspec.Raw) else entry for entry in fields),
        )
        for message in messages
        for fields in [msgspec.structs.astuple(message)]
    ]


def with_pending_calls(count: int = 3, *, limit: int = LIMIT) -> StateMachine:
    machine = StateMachine(limit=limit)
    for _ in range(count):
        machine.request("check", b"{}")
    return machine


def error_in(message: Incoming) -> tuple[object, int]:
    assert isinstance(message, Reply)
    answer = json.loads(message.frame)
    return answer["id"], answer["error"]["code"]


LINES = [
    encode_line(id=1, result={}),
    encode_line(id=2, result={"a": "\ud800"}),
    encode_line(id=3, error={"code": 1, "message": "no"}),
    encode_line(id=9, result={}),
    encode_line(id=7, method="run_command", params={}),
    encode_line(id=7, method="put_file"),
    encode_line(id="7", method="put_file"),
    encode_line(id=1.5, method="put_file"),
    encode_line(method="output", params={"line": "é"}),
    encode_line(method="output", params={"line": "x" * LIMIT}),
    encode_line(id=1, result="x" * LIMIT),
    encode_line(id=8, method="put_file", params="x" * LIMIT),
    b"hello\n",
    b"[]\n",
    b'{"id":2,\n',
    b"\n",
]


@given(st.lists(st.sampled_from(LINES), max_size=6), st.lists(st.integers(0, 2000), max_size=8))
def test_events_do_not_depend_on_chunking(lines: list[bytes], offsets: list[int]) -> None:
    data = b"".join(lines)
    edges = [0, *sorted(offset % (len(data) + 1) for offset in offsets), len(data)]
    machine, whole = with_pending_calls(), with_pending_calls()
    events: list[Incoming] = []
    for start, end in itertools.pairwise(edges):
        events += machine.receive(data[start:end])
    assert comparable(events) == comparable(whole.receive(data))
    assert (machine.pending, machine.serving) == (whole.pending, whole.serving)


def test_handles_truncation_at_every_byte() -> None:
    data = b"".join(LINES)
    for end in range(len(data)):
        machine = with_pending_calls()
        events = machine.receive(data[:end]) + machine.receive_end()
        whole = with_pending_calls().receive(data[: data.rfind(b"\n", 0, end) + 1])
        assert comparable(events)[: len(whole)] == comparable(whole)


def test_id_spaces_are_separate() -> None:
    machine = StateMachine()
    id, frame = machine.request("check", b"{}")
    assert (id, json.loads(frame)["id"]) == (1, 1)
    (request,) = machine.receive(encode_line(id=1, method="run_command"))
    assert isinstance(request, Request)
    assert (machine.pending, machine.serving) == ((1,), (1,))
    (response,) = machine.receive(encode_line(id=1, result=5))
    assert isinstance(response, Response)
    assert (machine.pending, machine.serving) == ((), (1,))


def test_request_is_answered_at_most_once() -> None:
    machine = StateMachine()
    machine.receive(encode_line(id=7, method="m"))
    assert machine.result(7, b"{}") == b'{"jsonrpc":"2.0","id":7,"result":{}}\n'
    assert machine.result(7, b"{}") is None
    assert machine.error(7, 1, "no") is None
    assert machine.error("7", 1, "no") is None


def test_duplicate_in_flight_is_refused_and_the_id_is_free_afterwards() -> None:
    machine = StateMachine()
    machine.receive(encode_line(id=7, method="m"))
    violation, reply = machine.receive(encode_line(id=7, method="m"))
    assert isinstance(violation, Violation)
    assert error_in(reply) == (7, -32600)
    assert machine.error(7, 1, "no") is not None
    assert isinstance(machine.receive(encode_line(id=7, method="m"))[0], Request)


def test_unsolicited_response_is_a_violation_but_a_late_one_is_not() -> None:
    machine = with_pending_calls(2)
    machine.abandon(1)
    machine.abandon(1)
    machine.abandon(99)
    assert machine.receive(encode_line(id=1, result={})) == []
    for line in (
        encode_line(id=1, result={}),
        encode_line(id="2", result={}),
        encode_line(id=50, result={}),
    ):
        assert isinstance(machine.receive(line)[0], Violation)
    assert machine.pending == (2,)


def test_unknown_id_is_attributed_to_a_call_once() -> None:
    machine = with_pending_calls(2)
    assert len(machine.receive(encode_line(id=1, result={}))) == 1
    (again,) = machine.receive(encode_line(id=1, result={}))  # a duplicate, not an unknown id
    assert isinstance(again, Violation)
    _, unknown = machine.receive(encode_line(id=50, result={}))
    assert isinstance(unknown, UnknownIdResponse)
    assert unknown.id == 2
    assert len(machine.receive(encode_line(id=51, result={}))) == 1


def test_abandoned_ids_are_bounded() -> None:
    machine = StateMachine()
    for _ in range(3000):
        id, _frame = machine.request("check", b"{}")
        machine.abandon(id)
    assert machine.pending == ()
    (old,) = machine.receive(encode_line(id=1, result={}))
    assert isinstance(old, Violation)
    assert machine.receive(encode_line(id=3000, result={})) == []


def test_broken_answer_fails_its_call() -> None:
    machine = with_pending_calls(1)
    violation, response = machine.receive(b'{"jsonrpc":"2.0","id":1,"result":{\n')
    assert isinstance(violation, Violation)
    assert isinstance(response, Response)
    assert response.error is not None
    assert response.error[0] == PARSE_ERROR
    assert isinstance(machine.receive(b'{"id":1,\n')[0], Violation)


@pytest.mark.parametrize(
    ("line", "kinds", "pending"),
    [
        (encode_line(id=2, result="x" * LIMIT), [Violation, Response], (1, 3)),
        (
            b'{"result":{"id":2,"m":"' + b"x" * LIMIT + b'"},"id":2}\n',
            [Violation, Response],
            (1, 3),
        ),
        (encode_line(id=77, result="x" * LIMIT), [Violation], (1, 2, 3)),
        (encode_line(id="2", result="x" * LIMIT), [Violation], (1, 2, 3)),
        (encode_line(id=5, method="put_file", params="x" * LIMIT), [Violation, Reply], (1, 2, 3)),
        (encode_line(method="output", params="x" * LIMIT), [Violation], (1, 2, 3)),
    ],
)
def test_oversized_response_fails_its_call(
    line: bytes, kinds: list[type], pending: tuple[int, ...]
) -> None:
    machine = with_pending_calls()
    events = machine.receive(line)
    assert [type(entry) for entry in events] == kinds
    assert machine.pending == pending
    assert all(event.error[0] == TOO_LARGE for event in events if isinstance(event, Response))


def test_oversized_response_to_an_abandoned_call_is_ignored() -> None:
    machine = with_pending_calls()
    machine.abandon(2)
    assert [type(entry) for entry in machine.receive(encode_line(id=2, result="x" * LIMIT))] == [
        Violation
    ]
    assert machine.pending == (1, 3)


def test_oversized_line_does_not_fail_later_calls() -> None:
    machine = StateMachine(limit=LIMIT)
    machine.receive(b'{"x":"')
    machine.request("check", b"{}")
    events = machine.receive(b"x" * LIMIT + b'"}\n')
    assert [type(entry) for entry in events] == [Violation]
    assert machine.pending == (1,)
    events = machine.receive(b'{"x":"' + b"x" * LIMIT + b'"}\n')
    assert [type(entry) for entry in events] == [Violation, Response]


def test_oversized_request_uses_no_id() -> None:
    machine = StateMachine()
    machine.peer_limit = LIMIT
    with pytest.raises(
        MessageTooLargeError, match=rf"check of \d+ bytes .* limit of {LIMIT} bytes"
    ):
        machine.request("check", b"x" * LIMIT)
    with pytest.raises(MessageTooLargeError):
        machine.notification("output", b"x" * LIMIT)
    assert machine.request("check", b"{}")[0] == 1
    assert machine.notification("cancel", b"{}").endswith(b"}\n")
    machine.receive(encode_line(id=7, method="get_file"))
    answer = json.loads(machine.result(7, b"x" * LIMIT) or b"")
    assert answer["error"]["code"] == TOO_LARGE
    assert "raise max_message_bytes" in answer["error"]["message"]


def test_size_warning_names_the_method() -> None:
    machine = with_pending_calls(1)
    events = machine.receive(encode_line(method="output", params="x" * 140))
    assert [type(entry) for entry in events] == [Notification, LargeMessage]
    events = machine.receive(encode_line(id=1, result="x" * 150))
    assert isinstance(events[1], LargeMessage)
    assert (events[1].method, events[1].outgoing) == ("the response to check", False)


def test_size_error_names_the_largest_file() -> None:
    message = describe_too_large("put_file", 70_000_000, 67_108_864)
    for part in ("put_file", "70000000", "67108864", "50331648", "max_message_bytes"):
        assert part in message


@pytest.mark.parametrize("outgoing", [True, False])
def test_warns_from_eighty_percent(outgoing: bool) -> None:
    for size, warns in ((799, False), (800, True), (1000, True)):
        large = SizeTracker().record("check", size, 1000, outgoing=outgoing)
        assert (large is not None) is warns


def test_size_warning_includes_the_trend() -> None:
    sizes = SizeTracker()
    grown = {1: MIB, 100: 20 * MIB, 150: 30 * MIB}
    for number in range(1, 312):
        assert sizes.record("apply", grown.get(number, 1000), 64 * MIB, outgoing=True) is None
        assert sizes.record("apply", 7, 64 * MIB, outgoing=False) is None
    large = sizes.record("apply", 54 * MIB, 64 * MIB, outgoing=True)
    assert large is not None
    assert (large.method, large.number, large.size) == ("apply", 312, 54 * MIB)
    assert large.before == (
        SizeSample(1, MIB),
        SizeSample(100, 20 * MIB),
        SizeSample(150, 30 * MIB),
    )
    again = sizes.record("apply", 55 * MIB, 64 * MIB, outgoing=True)
    assert again is not None
    assert again.before[-1] == SizeSample(312, 54 * MIB)


def test_first_message_has_no_trend() -> None:
    large = SizeTracker().record("apply", 64, 64, outgoing=True)
    assert large is not None
    assert (large.number, large.before) == (1, ())


def test_size_history_is_bounded() -> None:
    sizes = SizeTracker()
    for size in range(1, 5000):
        assert sizes.record("check", size, MIB, outgoing=False) is None
        assert sizes.record(f"made up {size}", size, MIB, outgoing=False) is None
    for method, max_samples in (("check", 14), ("made up 4999", 14), ("made up 1", 2)):
        large = sizes.record(method, MIB, MIB, outgoing=False)
        assert large is not None
        assert len(large.before) <= max_samples
    assert sizes.record("one more", MIB, MIB, outgoing=False) is not None
