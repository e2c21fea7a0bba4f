"""The scenario for plugins that talk to a device themselves."""

from __future__ import annotations

import socket

from preflight.parsing.nested import as_dict
from preflight.plugins.extensions import DEVICE
from preflight.plugins.rpc.messages import NO_TARGET
from preflight.plugins.verify.conversation import TARGET, ConformanceError, Frame
from preflight.plugins.verify.kit import Kit, NotApplicableError, Scenario
from preflight.plugins.verify.scenarios.cancellation import GRACE_S

_WAIT_S = 1.0  # for the plugin to connect and begin to wait


def silent_device(kit: Kit) -> None:
    """Cancel a check while its device accepts connections but says nothing."""
    if not kit.offers(DEVICE):
        raise NotApplicableError(f"the plugin does not list {DEVICE}")
    with socket.create_server(("127.0.0.1", 0)) as device:
        address, port = device.getsockname()
        target = {**dict.fromkeys(TARGET, ""), "runtime_kind": "none"}
        target |= {"address": address, "port": port}
        with kit.ready(capabilities=[DEVICE], target=target) as conversation:
            id = conversation.send_request("check", kit.params)

            def refuse(op: Frame) -> None:
                conversation.send_error(op, NO_TARGET, "a device has no shell")

            if frame := conversation.serve_until_response(id, refuse, _WAIT_S):
                result = as_dict(frame.get("result"))
                if result.get("needs_change") is False and not result.get("error"):
                    raise ConformanceError("the check passed although the device said nothing")
                return
            conversation.send({"method": "cancel", "params": {"id": id}})
            if conversation.serve_until_response(id, refuse, GRACE_S + 0.5) is None:
                raise ConformanceError(f"no response within {GRACE_S:g} s after a cancel")


SCENARIOS: dict[str, Scenario] = {"V2-DV-01": silent_device}
