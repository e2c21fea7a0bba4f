"""Scenarios for the handshake and message order."""

from __future__ import annotations

import json
from typing import cast

import msgspec

from preflight.errors import PluginError
from preflight.parsing.nested import as_dict
from preflight.plugins.extensions import PARAMS_SCHEMA
from preflight.plugins.protocol import (
    LATER_VERSIONS,
    is_int,
    needs_later_version,
    read_handshake,
    schema_warning,
)
from preflight.plugins.rpc.messages import RpcError
from preflight.plugins.verify.conversation import (
    ConformanceError,
    Frame,
    require_error,
    require_handshake,
)
from preflight.plugins.verify.kit import Kit, NotApplicableError, Scenario

_LISTEN_S = 0.2  # wait for unexpected frames after a response


def handshake(kit: Kit) -> None:
    """Perform and store the handshake, offering the schema extension to get the schemas.

    As in a run, a plugin that refuses version 2 is started again and offered version 3. All later
    scenarios then offer version 3.
    """
    with kit.start() as conversation:
        response = conversation.initialize(capabilities=[PARAMS_SCHEMA])
    if _asks_for_later_version(response):
        kit.versions = LATER_VERSIONS
        kit.note = f"tested with version {LATER_VERSIONS[0]} of the protocol"
        with kit.start(reset=False) as conversation:
            response = conversation.initialize(capabilities=[PARAMS_SCHEMA])
    kit.handshake = require_handshake(response)
    kit.generate_args()


def _asks_for_later_version(response: Frame) -> bool:
    """Return whether a run would retry after this response to ``initialize``."""
    error = as_dict(response.get("error"))
    if is_int(code := error.get("code")):
        return needs_later_version(RpcError(code, str(error.get("message"))))
    try:
        read_handshake(msgspec.Raw(json.dumps(response.get("result"))), path="")
    except PluginError as exc:
        return needs_later_version(exc)
    return False


def versions(kit: Kit) -> None:
    """Check that the version range includes the offered version."""
    high = kit.handshake.get("protocol_version")
    low = kit.handshake.get("min_protocol_version", high)
    if not is_int(high) or not is_int(low):
        raise ConformanceError(f"expected integer protocol versions, got {json.dumps([low, high])}")
    offered = kit.versions[1]
    if not low <= offered <= high:
        raise ConformanceError(f"the version range {low} to {high} does not include {offered}")


def name(kit: Kit) -> None:
    """Check that the reported name matches the file name."""
    if not kit.subject.name:
        raise NotApplicableError("the file is not named preflight-plugin-<name>")
    reported = kit.handshake.get("name")
    if reported != kit.subject.name:
        raise ConformanceError(
            f'expected the name "{kit.subject.name}", got {json.dumps(reported)}'
        )


def types(kit: Kit) -> None:
    """Check the types of the remaining handshake members."""
    reported = kit.handshake
    listed = reported.get("capabilities")
    if not isinstance(reported.get("version"), str):
        raise ConformanceError(f"version is not a string: {json.dumps(reported.get('version'))}")
    if listed is not None and not _is_string_list(listed):
        raise ConformanceError(f"capabilities is not a list of strings: {json.dumps(listed)}")
    if "max_message_bytes" in reported and kit.limit <= 0:
        limit = json.dumps(reported["max_message_bytes"])
        raise ConformanceError(f"max_message_bytes is not a positive integer: {limit}")
    if warning := schema_warning(reported):
        kit.note = f"warning: {warning}"


def no_overlap(kit: Kit) -> None:
    """Offer only an unsupported version."""
    with kit.start() as conversation:
        response = conversation.initialize(protocol_version=9, min_protocol_version=9)
        require_error(response, -32010, "initialize with version 9")


def unknown_members(kit: Kit) -> None:
    """Offer an unknown capability and unknown members."""
    with kit.ready(capabilities=["zz/nobody-has-it"], zz={"y": [1, None]}) as conversation:
        kit.require_alive(conversation, "after a handshake with unknown members")


def call_first(kit: Kit) -> None:
    """Call before the handshake."""
    with kit.start() as conversation:
        response = conversation.wait_for_response(conversation.send_request("check", kit.params))
        require_error(response, -32011, "a check before initialize")
        require_handshake(conversation.initialize())


def second_handshake(kit: Kit) -> None:
    """Send ``initialize`` twice."""
    with kit.ready() as conversation:
        require_error(conversation.initialize(), -32011, "a second initialize")
        kit.require_alive(conversation, "after a second initialize")


def check_responds(kit: Kit) -> None:
    """Send a plain check, which other scenarios use to test that a session is alive."""
    with kit.ready() as conversation:
        conversation.call("check", kit.params)


def late_output(kit: Kit) -> None:
    """Keep reading after each response. The monitor reports any late output."""
    with kit.ready() as conversation:
        for method in ("check", "apply") if kit.args is not None else ("check",):
            conversation.call(method, kit.params)
            conversation.listen(_LISTEN_S)


def _is_string_list(value: object) -> bool:
    if not isinstance(value, list):
        return False
    return all(isinstance(item, str) for item in cast("list[object]", value))


SCENARIOS: dict[str, Scenario] = {
    "V2-HS-01": handshake,
    "V2-HS-02": versions,
    "V2-HS-03": name,
    "V2-HS-04": types,
    "V2-HS-05": no_overlap,
    "V2-HS-06": unknown_members,
    "V2-OR-01": call_first,
    "V2-OR-02": second_handshake,
    "V2-OR-04": late_output,
    "V2-OR-06": check_responds,
}
