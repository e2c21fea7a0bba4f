"""Scenarios for framing and request ids."""

from __future__ import annotations

import json
import time

from preflight.events.masking.excerpts import excerpt
from preflight.plugins.verify.conversation import (
    ConformanceError,
    encode_frame,
    error_code,
    id_key,
    is_response,
    require_error,
)
from preflight.plugins.verify.kit import Kit, NotApplicableError, Scenario

_FRAGMENT_DELAY_S = 0.02  # delay that makes each fragment arrive in its own read

_REJECTION_TIMEOUT_S = 3.0  # timeout for an immediate error response

_NON_OBJECTS = (b"this is not JSON\n", b"[]\n", b"42\n", b'{"jsonrpc":\n', b"\xff\xfe\n")
_INVALID_IDS: tuple[object, ...] = (None, True, 1.5, {}, [1])


def unknown_members(kit: Kit) -> None:
    """Send an unknown notification and unknown members."""
    with kit.ready() as conversation:
        conversation.send({"method": "zz/nothing", "params": {"x": 1}})
        conversation.expect(7, "check")
        conversation.send(
            {"id": 7, "zz": [1], "method": "check", "params": {**kit.params, "zz": None}}
        )
        conversation.wait_for_response(7)


def split_frames(kit: Kit) -> None:
    """Send one frame in three writes, then two frames in one write."""
    with kit.ready() as conversation:
        frame = encode_frame({"id": 7, "method": "check", "params": kit.params})
        conversation.expect(7, "check")
        for fragment in (frame[:9], frame[9:-2], frame[-2:]):
            conversation.send_raw(fragment)
            time.sleep(_FRAGMENT_DELAY_S)
        conversation.wait_for_response(7)
        conversation.expect(8, "check")
        second = encode_frame({"id": 8, "method": "check", "params": kit.params})
        conversation.send_raw(encode_frame({"method": "zz/nothing"}) + second)
        conversation.wait_for_response(8)


def line_ends(kit: Kit) -> None:
    """Send blank lines and a frame that ends in CRLF."""
    with kit.ready() as conversation:
        frame = encode_frame({"id": 7, "method": "check", "params": kit.params})
        conversation.expect(7, "check")
        conversation.send_raw(b"\n   \n\r\n" + frame[:-1] + b"\r\n")
        conversation.wait_for_response(7)


def non_objects(kit: Kit) -> None:
    """Send lines that are not JSON objects."""
    with kit.ready() as conversation:
        for raw in _NON_OBJECTS:
            conversation.send_raw(raw)
        kit.require_alive(conversation, "after lines that are not JSON objects")


def byte_order_mark(kit: Kit) -> None:
    with kit.start() as conversation:
        conversation.expect(1, "initialize")
        first = encode_frame(
            {"id": 1, "method": "initialize", "params": conversation.initialize_params()}
        )
        conversation.send_raw(b"\xef\xbb\xbf" + first)
        if error_code(conversation.wait_for_response(1)) is not None:
            raise ConformanceError("initialize after a byte order mark was refused")


def last_line(kit: Kit) -> None:
    """Close the stream without a final newline."""
    with kit.start() as conversation:
        conversation.expect(1, "initialize")
        frame = encode_frame(
            {"id": 1, "method": "initialize", "params": conversation.initialize_params()}
        )
        conversation.send_raw(frame[:-1])
        conversation.driver.close_stdin()
        conversation.wait_for_response(1)


def integer_ids(kit: Kit) -> None:
    """Use integer ids. The monitor checks that they are echoed exactly."""
    with kit.ready() as conversation:
        for id in (7, 2_147_483_647):
            conversation.call("check", kit.params, id=id)


def unusual_ids(kit: Kit) -> None:
    """Use string, zero and negative ids."""
    with kit.ready() as conversation:
        for id in (0, "", "abc", "7", -1):
            conversation.call("check", kit.params, id=id)


def unknown_method(kit: Kit) -> None:
    with kit.ready() as conversation:
        response = conversation.wait_for_response(conversation.send_request("zz/no_such_method"))
        require_error(response, -32601, "an unknown method")
        kit.require_alive(conversation, "after an unknown method")


def invalid_ids(kit: Kit) -> None:
    """Use ids of invalid types."""
    with kit.ready() as conversation:
        for id in _INVALID_IDS:
            conversation.expect(id, "check")
            conversation.send({"id": id, "method": "check", "params": kit.params})
            response = conversation.read_until(lambda frame: is_response(frame, None, any_id=True))
            conversation.forget(id)
            if response is None:
                raise ConformanceError(f"the id {id_key(id)} got no response")
            if response["id"] is not None or error_code(response) != -32600:
                raise ConformanceError(
                    f"the id {id_key(id)} was answered with {excerpt(json.dumps(response), 200)}"
                )


def reused_id(kit: Kit) -> None:
    """Reuse an id after its response."""
    with kit.ready() as conversation:
        for _ in range(2):
            conversation.call("check", kit.params, id=7)


def id_in_flight(kit: Kit) -> None:
    """Reuse an id before its response."""
    first = kit.interrupt_points()[0].method
    with kit.ready() as conversation:
        held = conversation.call(first, kit.params, hold_at=1, id=7).held
        if held is None:
            raise NotApplicableError("the plugin used no handle operation this time")
        conversation.send({"id": 7, "method": "check", "params": kit.params})
        response = conversation.wait_for_response(7, _REJECTION_TIMEOUT_S)
        require_error(response, -32600, "a second request with id 7")
        conversation.expect(7, first)
        conversation.serve(held)
        if error_code(conversation.wait_for_response(7)) is not None:
            raise ConformanceError("the first call did not complete")


def idle_cancel(kit: Kit) -> None:
    """Cancel an unknown request and a finished one."""
    with kit.ready() as conversation:
        for id in (424242, 424242):
            conversation.send({"method": "cancel", "params": {"id": id}})
        conversation.call("check", kit.params, id=7)
        conversation.send({"method": "cancel", "params": {"id": 7}})
        kit.require_alive(conversation, "after a cancel for an id that is not in flight")


SCENARIOS: dict[str, Scenario] = {
    "V2-FR-02": unknown_members,
    "V2-FR-03": split_frames,
    "V2-FR-04": line_ends,
    "V2-FR-05": non_objects,
    "V2-FR-06": byte_order_mark,
    "V2-FR-07": last_line,
    "V2-ID-01": integer_ids,
    "V2-ID-02": unusual_ids,
    "V2-ID-04": unknown_method,
    "V2-ID-05": invalid_ids,
    "V2-ID-06": reused_id,
    "V2-ID-07": id_in_flight,
    "V2-CA-01": idle_cancel,
}
