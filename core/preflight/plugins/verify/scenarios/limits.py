"""Scenarios for message size limits, end of input and schemas."""

from __future__ import annotations

from preflight.events.masking.excerpts import excerpt
from preflight.plugins.schema import InvalidSchemaError, Schema
from preflight.plugins.verify.conversation import (
    ConformanceError,
    Conversation,
    Frame,
    encode_frame,
    error_code,
    require_error,
)
from preflight.plugins.verify.kit import Kit, NotApplicableError, Scenario

EXIT_S = 3.0
"""Seconds that a plugin has to exit after stdin closes (docs/plugins/protocol.md, section 5)."""

_MARGIN_S = 0.5  # allowance for a busy machine
_LARGE_S = 60.0  # response timeout for requests of many megabytes
_MAX_BYTES = 256 * 1024 * 1024  # larger limits are not tested
_SMALL_BYTES = 4096  # the smallest limit that a host may state and still get every error


def over_limit(kit: Kit) -> None:
    """Send a request one byte over the plugin's limit."""
    require_error(_padded(kit, kit.limit + 1), -32020, "a request over the limit")


def at_limit(kit: Kit) -> None:
    """Send a request exactly at the plugin's limit."""
    if error_code(_padded(kit, kit.limit)) == -32020:
        raise ConformanceError(f"a request of {kit.limit} bytes was refused as too large")


def small_host_limit(kit: Kit) -> None:
    """Advertise a small limit. The monitor reports any frame over it."""
    with kit.ready(limit=_SMALL_BYTES, max_message_bytes=_SMALL_BYTES) as conversation:
        conversation.call("check", kit.params)
        if kit.baseline is not None:
            conversation.call("apply", kit.params)


def eof_when_idle(kit: Kit) -> None:
    """Close stdin while the plugin is idle."""
    with kit.ready() as conversation:
        _expect_exit(conversation)


def eof_before_handshake(kit: Kit) -> None:
    """Close stdin before ``initialize``."""
    with kit.start() as conversation:
        _expect_exit(conversation)


def eof_during_operation(kit: Kit) -> None:
    """Close stdin while the plugin waits for an operation."""
    method = kit.interrupt_points()[0].method
    with kit.ready() as conversation:
        conversation.call(method, kit.params, hold_at=1)
        _expect_exit(conversation)


def schemas(kit: Kit) -> None:
    """Check that the schemas are valid and have no external references."""
    for name, schema in kit.schemas().items():
        try:
            ignored = Schema(schema).ignored_patterns
        except InvalidSchemaError as exc:
            raise ConformanceError(f"{name} is invalid: {excerpt(str(exc), 300)}") from exc
        if ignored:
            raise ConformanceError(f"in {name}, {ignored[0]}")


def params(kit: Kit) -> None:
    """Validate the params against the plugin's schema."""
    schema = kit.schemas().get("params_schema")
    if schema is None:
        raise NotApplicableError("it has no params_schema")
    if schema.get("additionalProperties") is True:
        raise NotApplicableError("its params_schema allows any top-level property")
    try:
        violations = Schema(schema).violations(kit.args or {})
    except InvalidSchemaError as exc:
        raise ConformanceError(f"params_schema is invalid: {excerpt(str(exc), 300)}") from exc
    if violations:
        raise ConformanceError(violations[0])


def _padded(kit: Kit, size: int) -> Frame:
    """Send a check padded to ``size`` bytes and return the response."""
    if kit.limit > _MAX_BYTES:
        raise NotApplicableError(f"its limit of {kit.limit} bytes is too large to test")
    with kit.ready() as conversation:
        frame = encode_frame({"id": 7, "method": "check", "params": kit.params, "pad": ""})
        if size < len(frame):
            raise NotApplicableError(f"its limit of {kit.limit} bytes is too small for a check")
        pad = b"x" * (size - (len(frame) - 1))
        conversation.expect(7, "check")
        conversation.send_raw(frame[:-3] + pad + frame[-3:])
        response = conversation.wait_for_response(7, _LARGE_S)
        kit.require_alive(conversation, f"after a line of {size} bytes")
        return response


def _expect_exit(conversation: Conversation) -> None:
    conversation.driver.close_stdin()
    if not conversation.driver.wait(EXIT_S + _MARGIN_S):
        raise ConformanceError(f"it was still running {EXIT_S:g} s after stdin closed")
    if survivors := conversation.driver.leftovers(_MARGIN_S):
        raise ConformanceError(f"it left child processes running: {survivors}")


SCENARIOS: dict[str, Scenario] = {
    "V2-OV-01": over_limit,
    "V2-OV-02": at_limit,
    "V2-OV-03": small_host_limit,
    "V2-EO-01": eof_when_idle,
    "V2-EO-02": eof_before_handshake,
    "V2-EO-03": eof_during_operation,
    "V2-SC-01": schemas,
    "V2-SC-02": params,
}
